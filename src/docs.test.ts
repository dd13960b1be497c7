// Proves: files, headings, functions and npm scripts that the documentation names exist, and every dependency has a
// documented reason. The tests in `tools/docs` check its code blocks.
import { deepEqual, equal } from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const generator = new URL('../tools/docs/generated-pages.js', import.meta.url).href;
const { generatedPages } = (await import(generator)) as { generatedPages: ReadonlyMap<string, string> };

const readStored = (path: string) => readFileSync(join(root, path), 'utf8');
const readGenerated = (path: string) => generatedPages.get(path.replaceAll('\\', '/'));
/** For a generated page, returns both the short page in the repository and the whole one, so that both are checked. */
const read = (path: string) => readStored(path) + (readGenerated(path) ?? '');

function filesIn(folder: string, kind: RegExp): string[] {
  const names = readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => kind.test(name)).map((name) => join(folder, name));
}

const pages = [
  ...readdirSync(root).filter((name) => name.endsWith('.md')),
  'tests/README.md',
  ...['docs', 'examples', 'deploy'].flatMap((folder) => filesIn(folder, /\.md$/)),
];

const withoutCodeBlocks = (text: string) => text.replace(/^ *```.*?^ *```$/gms, '');

/** The anchors that GitHub gives to the headings of a page. A repeated heading gets a number. */
function anchorsIn(text: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of withoutCodeBlocks(text).matchAll(/^#+ (.*)$/gm)) {
    const shown = heading.replace(/\]\([^)]*\)/g, '').toLowerCase();
    const slug = shown.replace(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-');
    let anchor = slug;
    for (let repeats = 1; anchors.has(anchor); repeats++) anchor = `${slug}-${repeats}`;
    anchors.add(anchor);
  }
  return anchors;
}

const anchors = new Map(pages.map((page) => [join(root, page), anchorsIn(readGenerated(page) ?? readStored(page))]));

/** Only anchors in pages are checked: one in a source file is a line number. */
function exists(path: string, anchor: string | undefined): boolean {
  if (anchor === undefined || !path.endsWith('.md')) return existsSync(path);
  return anchors.get(path)?.has(decodeURIComponent(anchor)) === true;
}

/**
 * The identifiers in a link's text. For `WalWriter.append`, the linked file must contain both. File names and plain
 * words count as none.
 */
function namesIn(text: string): string[] {
  const code = /^`([\w#.]+)`$/.exec(text)?.[1];
  return code === undefined || /\.(ts|js|md|json)$/.test(code) ? [] : code.split('.');
}

/** Whether a link's text is a file name, and not the end of the path that the link leads to. */
function namesOtherFile(text: string, path: string): boolean {
  const name = /^`?([\w./-]+\.(?:[cm]?[jt]sx?|md|json|ya?ml|go|proto|txt))`?$/.exec(text)?.[1];
  return name !== undefined && !path.endsWith(join('/', name));
}

test('a file name in link text must be that of the linked file', () => {
  const right = ['`flood-guard.ts`', 'http2/flood-guard.ts', '`FloodGuard.charge`', 'the guard'];
  const wrong = ['`conduct.ts`', 'guard.ts', 'grpc/flood-guard.ts'];
  const path = join(root, 'src/wire/http2/flood-guard.ts');
  deepEqual(
    [...right, ...wrong].filter((text) => namesOtherFile(text, path)),
    wrong,
  );
});

test('anchors are derived from headings as on GitHub', () => {
  const page = '# The `v2` API\n```sh\n# a comment\n```\n## 3.4 to [3.6](a.md)\n## 快速开始\n## The v2 API\n';
  deepEqual([...anchorsIn(page)], ['the-v2-api', '34-to-36', '快速开始', 'the-v2-api-1']);
});

test('linked files and headings exist, and files contain the names in the link text', () => {
  const broken: string[] = [];
  for (const page of pages) {
    for (const [, text = '', target = ''] of withoutCodeBlocks(read(page)).matchAll(/\[([^\]]*)\]\(([^)\s]+)\)/g)) {
      if (/^(https?|mailto):/.test(target)) continue;
      const [file = '', anchor] = target.split('#');
      const path = file === '' ? join(root, page) : join(root, dirname(page), file);
      if (!exists(path, anchor)) broken.push(`${page}: no ${target}`);
      else if (namesOtherFile(text, path)) broken.push(`${page}: ${text} links to ${target}`);
      else if (statSync(path).isFile()) {
        const content = read(relative(root, path));
        for (const name of namesIn(text)) {
          const there = name.startsWith('#') ? content.includes(name) : new RegExp(`\\b${name}\\b`).test(content);
          if (!there) broken.push(`${page}: ${relative(root, path)} has no ${name}`);
        }
      }
    }
  }
  deepEqual(broken, []);
});

test('each generated page has a short page with the same title in the repository', () => {
  const titleOf = (text: string) => text.slice(0, text.indexOf('\n'));
  for (const [page, text] of generatedPages) equal(titleOf(readStored(page)), titleOf(text));
});

test('a link to a heading of a generated page also finds that heading in a clone', () => {
  const missing = pages.flatMap((page) =>
    [...readStored(page).matchAll(/\]\(([^)\s#]+\.md)#([^)\s]+)\)/g)]
      .filter(([, file = '', anchor = '']) => {
        const target = join(dirname(page), file);
        return readGenerated(target) !== undefined && !anchorsIn(readStored(target)).has(anchor);
      })
      .map(([, file, anchor]) => `${page}: ${file}#${anchor}`),
  );
  deepEqual(missing, []);
});

test('pages and headings that messages, comments, alerts and deployment files refer to exist', () => {
  const sources = ['src', 'ui', 'bin', 'deploy', 'examples'].flatMap((folder) =>
    filesIn(folder, /(?<!\.test)\.(tsx?|js|ya?ml|json|txt|tpl|service|default)$|Dockerfile$/),
  );
  const broken = [...sources, ...pages].flatMap((source) =>
    // After a slash, it is a part of a URL or of a relative link.
    [...read(source).matchAll(/(?<![\w/])(docs\/[\w/.-]+\.md)(?:#([\w-]+))?/g)]
      .filter(([, page = '', anchor]) => !exists(join(root, page), anchor))
      .map(([reference]) => `${source}: no ${reference}`),
  );
  deepEqual(broken, []);
});

test('paths and scripts in the text exist', () => {
  const missing: string[] = [];
  const { scripts } = JSON.parse(read('package.json'));
  for (const page of pages) {
    const content = read(page);
    for (const [, path = ''] of content.matchAll(/`(?:node )?((?:src|tools|tests|ui|bench|proto|bin|docs)\/[\w./-]+)/g))
      if (!existsSync(join(root, path))) missing.push(`${page}: ${path}`);
    for (const [, name = ''] of content.matchAll(/npm run ([\w:-]*\w)/g))
      if (!(name in scripts)) missing.push(`${page}: npm run ${name}`);
  }
  deepEqual(missing, []);
});

test('each dependency has a documented reason', () => {
  const { dependencies, devDependencies } = JSON.parse(read('package.json'));
  const reasons = read('docs/internals/decisions/dependencies.md');
  const without = Object.keys({ ...dependencies, ...devDependencies }).filter(
    (name) => !reasons.includes(`\`${name}\``),
  );
  deepEqual(without, []);
});
