// @ts-check
/**
 * Finds the files that a suite loads: its scripts, what they import, and the files that they name in a string, such as a
 * script to fork or a page of the manual. A script named `run.js` stands for its whole folder, because it may compute the
 * names of the others.
 *
 * The programs that a suite starts are not found this way, so `rules.js` covers them.
 */
import { posix } from 'node:path';

/**
 * @typedef {object} Files
 * @property {ReadonlySet<string>} paths Relative to the root, with forward slashes.
 * @property {(path: string) => string} read
 */

const isCode = (/** @type {string} */ path) => /\.([cm]?js|ts)$/.test(path);
const isHarness = (/** @type {string} */ path) => path.startsWith('tests/harness/');

export class OwnFiles {
  #files;
  /** @type {Map<string, string[]>} */
  #references = new Map();

  /** @param {Files} files */
  constructor(files) {
    this.#files = files;
  }

  /**
   * The result may name files that do not exist, so that a deleted file still leads to the suites that need it.
   *
   * @param {readonly string[]} args A suite's arguments.
   * @returns {Set<string>}
   */
  of(args) {
    const own = this.#reach(args.filter(isCode), (path) => !isHarness(path));
    // The harness can build and start every program. Following it beyond its direct imports would tie each suite to
    // the whole project.
    return new Set([...own, ...this.#reach([...own].filter(isHarness), isHarness)]);
  }

  /** @type {(entries: string[], isFollowed: (path: string) => boolean) => Set<string>} */
  #reach(entries, isFollowed) {
    const reached = new Set(entries);
    // The set grows while it is iterated.
    for (const path of reached) {
      if (!isCode(path) || !this.#files.paths.has(path) || !isFollowed(path)) continue;
      if (!this.#references.has(path)) this.#references.set(path, this.#referencesIn(path));
      for (const target of this.#references.get(path) ?? []) reached.add(target);
    }
    return reached;
  }

  /** @type {(path: string) => string[]} */
  #referencesIn(path) {
    const folder = posix.dirname(path);
    const code = this.#files.read(path).replace(/^\s*(\/\*|\*|\/\/).*$|^(import|export) type [^;]*;/gm, '');
    // Shipped code reaches other modules only by relative paths.
    if (path.startsWith('src/'))
      return [...code.matchAll(/'(\.\.?\/[^']+)\.js'/g)].map(([, name]) => posix.join(folder, `${name}.ts`));
    // The arguments of `join(root, 'docs', 'README.md')` count as one path.
    const names = [code, code.replace(/',\s*'/g, '/')].flatMap((text) => text.match(/(?<=')[\w./-]+\.\w+(?=')/g) ?? []);
    const named = names.flatMap((name) => placesOf(name, folder));
    // These tools only copy pages into packages, and the rule for the manual chooses the suite that checks the copies.
    if (/^tools\/(pack|release)\//.test(path)) return named.filter((name) => !name.endsWith('.md'));
    const isRunner = path.startsWith('tests/') && path.endsWith('/run.js');
    return isRunner ? [...named, ...[...this.#files.paths].filter((each) => each.startsWith(`${folder}/`))] : named;
  }
}

/** @type {(name: string, folder: string) => string[]} The paths that a name in a script of this folder may mean. */
function placesOf(name, folder) {
  // `shellBlocksOf` takes the bare name of a how-to guide.
  const bases = name.startsWith('.') ? [folder] : [folder, '.', 'docs/how-to'];
  return bases.map((base) => posix.join(base, name).replace(/^dist\/(.*)\.js$/, 'src/$1.ts'));
}
