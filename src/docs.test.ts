// Proves: files, functions and npm scripts that the documentation names exist, and every dependency has a documented
// reason.
import { deepEqual } from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const read = (path: string) => readFileSync(join(root, path), 'utf8');
const pages = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => join('docs', name)),
];

/**
 * The identifiers in a link's text. For `WalWriter.append`, the linked file must contain both. File names and plain
 * words count as none.
 */
function namesIn(text: string): string[] {
  const code = /^`([\w#.]+)`$/.exec(text)?.[1];
  return code === undefined || /\.(ts|js|md|json)$/.test(code) ? [] : code.split('.');
}

test('linked files exist and contain the names in the link text', () => {
  const broken: string[] = [];
  for (const page of pages) {
    for (const [, text = '', target = ''] of read(page).matchAll(/\[([^\]]+)\]\(([^)\s]+)\)/g)) {
      if (/^(https?:|#)/.test(target)) continue;
      const path = join(dirname(join(root, page)), target.replace(/#.*$/, ''));
      if (!existsSync(path)) broken.push(`${page}: no ${target}`);
      else if (statSync(path).isFile()) {
        const content = readFileSync(path, 'utf8');
        for (const name of namesIn(text)) {
          const there = name.startsWith('#') ? content.includes(name) : new RegExp(`\\b${name}\\b`).test(content);
          if (!there) broken.push(`${page}: ${relative(root, path)} has no ${name}`);
        }
      }
    }
  }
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
