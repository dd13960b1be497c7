/**
 * Streams the response to a range request, without holding all of it in memory.
 *
 * `plan` walks only the index. Afterwards `count`, `more` and the exact length `bodyBytes` are known. `fill` then
 * copies the stored values into the caller's buffer, until it is full. Both stop when their budget is spent and
 * continue later, so a response of a gigabyte is sent in slices while writes continue. An unfinished cursor pins its
 * revision (`pins.ts`) until it is done or closed. If a compaction starts, the window grows to hold all remaining keys.
 *
 *     index   a b c d e f g h i j ...            plan: the lengths of all keys; remembers only the first window
 *             [ window ][ window ][ ...          fill: the values of a window, then the next window from the index
 *
 * For a sorted or filtered range, keys are selected first (`range-selection.ts`). They are kept as numeric columns, 28
 * bytes a key, without their values.
 *
 * With a pattern, the cursor scans a view of the index that has only the matching keys (`matching-scan.ts`).
 */

import { type Bytes, compareBytes, noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import type { Glob } from '../base/keys/glob.js';
import { endOfKey } from '../base/keys/range-ends.js';
import { Budget, cost, finish, valueCost, type Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import type { ErrorName } from '../wire/errors.js';
import { filteredBytes, writeFiltered } from '../wire/messages/glob-fields.js';
import { KeyValue, keyOfKeyValue } from '../wire/messages/key-value.js';
import type { RangeRequest } from '../wire/messages/kv-requests.js';
import { rangeKvSize, writeRangeKvPrefix, writeRangeTrailer } from '../wire/messages/kv-responses.js';
import { varintSize, Writer } from '../wire/proto/writer.js';
import { KeyState, type KeyVisitor } from './key-index.js';
import { matchingKeysOf, type ScannedIndex } from './matching-scan.js';
import type { CountedKeys, PageCounts } from './page-counts.js';
import type { DetachStatus, PinnedReader } from './pins.js';
import type { RangeEntries } from './range-entries.js';
import { RangeQuery, valueSource } from './range-query.js';
import { RangeSelection } from './range-selection.js';
import { RangeWindow } from './range-window.js';
import type { Store } from './store.js';

export class RangeCursor implements PinnedReader {
  /** The revision that this range reads. */
  revision = 0;
  /** Number of keys in the range that match the pattern, if any, regardless of limit and revision filters. */
  count = 0;
  /** True when the limit cut off some keys. */
  more = false;
  /** Number of returned key-values. */
  returnedCount = 0;
  /** Length of the response after its header. Known once `isPlanned` is true. */
  bodyBytes = 0;
  isPlanned = true;
  /** True when everything is written. */
  done = true;
  /** True when the pinned revision was dropped, because the reader stalled or used too much space. Writing stops. */
  isInvalid = false;

  /** Set for one part of a larger response. Omits `more` and `count`, and counts nothing beyond the limit. */
  kvsOnly = false;
  /** Overrides the protobuf tag of each key-value, to return them as the `prev_kv` of a write. */
  kvTag: number | undefined;

  /** The reader that pins the revision. An owner other than the cursor must forward `detach` to it. */
  owner: PinnedReader = this;
  progress = 0;

  readonly #store: Store;
  readonly #query = new RangeQuery();
  readonly #window: RangeWindow;
  /** The selected keys, if the range is sorted or filtered. */
  readonly #selection: RangeSelection;
  #isSelected = false;
  #selecting: Work<void> | undefined;
  /** The entries to write, either the window or the selection. `#order` is undefined when they are already in order. */
  #entries: RangeEntries;
  #order: Uint32Array | undefined;
  readonly #kv = new KeyValue();
  readonly #state = new KeyState();
  /** Undefined means "to the last key". */
  #end: Bytes | undefined;
  #glob: Glob | undefined;
  #isPinned = false;

  // Progress of the plan.
  readonly #budget: Budget;
  #countKnown = false;
  #counted = 0;
  /** True once the limit is reached. Further keys are only counted, if necessary. */
  #isLimitReached = false;
  /** The key where the walk continues. */
  #nextKey: Bytes = noBytes;
  #kvsBytes = 0;
  /** The count cache. Set only for a paginated read at an older revision or with a pattern. */
  #pageCounts: PageCounts | undefined;
  /** The first key beyond the limit. Set only with `#pageCounts` or `kvsOnly`. */
  #nextPageKey: Bytes = noBytes;

  // Progress of `fill`.
  /** Small pieces to write next: a prefix, the tail, or a window that is made from the index alone. */
  readonly #staged = new Writer(64);
  #stagedAt = 0;
  readonly #out = new Writer(0);
  /** The position of the next entry to write. `#offset` counts its bytes written so far. */
  #entry = 0;
  #isPrefixWritten = false;
  #offset = 0;
  #isTailWritten = false;
  /** Cost of the current call to `fill`. */
  #fillCost = 0;

  readonly #visitor: KeyVisitor = (key, state) => this.#visitKey(key, state);

  /** `planSome` charges its work to `budget`. */
  constructor(store: Store, budget = new Budget()) {
    this.#store = store;
    this.#budget = budget;
    this.#entries = this.#window = new RangeWindow(this.#query, this.#staged, this.#kv);
    this.#selection = new RangeSelection(store, this.#query, budget);
  }

  get pinnedRevision(): number {
    return this.revision;
  }

  /** About how much memory the selection, or the window of a detached cursor, will take. */
  heldBytes = 0;

  /** About how much memory the window takes, or may take before the plan is complete. */
  get windowBytes(): number {
    return this.isPlanned ? this.#window.usedBytes : this.#window.bytesMax;
  }

  /** Makes the windows small, at the cost of more scans of the index. It must not change during a range. */
  set isShortOfMemory(isShort: boolean) {
    this.#window.isSmall = isShort;
  }

  invalidate(): void {
    this.isInvalid = true;
    this.#isPinned = false;
  }

  detach(): DetachStatus {
    if (!this.isPlanned) {
      this.plan(workSizes.readCost);
      return 'working';
    }
    const window = this.#window;
    if (window.nextKey === undefined || this.isInvalid) return 'done';
    if (!window.isUnbounded) {
      const bytes = window.unboundedBytes(this.#kvsBytes);
      if (this.#store.checkMemory(bytes) !== undefined) {
        this.close();
        this.invalidate();
        return 'done';
      }
      this.heldBytes = bytes;
      window.removeLimits();
    }
    this.#extendWindow();
    return 'working';
  }

  /** Begins the response to `request`. The cursor copies the request's bytes if it needs them beyond this turn. */
  open(request: RangeRequest, glob?: Glob): ErrorName | undefined {
    const { revision, compactedRevision } = this.#store;
    if (request.revision > revision) return 'futureRevision';
    if (request.revision > 0 && request.revision < compactedRevision) return 'compacted';
    this.openAt(request, revision, glob);
    return this.#store.checkMemory(this.heldBytes);
  }

  /**
   * Like `open`, for a revision that is known to be readable. `newest` counts as the newest revision; in a transaction
   * it is the transaction's own.
   */
  openAt(request: RangeRequest, newest: number, glob?: Glob): void {
    check(!this.#isPinned, 'a cursor is done or closed before it is reused');
    this.revision = request.revision > 0 ? request.revision : newest;
    this.#reset();
    this.#query.read(request);
    this.#glob = glob;
    const { key } = request;
    if (request.rangeEndStart === request.rangeEndEnd) this.#planOne(key);
    else this.#planMany(key, request.rangeEnd);
  }

  #reset(): void {
    this.more = this.isPlanned = this.done = this.isInvalid = false;
    this.count = this.returnedCount = this.bodyBytes = this.heldBytes = 0;
    this.#countKnown = this.#isLimitReached = this.#isPrefixWritten = this.#isTailWritten = false;
    this.#counted = this.#kvsBytes = this.#stagedAt = this.#entry = this.#offset = 0;
    this.#pageCounts = undefined;
    this.#isSelected = false;
    this.#selecting = this.#order = undefined;
    this.#entries = this.#window;
    this.#staged.reset();
    this.#window.reset();
  }

  #planOne(key: Bytes): void {
    const state = this.#state;
    const { index } = this.#store;
    const query = this.#query;
    if (query.needsSelection) this.#beginSelection();
    if (index.findAt(key, this.#indexRevision, state) && this.#glob?.matches(key) !== false) this.#visitKey(key, state);
    if (query.needsSelection) finish(this.#selection.end());
    this.#finishPlan();
  }

  #planMany(key: Bytes, end: Bytes): void {
    this.#end = end.length === 1 && end[0] === 0 ? undefined : end;
    this.#nextKey = key;
    if (this.#end !== undefined && compareBytes(key, end) >= 0) {
      this.#finishPlan();
      return;
    }
    // The index counts keys at the newest revision without a walk. An older revision or a pattern needs one.
    const { countOnly, needsSelection, walkLimit } = this.#query;
    if (this.kvsOnly && !countOnly) this.#countKnown = true;
    else if (this.#indexRevision === 0 && (countOnly || walkLimit > 0) && this.#glob === undefined) {
      this.#countKnown = true;
      this.count = this.#store.index.count(key, this.#end, 0);
      if (countOnly) return this.#finishPlan();
    } else if (walkLimit > 0) this.#pageCounts = this.#store.pageCounts;
    if (!needsSelection || countOnly) return;
    this.heldBytes = this.#selection.estimateMemoryBytes(key, this.#end);
    this.#beginSelection();
  }

  #beginSelection(): void {
    this.#isSelected = true;
    this.#selection.begin();
  }

  /** The revision to pass to the index, which expects 0 for the newest. */
  get #indexRevision(): number {
    return this.#store.indexRevisionOf(this.revision);
  }

  get #keys(): ScannedIndex {
    return this.#glob === undefined ? this.#store.index : matchingKeysOf(this.#store.index, this.#glob);
  }

  /** Continues planning at a cost of about `costMax`. Returns true when the plan is complete. */
  plan(costMax = Number.POSITIVE_INFINITY): boolean {
    this.#budget.left = costMax;
    return this.planSome();
  }

  planSome(): boolean {
    if (this.isPlanned || this.isInvalid) return this.isPlanned;
    this.progress++;
    if (this.#isSelected ? this.#select() : this.#walk(this.#budget.left)) this.#finishPlan();
    else this.pin();
    return this.isPlanned;
  }

  /** Continues the walk by at most `keysMax` keys. Returns true at the end of the range. */
  #walk(keysMax: number): boolean {
    const counted = this.#counted;
    const next = this.#keys.scan(this.#nextKey, this.#end, this.#indexRevision, this.#visitor, keysMax);
    this.#budget.left -= cost.key * (next === undefined ? this.#counted - counted : keysMax);
    if (next !== undefined) this.#nextKey = next;
    return next === undefined;
  }

  #select(): boolean {
    this.#selecting ??= this.#walk(workSizes.spareEntries) ? this.#selection.end() : this.#selectMany();
    return this.#selecting.next().done === true;
  }

  *#selectMany(): Work<void> {
    do {
      yield* this.#selection.prune();
      if (this.#budget.left <= 0) yield;
    } while (!this.#walk(workSizes.spareEntries));
    yield* this.#selection.end();
  }

  #visitKey(key: Bytes, state: KeyState): boolean {
    this.#counted++;
    const { countOnly, walkLimit } = this.#query;
    if (countOnly) return true;
    if (this.#isLimitReached) return !this.#countKnown;
    if (this.#isSelected) {
      const selection = this.#selection;
      if (!this.#query.matches(state)) return true;
      selection.add(state, this.#window.lengthOf(key, state));
      this.#isLimitReached = walkLimit > 0 && selection.matchedCount > walkLimit;
      return !this.#isLimitReached || !this.#countKnown;
    }
    if (this.#pageCounts !== undefined) this.#visitPageKey(this.#pageCounts, key);
    if (walkLimit > 0 && this.returnedCount === walkLimit) {
      if (this.kvsOnly) this.#nextPageKey = key.slice();
      this.more = this.#isLimitReached = true;
      return !this.#countKnown;
    }
    this.returnedCount++;
    this.#kvsBytes += rangeKvSize(this.#window.lengthOf(key, state));
    if (this.#window.nextKey === undefined) this.#window.addKey(key, state);
    return true;
  }

  #visitPageKey(counts: PageCounts, key: Bytes): void {
    if (this.returnedCount === this.#query.walkLimit) this.#nextPageKey = key.slice();
    // Some clients begin a page with the last key of the previous one.
    if (this.#countKnown || this.returnedCount > 1) return;
    const remaining = counts.take(this.#remainderFrom(key));
    if (remaining === undefined) return;
    this.#countKnown = true;
    this.count = this.returnedCount + remaining;
  }

  #remainderFrom(key: Bytes): CountedKeys {
    return { revision: this.revision, key, end: this.#end ?? noBytes, glob: this.#glob?.source ?? noBytes };
  }

  #finishPlan(): void {
    if (!this.#countKnown) this.count = this.#counted;
    if (this.more) this.#pageCounts?.add(this.#remainderFrom(this.#nextPageKey), this.count - this.returnedCount);
    this.#selecting = undefined;
    if (this.#isSelected) {
      const { returnedCount, matchedCount, kvsBytes, entries, order } = this.#selection;
      this.returnedCount = returnedCount;
      this.more = matchedCount > returnedCount;
      this.#kvsBytes = kvsBytes;
      this.#entries = entries;
      this.#order = order;
    }
    this.isPlanned = true;
    this.#window.remaining = this.returnedCount;
    this.bodyBytes = this.#kvsBytes;
    if (!this.kvsOnly) this.addTrailer(this.count);
  }

  /** Ends a planned body with `more`, `count` and `filtered`. A part of a larger response gets them only if it is the last. */
  addTrailer(count: number): void {
    this.kvsOnly = false;
    this.count = count;
    this.bodyBytes = this.#kvsBytes + (this.more ? 2 : 0) + (count === 0 ? 0 : 1 + varintSize(count));
    if (this.#glob !== undefined) this.bodyBytes += filteredBytes;
  }

  /** The key at which the next part begins, for a planned `kvsOnly` range with `more` that is not written yet. */
  keyOfNextPart(): Bytes {
    if (!this.#isSelected) return this.#nextPageKey;
    // As in etcd, a sorted part is continued after the key that it returns last.
    return endOfKey(keyOfKeyValue(this.#bytesAt(this.returnedCount - 1)) ?? noBytes);
  }

  #entryAt(position: number): number {
    return this.#order === undefined ? position : (this.#order[position] as number);
  }

  /** The `KeyValue` at a position of the window or selection, as it will be returned. */
  #bytesAt(position: number): Bytes {
    const { mains, subs } = this.#entries;
    const entry = this.#entryAt(position);
    const stored = this.#readStored(mains[entry] as number, subs[entry] as number);
    if (this.#query.valueSource === valueSource.stored) return stored;
    const kv = this.#kv;
    kv.decode(stored, 0, stored.length);
    kv.setValue(stored, 0, 0);
    return kv.encode();
  }

  /** Reads a value. Tries the store before the view, because it is much faster and most values survive a compaction. */
  #readStored(main: number, sub: number): Bytes {
    const store = this.#store;
    if (this.revision >= store.keptRevision) return store.getStored(main, sub);
    let value = store.values.get(main, sub);
    if (value !== undefined) return value;
    this.#fillCost += workSizes.readCost / 32;
    store.pins.viewOf(this.owner)?.scan(main, sub, main + 1, (_main, _sub, _tombstone, found) => {
      value = found;
      return false;
    });
    check(value !== undefined, 'a view has every value of a detached reader');
    return value;
  }

  /**
   * Writes the next part of the response body into `target[at, end)` and returns where it stopped. That is `end`,
   * unless the body is `done`, the cursor is invalidated, or the slice has reached its cost limit.
   */
  fill(target: Bytes, at: number, end: number): number {
    check(this.isPlanned, 'a range is planned before it is written');
    const out = this.#out;
    out.bytes = target;
    out.at = at;
    this.#fillCost = 0;
    this.progress++;
    while (!this.done && !this.isInvalid && this.#fillCost < workSizes.readCost) {
      if (!this.#writeStaged(end) || !this.#writeValue(end)) break;
      this.done = !this.#stageNext();
    }
    if (this.done) this.#finish();
    else this.pin();
    this.#budget.left -= this.#fillCost;
    out.bytes = noBytes;
    return out.at;
  }

  #finish(): void {
    this.close();
    if (this.#isSelected) this.#selection.release();
  }

  /** Appends the entire body to `to`. */
  write(to: Writer): void {
    to.reserve(this.bodyBytes);
    const end = to.at + this.bodyBytes;
    while (!this.done) to.at = this.fill(to.bytes, to.at, end);
    check(to.at === end, 'a range takes the length that was planned for it');
  }

  #writeStaged(end: number): boolean {
    const staged = this.#staged;
    const until = Math.min(staged.at, this.#stagedAt + end - this.#out.at);
    this.#out.raw(staged.bytes, this.#stagedAt, until);
    this.#stagedAt = until;
    if (until < staged.at) return false;
    staged.reset();
    this.#stagedAt = 0;
    return true;
  }

  #writeValue(end: number): boolean {
    if (!this.#isPrefixWritten) return true;
    const bytes = this.#bytesAt(this.#entry);
    const until = Math.min(bytes.length, this.#offset + end - this.#out.at);
    // Selected values are scattered over the store, whereas values in key order are mostly next to each other.
    this.#fillCost += this.#isSelected ? valueCost(bytes.length) : valueCost(bytes.length) / 2;
    this.#out.raw(bytes, this.#offset, until);
    this.#offset = until;
    if (until < bytes.length) return false;
    this.#isPrefixWritten = false;
    this.#offset = 0;
    this.#entry++;
    return true;
  }

  /** Prepares the next piece. Returns false when there is none. */
  #stageNext(): boolean {
    const count = this.#isSelected ? this.returnedCount : this.#window.count;
    if (this.#entry < count && this.#query.valueSource !== valueSource.fromIndex) {
      writeRangeKvPrefix(this.#staged, this.#entries.lengths[this.#entryAt(this.#entry)] as number, this.kvTag);
      this.#isPrefixWritten = true;
      return true;
    }
    if (this.#window.nextKey !== undefined) {
      this.#window.advance();
      this.#entry = 0;
      this.#extendWindow();
      return true;
    }
    if (this.#isTailWritten || this.kvsOnly) return false;
    this.#isTailWritten = true;
    writeRangeTrailer(this.#staged, this.more, this.count);
    if (this.#glob !== undefined) writeFiltered(this.#staged);
    return true;
  }

  #extendWindow(): void {
    this.progress++;
    const scanCost = this.#window.extend(this.#keys, this.#end, this.#indexRevision);
    // The window does not count the keys that a pattern has skipped.
    this.#fillCost += this.#glob === undefined ? scanCost : workSizes.readCost / 2;
  }

  /** Pins the revision beyond this turn. `plan` and `fill` do so themselves when they stop early. */
  pin(): void {
    if (this.#isPinned || this.done || this.isInvalid) return;
    this.#isPinned = true;
    this.#end = this.#end?.slice();
    if (this.owner === this) this.#store.pins.add(this);
  }

  /** Releases the revision. Callers need this only when they abandon a range before it is done. */
  close(): void {
    if (!this.#isPinned) return;
    this.#isPinned = false;
    this.#store.pins.remove(this);
  }
}
