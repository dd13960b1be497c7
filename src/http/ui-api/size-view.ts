/** `/quorate/size`: adds up the keys of a folder, however large. It works in slices, at one revision. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import type { Work } from '../../base/tasks/work.js';
import type { KeyState } from '../../mvcc/key-index.js';
import { atOneRevision } from '../../mvcc/one-revision.js';
import { intersectRanges } from './key-tree.js';
import type { KeyView, KeyViewDeps } from './key-view.js';

/** A slice of this size takes about half a millisecond. */
const keysPerSlice = 2000;

export const sizeView: KeyView = (deps, query, done) =>
  deps.taskQueue.compute(
    () => atOneRevision(deps.store, (revision) => sizeOf(deps, query.get('under') ?? noBytes, revision)),
    (json) => done({ json }),
    deps.usage,
  );

function* sizeOf(
  { store, readable }: KeyViewDeps,
  prefix: Bytes,
  revision: number,
): Work<{ keys: number; storedBytes: number }> {
  const sum = { keys: 0, storedBytes: 0 };
  const add = (_: Bytes, { storedBytes }: KeyState) => {
    sum.keys++;
    sum.storedBytes += storedBytes;
    return true;
  };
  for (const { start, end } of intersectRanges(readable, { start: prefix, end: endOfPrefix(prefix) })) {
    for (let at: Bytes | undefined = start; at !== undefined;) {
      at = store.index.scan(at, end, store.indexRevisionOf(revision), add, keysPerSlice)?.slice();
      yield;
    }
  }
  return sum;
}
