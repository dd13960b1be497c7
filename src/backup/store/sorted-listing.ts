/**
 * Puts the pages of a bucket's listing in order. S3 sorts by name, but `rclone serve s3` does not, and a file that is out
 * of order would look like a gap in its chain.
 */
import type { ListedObject } from './object-store.js';

/** Thrown if a file sorts before one that was already yielded. */
export class UnsortedListing extends Error {}

/**
 * Yields each folder and file once, and the files sorted by name. A chain can have a million files, so a sorted listing
 * is streamed, one page behind the store. At the first sign of disorder, the rest is read before anything is yielded.
 */
export async function* sortedListing(pages: AsyncIterable<readonly ListedObject[]>): AsyncIterable<ListedObject> {
  const folders = new Set<string>();
  const buffered = new Map<string, ListedObject>();
  let [previous, yielded, isSorted] = ['', '', true];
  for await (const page of pages) {
    for (const entry of page) {
      if (!entry.isFolder || folders.has(entry.name)) continue;
      folders.add(entry.name);
      yield entry;
    }
    const files = page.filter(({ isFolder }) => !isFolder);
    for (const { name } of files) {
      if (name <= yielded) throw new UnsortedListing(`${name} comes after ${yielded}`);
      isSorted &&= name > previous;
      previous = name;
    }
    if (isSorted && files.length > 0) {
      yielded = [...buffered.keys()].at(-1) ?? yielded;
      yield* buffered.values();
      buffered.clear();
    }
    for (const file of files) buffered.set(file.name, file);
  }
  yield* [...buffered.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
