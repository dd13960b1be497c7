/**
 * The key index, as a B+tree in off-heap pages. No object exists per key or revision, so the garbage collector has
 * nothing to walk.
 *
 * A tree entry holds a key's newest revision, and `older-revisions.ts` the older ones. A deleted key stays in the tree
 * as a dead entry until a compaction passes its tombstone. Inner pages know the number of live keys below them, so the
 * cost of a count depends on the height of the tree and not on the number of keys.
 */

import { type Bytes, compareBytes, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { type LeaseId, noLease } from '../../base/ids.js';
import {
  type DroppedVisitor,
  type KeyIndex,
  KeyState,
  type KeyVisitor,
  type SizeCursor,
  type SizeVisitor,
  tombstoneBytesOf,
} from '../key-index.js';
import { Compaction } from './compaction.js';
import { KeyBuffer } from './key-buffer.js';
import { LeafEntry } from './leaf-entry.js';
import { milestoneInterval, noRecord, OlderRevisions, recordWords } from './older-revisions.js';
import { PageTree } from './page-tree.js';
import { noPage, pageBytes } from './pages.js';
import { generationTail, leaseTail, SlottedPage, subTail } from './slotted-page.js';

/** Sizes of the memory chunks as powers of two. Tests use small ones. */
export interface PagedKeyIndexOptions {
  readonly chunkPagesLog2?: number;
  readonly chunkRecordsLog2?: number;
}

export class PagedKeyIndex implements KeyIndex {
  readonly tree: PageTree;
  readonly history: OlderRevisions;
  readonly compaction: Compaction;
  #liveKeys = 0;
  readonly #entry = new LeafEntry();
  /** The entry of the last put, until `setStoredBytes` is called. */
  readonly #lastPut = new LeafEntry();
  /** Number of active scans. A visitor may start another scan, so each depth has its own cursor. */
  #scanDepth = 0;
  #beforePageChange: ((page: number) => void) | undefined;
  readonly #scanCursors: ScanCursor[] = [];

  constructor(options: PagedKeyIndexOptions = {}) {
    this.tree = new PageTree(options.chunkPagesLog2);
    this.history = new OlderRevisions(options.chunkRecordsLog2);
    this.compaction = new Compaction(this.tree, this.history);
  }

  get liveKeys(): number {
    return this.#liveKeys;
  }

  get sizeBytes(): number {
    return this.tree.pool.sizeBytes + this.history.sizeBytes;
  }

  /** `sizeBytes` minus the free pages and records. */
  get usedBytes(): number {
    return this.tree.pool.usedPages * pageBytes + this.history.used * recordWords * 4;
  }

  get memoryBytes(): number {
    // Include headroom for deleting every live key: a deletion adds a history record and may split a page.
    return this.usedBytes + this.#liveKeys * 2 * recordWords * 4;
  }

  /** Sets the live key count when a saved index is loaded, see `saved-index.ts`. */
  restoreLiveKeys(liveKeys: number): void {
    this.#liveKeys = liveKeys;
  }

  /** Calls `observer` before each page or record changes, and also for some pages that are only read. */
  observeChanges(observer: { page(page: number): void; record(record: number): void } | undefined): void {
    this.tree.pool.beforeUse = this.#beforePageChange = observer?.page;
    this.history.beforeChange = observer?.record;
  }

  #beginChange(): void {
    check(this.#scanDepth === 0, 'the visitor of a scan does not change the index');
    this.tree.pool.beforeUse = this.#beforePageChange;
  }

  find(key: Bytes, into: KeyState): boolean {
    if (!this.#locate(key) || this.#entry.isDead) return false;
    this.#entry.fill(into);
    return true;
  }

  findAt(key: Bytes, revision: number, into: KeyState): boolean {
    if (revision === 0) return this.find(key, into);
    return this.#locate(key) && this.#entry.fillAt(revision, this.history, into);
  }

  changedAt(key: Bytes, until: number): number {
    return this.#locate(key) ? this.#entry.changedAt(until, this.history) : 0;
  }

  put(key: Bytes, main: number, sub: number, lease: LeaseId, into: KeyState): LeaseId {
    this.#beginChange();
    const entry = this.#lastPut;
    const tails = (lease === noLease ? 0 : leaseTail) | (sub === 0 ? 0 : subTail);
    let create = main;
    let version = 1;
    let leaseBefore = noLease;
    if (this.tree.locate(key)) {
      this.#widen(key, entry, tails | generationTail);
      if (entry.isDead) this.#addLive(1);
      else {
        create = entry.create;
        version = entry.version + 1;
        leaseBefore = entry.lease;
      }
      const older = this.#moveToHistory(entry, main, sub);
      entry.setRevision(main, sub, false);
      entry.setGeneration(create, version, older);
    } else {
      entry.open(this.tree.leaf, this.tree.insertHere(key, tails));
      entry.sinceMilestone = 0;
      entry.setRevision(main, sub, false);
      this.#addLive(1);
    }
    entry.setLease(lease);
    entry.storedBytes = 0;
    into.main = main;
    into.sub = sub;
    into.create = create;
    into.version = version;
    into.lease = lease;
    into.storedBytes = 0;
    return leaseBefore;
  }

  setStoredBytes(storedBytes: number): void {
    this.#lastPut.storedBytes = storedBytes;
  }

  tombstone(key: Bytes, main: number, sub: number): boolean {
    this.#beginChange();
    if (!this.#locate(key) || this.#entry.isDead) return false;
    const entry = this.#entry;
    this.#widen(key, entry, generationTail | (sub === 0 ? 0 : subTail));
    const { create, version } = entry;
    const older = this.#moveToHistory(entry, main, sub);
    this.#setTombstone(entry, main, sub, create, version, older);
    this.#addLive(-1);
    return true;
  }

  restore(key: Bytes, state: KeyState, tombstone: boolean): void {
    if (!tombstone) {
      this.#restorePut(key, state);
    } else if (!this.tombstone(key, state.main, state.sub)) {
      this.#restoreTombstone(key, state.main, state.sub);
    }
  }

  scan(
    key: Bytes,
    end: Bytes | undefined,
    revision: number,
    visit: KeyVisitor,
    keysMax = Number.POSITIVE_INFINITY,
  ): Bytes | undefined {
    if (end !== undefined && compareBytes(key, end) >= 0) return undefined;
    this.#scanCursors[this.#scanDepth] ??= new ScanCursor(this);
    const cursor = this.#scanCursors[this.#scanDepth] as ScanCursor;
    this.#scanDepth++;
    try {
      cursor.begin(key, end, keysMax);
      while (cursor.nextAlive(revision, this.history)) {
        cursor.readKey();
        if (!visit(cursor.key.view(), cursor.state)) return undefined;
      }
      return cursor.resumeKey();
    } finally {
      this.#scanDepth--;
    }
  }

  count(key: Bytes, end: Bytes | undefined, revision: number): number {
    if (end !== undefined && compareBytes(key, end) >= 0) return 0;
    if (revision !== 0) return this.#countAt(key, end, revision);
    let until = this.#liveKeys;
    if (end !== undefined) {
      this.tree.locate(end);
      until = this.tree.rankHere();
    }
    this.tree.locate(key);
    return until - this.tree.rankHere();
  }

  scanSizes(
    from: SizeCursor,
    end: Bytes | undefined,
    visit: SizeVisitor,
    revisionsMax: number,
  ): SizeCursor | undefined {
    if (end !== undefined && compareBytes(from.key, end) >= 0) return undefined;
    const { history } = this;
    const cursor = new ScanCursor(this);
    cursor.begin(from.key, end);
    let left = revisionsMax;
    for (let entry = cursor.nextEntry(); entry !== undefined; entry = cursor.nextEntry()) {
      cursor.readKey();
      const key = cursor.key.view();
      const until = left === revisionsMax && compareBytes(key, from.key) === 0 ? from.until : Infinity;
      if (left-- <= 0) return { key: key.slice(), until };
      let count = entry.main <= until && entry.isDead ? 1 : 0;
      let bytes = count * tombstoneBytesOf(key);
      let record = entry.history;
      // Stop only between main revisions. The cursor cannot resume between two changes of one transaction.
      for (let newer = entry.main; record !== noRecord; record = history.older(record)) {
        if (history.isMilestone(record)) record = history.seek(record, until);
        else if (history.main(record) <= until) {
          if (left-- <= 0 && count > 0 && history.main(record) < newer) break;
          newer = history.main(record);
          count++;
          bytes += history.isTombstone(record) ? tombstoneBytesOf(key) : history.storedBytes(record);
        }
      }
      visit(key, entry.main <= until ? entry.storedBytes : 0, count, bytes);
      if (record !== noRecord) return { key: key.slice(), until: history.main(record) };
    }
    return undefined;
  }

  compact(revision: number, from: Bytes | undefined, maxKeys: number, dropped: DroppedVisitor): Bytes | undefined {
    this.#beginChange();
    check(maxKeys > 0, 'a slice of a compaction handles at least one key');
    return this.compaction.slice(revision, from ?? noBytes, maxKeys, dropped);
  }

  #countAt(key: Bytes, end: Bytes | undefined, revision: number): number {
    const cursor = new ScanCursor(this);
    cursor.begin(key, end);
    let count = 0;
    while (cursor.nextAlive(revision, this.history)) count++;
    return count;
  }

  /** Points `#entry` at the key. Returns false when the key is unknown. */
  #locate(key: Bytes): boolean {
    if (!this.tree.locate(key)) return false;
    this.#entry.open(this.tree.leaf, this.tree.leaf.entryAt(this.tree.position));
    return true;
  }

  /** Points `entry` at the located key and adds those of `tails` that it lacks. */
  #widen(key: Bytes, entry: LeafEntry, tails: number): void {
    const { leaf } = this.tree;
    entry.open(leaf, leaf.entryAt(this.tree.position));
    if ((tails & ~entry.tails) === 0) return;
    const { main, version } = entry;
    const addsGeneration = (tails & ~entry.tails & generationTail) !== 0;
    entry.open(leaf, this.tree.widenHere(key, tails & ~entry.tails));
    if (addsGeneration) entry.setGeneration(main, version, noRecord);
  }

  /** Moves the newest revision to a record before (main, sub) replaces it. Returns the record or its milestone. */
  #moveToHistory(entry: LeafEntry, main: number, sub: number): number {
    const mainBefore = entry.main;
    check(main > mainBefore || (main === mainBefore && sub > entry.sub), "a key's revisions only increase");
    const record = entry.isDead
      ? this.history.addTombstone(mainBefore, entry.sub, entry.history, entry.create, entry.version)
      : this.history.addPut(mainBefore, entry.sub, entry.history, entry.storedBytes, entry.lease);
    entry.sinceMilestone = (entry.sinceMilestone + 1) % milestoneInterval;
    return entry.sinceMilestone > 0 ? record : this.history.addMilestone(record, entry.create, entry.version);
  }

  #setTombstone(entry: LeafEntry, main: number, sub: number, create: number, version: number, older: number): void {
    entry.setRevision(main, sub, true);
    entry.setGeneration(create, version, older);
    entry.setLease(noLease);
    entry.storedBytes = 0;
  }

  #restorePut(key: Bytes, state: KeyState): void {
    const { main, sub, create, version, lease, storedBytes } = state;
    this.put(key, main, sub, lease, state);
    this.setStoredBytes(storedBytes);
    state.storedBytes = storedBytes;
    if (create === state.create && version === state.version) return;
    // The generation began before the oldest stored revision, so take `create` and `version` from the value.
    state.create = create;
    state.version = version;
    this.#locate(key);
    this.#widen(key, this.#entry, generationTail);
    this.#entry.setGeneration(create, version, this.#entry.history);
  }

  /** Restores a tombstone whose puts were dropped, so that the next compaction drops it from the disk too. */
  #restoreTombstone(key: Bytes, main: number, sub: number): void {
    const tails = generationTail | (sub === 0 ? 0 : subTail);
    const entry = this.#entry;
    let older = noRecord;
    if (this.tree.locate(key)) {
      this.#widen(key, entry, tails);
      older = this.#moveToHistory(entry, main, sub);
    } else {
      entry.open(this.tree.leaf, this.tree.insertHere(key, tails));
      entry.sinceMilestone = 0;
    }
    this.#setTombstone(entry, main, sub, 0, 0, older);
  }

  #addLive(delta: number): void {
    this.#liveKeys += delta;
    this.tree.addLive(delta);
  }
}

/** After this many deleted keys in a row, looking up the next live key is faster than walking to it. */
const walkedDeadKeysMax = 64;

/** The position of a scan, and the data passed to its visitor. */
class ScanCursor {
  readonly key = new KeyBuffer();
  readonly state = new KeyState();
  readonly #index: PagedKeyIndex;
  readonly #leaf: SlottedPage;
  readonly #entry = new LeafEntry();
  #end: Bytes | undefined;
  #position = 0;
  #stop = 0;
  #prefixLength = 0;
  /** The scan ends at this position of this leaf, or after the last leaf. */
  #endLeaf = noPage;
  #endPosition = 0;
  #entryOffset = 0;
  /** Number of keys that the scan may still look at. Negative when this limit has ended the scan. */
  #keysLeft = 0;

  constructor(index: PagedKeyIndex) {
    this.#index = index;
    this.#leaf = new SlottedPage(index.tree.pool, index.tree.longKeys);
  }

  begin(key: Bytes, end: Bytes | undefined, keysMax = Number.POSITIVE_INFINITY): void {
    const { tree } = this.#index;
    this.#end = end;
    // Disable the copy-on-write hook, or a read-only scan could copy every page. `#beginChange` re-enables it.
    tree.pool.beforeUse = undefined;
    this.#keysLeft = keysMax;
    this.#endLeaf = noPage;
    if (end !== undefined) {
      tree.locate(end);
      this.#endLeaf = tree.leaf.page;
      this.#endPosition = tree.position;
    }
    tree.locate(key);
    this.#openLeaf(tree.leaf.page, tree.position);
  }

  /** Moves to the next key that was alive at `revision` and fills `state`. Returns false at the end. */
  nextAlive(revision: number, history: OlderRevisions): boolean {
    for (let passed = 0; ;) {
      passed += this.#stop - this.#position;
      while (this.#position < this.#stop) {
        this.#entryOffset = this.#leaf.entryAt(this.#position++);
        if (--this.#keysLeft < 0) return false;
        this.#entry.open(this.#leaf, this.#entryOffset);
        if (revision === 0) {
          if (this.#entry.isDead) continue;
          this.#entry.fill(this.state);
          return true;
        }
        if (this.#entry.fillAt(revision, history, this.state)) return true;
      }
      if (this.#leaf.page === this.#endLeaf || this.#leaf.next === noPage) return false;
      if (revision !== 0 || passed < walkedDeadKeysMax || this.#stop === 0) this.#openLeaf(this.#leaf.next, 0);
      else if (!this.#skipDeadLeaves()) return false;
    }
  }

  /**
   * Moves to the leaf of the next live key, or returns false if the range has none. Deleted keys stay in the index until
   * a compaction, so a transaction that deletes one range again and again would otherwise walk all of them each time.
   */
  #skipDeadLeaves(): boolean {
    const { tree } = this.#index;
    this.readKey();
    const key = this.key.view();
    if (this.#index.count(key, this.#end, 0) === 0) return false;
    tree.locate(key);
    this.#openLeaf(tree.leafOfRank(tree.rankHere()), 0);
    return true;
  }

  /** Moves to the next key, alive or not. */
  nextEntry(): LeafEntry | undefined {
    while (this.#position >= this.#stop) {
      if (this.#leaf.page === this.#endLeaf || this.#leaf.next === noPage) return undefined;
      this.#openLeaf(this.#leaf.next, 0);
    }
    this.#entryOffset = this.#leaf.entryAt(this.#position++);
    this.#entry.open(this.#leaf, this.#entryOffset);
    return this.#entry;
  }

  readKey(): void {
    this.#leaf.suffixInto(this.#entryOffset, this.#prefixLength, this.key);
  }

  /** The next key, if the scan ended because of its limit. */
  resumeKey(): Bytes | undefined {
    if (this.#keysLeft >= 0) return undefined;
    this.readKey();
    return this.key.view().slice();
  }

  #openLeaf(page: number, position: number): void {
    this.#leaf.open(page);
    this.#leaf.prefixInto(this.key);
    this.#prefixLength = this.key.length;
    this.#position = position;
    this.#stop = page === this.#endLeaf ? this.#endPosition : this.#leaf.count;
  }
}
