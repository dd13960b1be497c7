// Proves: tests, benchmarks and tools import each other in one direction only.
import { deepEqual, ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { test } from 'node:test';
import { root } from './run.js';

/** What each part may import of the others. A path belongs to the first part that fits. */
const allowed = {
  'tests/harness/': ['tools/'],
  'tests/': ['tests/harness/', 'tools/'],
  'bench/': ['tests/harness/', 'tools/'],
  'tools/': [],
};
const partOf = (path) => Object.keys(allowed).find((part) => path.startsWith(part));

function scriptsIn(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : scriptsIn(path);
    return /\.[cm]?js$/.test(path) ? [path] : [];
  });
}

function importsOf(path) {
  const found = readFileSync(join(root, path), 'utf8').matchAll(/\b(?:from |import |import\(|require\()'(\.[^']+)'/g);
  return [...found].map(([, target]) => [path, posix.join(path, '..', target)]);
}

test('the harness and the tools import no tests or benchmarks, and those do not import each other', () => {
  const imports = ['tests', 'bench', 'tools'].flatMap(scriptsIn).flatMap(importsOf);
  const crossing = imports.filter(([from, to]) => partOf(to) !== undefined && partOf(to) !== partOf(from));
  ok(crossing.length > 0, 'no import was recognized');
  const forbidden = crossing.filter(([from, to]) => !allowed[partOf(from)].includes(partOf(to)));
  deepEqual(forbidden, []);
});
