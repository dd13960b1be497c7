// @ts-check
/**
 * Divides files of unit tests among processes. Most share one, because loading and warming up a member's code takes longer
 * than most files' tests.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../run.js';
import { coreFolders, filesWithManySeeds, folderOf, isLong, isSimulation } from './tiers.js';

/** What changes or measures a whole process. The hook of `value-stores` would apply only to the first file that imports it. */
const processWide =
  /process\.(env\.\w+ =|env\[|on\b|once|chdir|umask|exit|kill|memoryUsage)|(delete |assign\()process|globalThis|node:v8|import \{[^}]*\bmock\b|fixtures\/value-stores/;

/** @param {string} source */
const textOf = (source) => readFileSync(join(root, source), 'utf8');

/**
 * Only other processes load the bundles, the dashboard and `dist/package/`, which take most of a build's time.
 *
 * @param {string} source
 */
export const startsPrograms = (source) => /node:child_process|fixtures\/launched-program/.test(textOf(source));

/**
 * The path is relative to the root, because a command line on Windows holds only 32,767 characters.
 *
 * @param {string} source
 */
export function builtPath(source) {
  const built = source.replace(/^src\//, 'dist/').replace(/^ui\//, 'dist/ui-tests/');
  return built.replace(/\.ts$/, '.js');
}

/** @type {(source: string) => string | undefined} Names the process that a file shares, if it can share one. */
function groupOf(source) {
  const folder = folderOf(source);
  if (folder === '' || isLong(source) || isSimulation(source)) return undefined;
  const core = coreFolders.find((row) => row.includes(folder));
  return core?.[0] ?? (processWide.test(textOf(source)) ? undefined : folder);
}

/**
 * Returns one script for each process.
 *
 * @param {readonly string[]} sources
 * @param {{ hasFewSeeds: boolean }} options
 */
export function scriptsFor(sources, { hasFewSeeds }) {
  const groups = new Map(sources.map((source) => [source, groupOf(source)]));
  /** @type {(group: string | undefined) => string[]} */
  const sourcesOf = (group) => sources.filter((source) => groups.get(source) === group);
  // Another run in this checkout may choose other files of a group.
  const folder = mkdtempSync(join(root, 'dist', 'tests-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const shared = [...new Set(groups.values())].flatMap((group) => {
    if (group === undefined) return [];
    const lines = sourcesOf(group).map(
      (source) => `await runFile('${builtPath(source)}', ${hasFewSeeds && filesWithManySeeds.includes(source)});\n`,
    );
    const path = `dist/${basename(folder)}/${group}.js`;
    writeFileSync(join(root, path), `import { runFile } from '../../tools/test/run-file.js';\n${lines.join('')}`);
    return path;
  });
  return [...shared, ...sourcesOf(undefined).map(builtPath)];
}
