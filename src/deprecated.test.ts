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

const sources = ['client', 'recipes', 'testing', 'raft'].flatMap((name) => filesIn(`src/${name}`, /(?<!\.test)\.ts$/));
const deprecatedDeclaration =
  /@deprecated(?:(?!\*\/).)*\*\/\s*(?:(?:export|const|type|function|readonly|get|async) )*(\w+)/gs;

/** These also name other things: `quorate` has a current `Logger`, and examples have properties of their own. */
const stillCurrent = ['Logger', 'Deprecated', 'how', 'place'];
/** A value cannot carry the tag. */
const values = ["'told'"];

const names = ['src/index.ts', ...sources]
  .flatMap((path) => [...read(path).matchAll(deprecatedDeclaration)].map(([, name = '']) => name))
  .filter((name) => !stillCurrent.includes(name));

/** Many of the names are also English words, so only code counts, without its comments and strings. */
function deprecatedIn(path: string, text: string): string[] {
  // Errors keep their old `name`, and a page must be able to say so.
  const page = text.replace(/`name` is [^.]*/g, '');
  const code = path.endsWith('.md') ? (page.match(/^```.*?^```$|`[^`\n]+`/gms) ?? []) : [text];
  const pieces = code.filter((piece) => !/^```(?![jt]s\n)/.test(piece));
  const bare = pieces.map((piece) => piece.replace(/\/\*.*?\*\/|\/\/[^\n]*|'[^'\n]*'|"[^"\n]*"/gs, '')).join('\n');
  const words = new Set(bare.match(/\w+/g));
  // An example may have a class of its own with such a name.
  for (const [, own = ''] of text.matchAll(/^class (\w+)/gm)) words.delete(own);
  // A member such as `as` or `keep` counts only where it is used as one.
  const isUsed = (name: string) =>
    words.has(name) && (/[A-Z]|.{10}/.test(name) || new RegExp(`\\.${name}\\b|[{,] ${name}:`).test(bare));
  const found = [...names.filter(isUsed), ...values.filter((value) => text.includes(value))];
  return [...new Set(found)].map((name) => `${path}: ${name}`);
}

test('deprecated names are found in code, but not in prose', () => {
  ok(names.length > 20);
  const page = 'Line by line, `Holding` is old.\n\n```js\n// Place\nawait persistently(keep, { as: 1 });\n```\n';
  deepEqual(deprecatedIn('a.md', page).sort(), ['a.md: Holding', 'a.md: as', 'a.md: persistently']);
});

test('documents and examples use no deprecated name', () => {
  const paths = [
    'README.md',
    'CONTRIBUTING.md',
    ...filesIn('docs', /(?<!decisions.+)\.md$/),
    ...filesIn('examples', /\.(md|js)$/),
  ];
  // These describe the server's code, which has names of its own.
  const internal = /(architecture|invariants|replication|storage|words)\.md$/;
  deepEqual(
    paths.filter((path) => !internal.test(path)).flatMap((path) => deprecatedIn(path, read(path))),
    [],
  );
});
