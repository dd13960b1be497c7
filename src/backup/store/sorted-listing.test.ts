// Proves: a listing is sorted and complete, or fails. A sorted one is not read far ahead.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { sortedListing, UnsortedListing } from './sorted-listing.js';

/** Each word is a page, each small letter a file, and each capital a folder. */
async function* pagesOf(text: string, onPage = () => {}) {
  for (const word of text.split(' ')) {
    onPage();
    yield [...word].map((name) => ({ name, isFolder: name < 'a', sizeBytes: 0 }));
  }
}

async function listed(text: string): Promise<string> {
  let names = '';
  for await (const { name } of sortedListing(pagesOf(text))) names += name;
  return names;
}

test('disorder within a page, across neighbors or from the start is repaired', async () => {
  for (const text of ['ab cd ef', 'ab  cd  ef', 'fedcba', 'ac bd ef', 'ab ce df', 'fe dc ba', 'abc abc def'])
    equal(await listed(text), 'abcdef', text);
  equal(await listed('AB Ba b'), 'ABab');
});

test('a file that comes too late fails the listing', () => rejects(listed('bc de fa'), UnsortedListing));

test('a sorted listing is read one page ahead', async () => {
  let pages = 0;
  const pagesAt: number[] = [];
  for await (const _ of sortedListing(pagesOf('a b c d', () => pages++))) pagesAt.push(pages);
  deepEqual(pagesAt, [2, 3, 4, 4]);
});
