// Proves: tests, benchmarks and tools import each other in one direction only, and what they import from `dist/` exists.
import { deepEqual, ok } from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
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

/** Returns `[names, source]` for each module that a script imports from `dist/`, directly or by a benchmark's `load`. */
function builtImportsOf(path) {
  const text = readFileSync(join(root, path), 'utf8');
  const direct = text.matchAll(/(?:\{([^{}]*)\} (?:from |= await import\()|^import |\bimport\(| from )'(\.[^']+)'/gm);
  const loaded = path.startsWith('bench/') ? text.matchAll(/\{([^{}]*)\} = await load\('(.*?)'/g) : [];
  return [
    ...[...direct].map(([, names = '', target]) => [names, posix.join(path, '..', target)]),
    ...[...loaded].map(([, names, target]) => [names, `dist/${target}`]),
  ]
    .filter(([, module]) => module.startsWith('dist/'))
    .map(([names, module]) => [names.split(',').flatMap((each) => /\w+/.exec(each) ?? []), sourceOf(module)]);
}

const sourceOf = (module) => module.replace(/^dist\/(.*)\.js$/, 'src/$1.ts');

function hasExport(source, name) {
  const text = readFileSync(join(root, source), 'utf8');
  if (new RegExp(`^export (?:(?:[a-z]+\\*? )+|(?:type )?\\{[^}]*)\\b${name}\\b`, 'm').test(text)) return true;
  const others = [...text.matchAll(/^export \* from '(.*)\.js'/gm)];
  return others.some(([, other]) => hasExport(posix.join(source, '..', `${other}.ts`), name));
}

// Most scripts are not type-checked, and run only in long suites. Reads the sources, because `dist/` keeps deleted files.
test('every module and name that a script imports from dist/ exists', () => {
  const imports = ['tests', 'bench', 'tools']
    .flatMap(scriptsIn)
    .flatMap((path) => builtImportsOf(path).map(([names, source]) => ({ path, names, source })));
  ok(imports.flatMap(({ names }) => names).length > 500, 'too few imports were recognized');
  const missing = imports.flatMap(({ path, names, source }) =>
    existsSync(join(root, source))
      ? names.filter((name) => !hasExport(source, name)).map((name) => `${path}: ${name} of ${source}`)
      : [`${path}: ${source}`],
  );
  deepEqual(missing, []);
});
