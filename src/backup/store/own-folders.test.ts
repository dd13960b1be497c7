// Proves: a folder among the member's own files is rejected, and so is a "~" that no shell has expanded.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { parseLocation } from './location.js';
import { checkOutsideOwnFolders } from './own-folders.js';

test('a place must be outside the data and the log', () => {
  const check = (to: string) => checkOutsideOwnFolders(to, { dataDir: 'data/', walDir: 'log' });
  for (const to of ['data', './data/bk', 'other/../data/member/bk', 'data/..bk'])
    match(check(to) ?? '', /inside the data directory/, to);
  match(check('log/bk') ?? '', /inside the WAL directory/);
  for (const to of ['data-backups', 'data/../bk', '.', 's3://data/bk']) equal(check(to), undefined, to);
  equal(checkOutsideOwnFolders('bk', { dataDir: 'data', walDir: '' }), undefined);
});

test('a tilde is not taken for the name of a folder', () => {
  for (const to of ['~', '~/bk', '~ada/bk', '~\\bk']) equal(parseLocation(to).ok, false, to);
  for (const to of ['./~/bk', '/mnt/~', 'bk~']) equal(parseLocation(to).ok, true, to);
});
