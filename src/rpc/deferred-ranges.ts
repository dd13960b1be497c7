/**
 * Reads the ranges of a transaction while its response is sent, so that only one part is in memory. The transaction has
 * already computed their sizes. Their revisions are pinned against compaction until `close`.
 */

import type { DeferredRange, Piece } from '../apply/response-body.js';
import { isDeferred } from '../apply/response-body.js';
import { type Bytes, concatBytes, noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import type { DetachStatus, PinnedReader } from '../mvcc/pins.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { Store } from '../mvcc/store.js';

/** Holds the latest part of any range. */
const partBuffer = new Uint8Array(1 << 16);

export class DeferredRanges implements PinnedReader {
  readonly pinnedRevision: number;
  readonly #store: Store;
  /** The ranges that have not been read to their end, and the cursors of those that have been opened. */
  readonly #remaining: Map<DeferredRange, RangeCursor | undefined>;
  #current: DeferredRange | undefined;
  /** A cursor that is done. A new one costs more than reading a key. */
  #spare: RangeCursor | undefined;
  #remainingBytes = 0;
  /** The owner increments this whenever the call is writable. */
  progress = 0;
  /** The revision is no longer available. Nothing more can be read. */
  isLost = false;

  constructor(store: Store, ranges: readonly DeferredRange[]) {
    this.#store = store;
    this.#remaining = new Map(ranges.map((range) => [range, undefined]));
    this.pinnedRevision = ranges.reduce(
      (oldest, { request, revision }) => Math.min(oldest, request.revision > 0 ? request.revision : revision),
      Number.POSITIVE_INFINITY,
    );
    store.pins.add(this);
  }

  get heldBytes(): number {
    return [...this.#remaining.values()].reduce((bytes, cursor) => bytes + (cursor?.heldBytes ?? 0), 0);
  }

  invalidate(): void {
    this.isLost = true;
    this.#remaining.clear();
  }

  detach(): DetachStatus {
    for (const [range, opened] of this.#remaining) {
      const cursor = opened ?? this.#cursorOf(range);
      if (opened === undefined && cursor.heldBytes > 0 && this.#store.checkMemory(1) !== undefined) cursor.invalidate();
      else if (cursor.detach() === 'working') return 'working';
      if (!cursor.isInvalid) continue;
      this.close();
      this.invalidate();
    }
    return 'done';
  }

  #cursorOf(range: DeferredRange): RangeCursor {
    const opened = this.#remaining.get(range);
    if (opened !== undefined) return opened;
    const cursor = this.#spare ?? new RangeCursor(this.#store);
    this.#spare = undefined;
    cursor.owner = this;
    cursor.kvTag = range.prevKvTag;
    cursor.kvsOnly = range.prevKvTag !== undefined;
    cursor.openAt(range.request, range.revision);
    this.#remaining.set(range, cursor);
    return cursor;
  }

  /**
   * Returns the next part of `range`, which is empty while the range is planned. Undefined after the last part. The bytes
   * are valid until the next call.
   */
  next(range: DeferredRange, bytesMax = partBuffer.length): Bytes | undefined {
    const cursor = this.#cursorOf(range);
    if (range !== this.#current) {
      this.#current = range;
      this.#remainingBytes = range.length;
    }
    if (cursor.done) {
      this.#remaining.delete(range);
      this.#spare = cursor;
      return undefined;
    }
    if (!cursor.plan(workSizes.readCost / 2)) return noBytes;
    check(cursor.bodyBytes === range.length, 'a range has the same length whenever it is read at one revision');
    const length = cursor.fill(partBuffer, 0, Math.min(bytesMax, partBuffer.length, this.#remainingBytes));
    this.#remainingBytes -= length;
    return partBuffer.subarray(0, length);
  }

  close(): void {
    this.#store.pins.remove(this);
  }
}

/** Reads an entire body at once, for a caller that knows it to be short. */
export function readFullBody(store: Store, pieces: readonly Piece[]): Bytes {
  const ranges = new DeferredRanges(store, pieces.filter(isDeferred));
  const parts: Bytes[] = [];
  for (const piece of pieces) {
    if (!isDeferred(piece)) parts.push(piece);
    else for (let part = ranges.next(piece); part !== undefined; part = ranges.next(piece)) parts.push(part.slice());
  }
  ranges.close();
  return concatBytes(parts);
}
