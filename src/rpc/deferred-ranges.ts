/**
 * Reads the ranges of a transaction while its response is sent, so that only one part is in memory. The
 * transaction has measured them before, at the same revision. That revision is protected from compaction until `close`.
 */

import type { DeferredRange, Piece } from '../apply/answer-body.js';
import { isDeferred } from '../apply/answer-body.js';
import { type Bytes, concatBytes, noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { sliceCost } from '../base/work.js';
import type { Pinned } from '../mvcc/pins.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { Store } from '../mvcc/store.js';

const partBytes = 1 << 16;

export class DeferredRanges implements Pinned {
  readonly pinnedRevision: number;
  readonly #store: Store;
  readonly #cursor: RangeCursor;
  #current: DeferredRange | undefined;
  #leftBytes = 0;
  /** A compaction could not wait any longer. Nothing more can be read. */
  isLost = false;

  constructor(store: Store, ranges: readonly DeferredRange[]) {
    this.#store = store;
    this.#cursor = new RangeCursor(store);
    this.pinnedRevision = ranges.reduce(
      (oldest, { request, revision }) => Math.min(oldest, request.revision > 0 ? request.revision : revision),
      Number.POSITIVE_INFINITY,
    );
    store.pins.add(this);
  }

  lose(): void {
    this.isLost = true;
  }

  /** Returns the next part of `range`, which is empty while the range is planned. Undefined after the last part. */
  next(range: DeferredRange): Bytes | undefined {
    const cursor = this.#cursor;
    if (range !== this.#current) {
      this.#current = range;
      this.#leftBytes = range.length;
      cursor.kvTag = range.prevKvTag;
      cursor.kvsOnly = range.prevKvTag !== undefined;
      cursor.openAt(range.request, range.revision);
    }
    if (cursor.done) return undefined;
    if (!cursor.plan(sliceCost / 2)) return noBytes;
    check(cursor.bodyBytes === range.length, 'a range has the same length whenever it is read at one revision');
    const part = new Uint8Array(Math.min(partBytes, this.#leftBytes));
    const length = cursor.fill(part, 0, part.length);
    this.#leftBytes -= length;
    return length === part.length ? part : part.slice(0, length);
  }

  close(): void {
    this.#cursor.close();
    this.#store.pins.remove(this);
  }
}

/** Reads a whole body at once, for a caller that knows it to be short. */
export function wholeBody(store: Store, pieces: readonly Piece[]): Bytes {
  const ranges = new DeferredRanges(store, pieces.filter(isDeferred));
  const parts: Bytes[] = [];
  for (const piece of pieces) {
    if (!isDeferred(piece)) parts.push(piece);
    else for (let part = ranges.next(piece); part !== undefined; part = ranges.next(piece)) parts.push(part);
  }
  ranges.close();
  return concatBytes(parts);
}
