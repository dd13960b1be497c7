// Proves: the tree shows what is in open folders under its own name, and asks for what is not read yet.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { shownKey, typedKey } from '../api/bytes';
import { type Folder, foldersAbove, rowsOf, top } from './tree-rows';

function folder(keys: readonly string[], next?: string): Folder {
  const entries = keys.map((key) => {
    const bytes = typedKey(key);
    return { bytes, key: shownKey(bytes), ...(key.endsWith('/') && { keys: 1 }) };
  });
  return { entries, keys: keys.length, next: next === undefined ? undefined : typedKey(next) };
}

const shown = (folders: Record<string, Folder>, ...open: string[]) =>
  rowsOf(new Map(Object.entries(folders)), new Map(open.map((name) => [name, true]))).map(
    (row) => '  '.repeat(row.depth) + (row.kind === 'more' ? '…' : row.name),
  );

test('only open folders show their entries', () => {
  const folders = { [top]: folder(['a/', 'z']), 'a/': folder(['a/b/', 'a/c']), 'a/b/': folder(['a/b/d']) };
  deepEqual(shown(folders), ['a/', 'z']);
  deepEqual(shown(folders, 'a/b/'), ['a/', 'z']);
  deepEqual(shown(folders, 'a/', 'a/b/'), ['a/', '  b/', '    d', '  c', 'z']);
});

test('a folder that is not read to its end has a row that asks for more', () => {
  deepEqual(shown({}), ['…']);
  deepEqual(shown({ [top]: folder(['a/'], 'b') }, 'a/'), ['a/', '  …', '…']);
});

test('a key that is no text has its own name in a folder whose name is text', () => {
  deepEqual(shown({ [top]: folder(['é/']), 'é/': folder(['é/a', 'é/\\xff']) }, 'é/'), ['é/', '  a', '  \\xff']);
});

test('the folders above a key', () => {
  const above = (key: string) => foldersAbove(typedKey(key)).map(shownKey);
  deepEqual(above('a/b/c'), ['a/', 'a/b/']);
  deepEqual(above('/registry/pods'), ['/registry/']);
  deepEqual(above('a'), []);
});
