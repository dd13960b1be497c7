// Proves: the documents and the examples use no deprecated name.
import { deepEqual, ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../', import.meta.url));
const read = (path: string) => readFileSync(join(root, path), 'utf8');

function filesIn(folder: string, kind: RegExp): string[] {
  const names = readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => kind.test(name)).map((name) => join(folder, name));
}

const sources = ['client', 'recipes', 'testkit', 'raft'].flatMap((name) => filesIn(`src/${name}`, /(?<!\.test)\.ts$/));
const deprecatedDeclaration =
  /@deprecated(?:(?!\*\/).)*\*\/\s*(?:(?:export|const|type|function|readonly|get|async) )*(\w+)/gs;

/** `quorate/raft` has a deprecated `Logger`, but `quorate` has a current one. */
const stillCurrent = ['Logger'];
/** A value cannot carry the tag. */
const values: string[] = [];

const names = ['src/index.ts', ...sources]
  .flatMap((path) => [...read(path).matchAll(deprecatedDeclaration)].map(([, name = '']) => name))
  .filter((name) => !stillCurrent.includes(name));

/** Many of the names are also English words, so only code counts, without its comments and strings. */
function deprecatedIn(path: string, text: string): string[] {
  const code = path.endsWith('.md') ? (text.match(/^```.*?^```$|`[^`\n]+`/gms) ?? []) : [text];
  const pieces = code.filter((piece) => !/^```(?![jt]s\n)/.test(piece));
  const words = new Set(
    pieces.flatMap((piece) => piece.replace(/\/\*.*?\*\/|\/\/[^\n]*|'[^'\n]*'|"[^"\n]*"/gs, '').match(/\w+/g) ?? []),
  );
  // An example may have a class of its own with such a name.
  for (const [, own = ''] of text.matchAll(/^class (\w+)/gm)) words.delete(own);
  const found = [...names.filter((name) => words.has(name)), ...values.filter((value) => text.includes(value))];
  return [...new Set(found)].map((name) => `${path}: ${name}`);
}

test('deprecated names are found in code, but not in prose', () => {
  ok(names.length > 20);
  const page = 'Line by line, `Holding` is old.\n\n```js\n// Place\nawait persistently(work);\n```\n';
  deepEqual(deprecatedIn('a.md', page).sort(), ['a.md: Holding', 'a.md: persistently']);
});

test('documents and examples use no deprecated name', () => {
  const paths = [
    'README.md',
    'CONTRIBUTING.md',
    ...filesIn('docs', /^[\w-]+\.md$/),
    ...filesIn('examples', /\.(md|js)$/),
  ];
  deepEqual(
    paths.flatMap((path) => deprecatedIn(path, read(path))),
    [],
  );
});
