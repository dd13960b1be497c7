/**
 * Incremental compaction of the key index. The index may change between slices.
 *
 * The rule: a key keeps its newest revision at or before the target, and everything after it. So the state at the
 * target stays readable. If that newest revision is a tombstone, there is no state to keep, and the tombstone is
 * dropped too. The exception is a tombstone exactly at the target. It stays until the next compaction, here and on
 * disk, as in etcd since 3.5.16.
 *
 * For example, a key with three generations, and what is left of it after a compaction:
 *
 *     revision         2     5     9     12    15    18
 *     change           put   put   del   put   del   put
 *                      [--- gen 1 ---]   [ gen 2 ]   [ gen 3 ...
 *
 *     compacted to 4   put   put   del   put   del   put    2 stays, because it is the newest revision at or before 4
 *     compacted to 8   -     put   del   put   del   put    5 is the newest at or before 8, so 2 is dropped
 *     compacted to 9   -     -     del   put   del   put    the tombstone is exactly at the target, so it stays
 *     compacted to 10  -     -     -     put   del   put    the tombstone is dropped, and generation 1 is gone
 *     compacted to 17  -     -     -     -     -     put    generation 2 is gone too, with its tombstone
 *     compacted to 30  -     -     -     -     -     put    a live key always keeps its newest revision
 *
 * `compaction.test.ts` runs this example.
 *
 * The revisions that a key drops are cut off as one chain, and no read can see them any more. Freeing a long chain may
 * take several slices. `#garbage` is the part that is not freed yet.
 */
import type { Bytes } from '../../base/bytes.js';
import type { DroppedVisitor } from '../key-index.js';
import { KeyBuffer } from './key-buffer.js';
import { LeafEntry } from './leaf-entry.js';
import { noRecord, type OlderRevisions } from './older-revisions.js';
import type { PageTree } from './page-tree.js';

export class Compaction {
  readonly #tree: PageTree;
  readonly #history: OlderRevisions;
  readonly #entry = new LeafEntry();
  /** The key at which compaction resumes in the current leaf, and a spare buffer for the next such key. */
  #key = new KeyBuffer();
  #nextKey = new KeyBuffer();
  #garbage = noRecord;
  /** Number of keys and revisions that the current slice may still look at. */
  #budget = 0;

  constructor(tree: PageTree, history: OlderRevisions) {
    this.#tree = tree;
    this.#history = history;
  }

  /** The chain that is being freed, or `noRecord`. */
  get garbage(): number {
    return this.#garbage;
  }

  /** Resumes freeing a chain from a saved index. */
  restoreGarbage(garbage: number): void {
    this.#garbage = garbage;
  }

  /** Handles about `maxKeys` keys and dropped revisions. Returns the key to continue from. */
  slice(revision: number, from: Bytes, maxKeys: number, onDropped: DroppedVisitor): Bytes | undefined {
    this.#budget = maxKeys;
    this.#freeGarbage(onDropped);
    this.#key.copyFrom(from);
    while (this.#budget > 0) {
      const position = this.#compactLeaf(revision, onDropped);
      const { leaf } = this.#tree;
      const next = this.#nextKey;
      const hasNext = position < leaf.count || this.#tree.nextLeafKey(next);
      if (position < leaf.count) leaf.keyInto(position, next);
      this.#tree.rebalanceHere();
      if (hasNext) {
        this.#nextKey = this.#key;
        this.#key = next;
      } else if (this.#garbage === noRecord) return undefined;
    }
    return this.#key.copy();
  }

  /** Compacts the keys of the leaf from `#key` on. Returns the position to continue from. */
  #compactLeaf(revision: number, onDropped: DroppedVisitor): number {
    const { leaf } = this.#tree;
    this.#tree.locate(this.#key.view());
    let { position } = this.#tree;
    while (position < leaf.count && this.#budget > 0) {
      this.#budget--;
      this.#entry.open(leaf, leaf.entryAt(position));
      if (this.#compactEntry(revision, onDropped)) this.#tree.removeAt(position);
      else position++;
      this.#freeGarbage(onDropped);
    }
    return position;
  }

  /** Compacts one key, moving its dropped revisions to `#garbage`. Returns true if no revision is left. */
  #compactEntry(revision: number, onDropped: DroppedVisitor): boolean {
    const entry = this.#entry;
    const { main } = entry;
    if (main <= revision) {
      // The key has not changed since the target, so everything older than its current revision is dropped.
      this.#garbage = entry.history;
      entry.history = noRecord;
      if (!entry.isDead || main === revision) return false;
      onDropped(main, entry.sub, true);
      return true;
    }
    this.#compactHistory(revision);
    return false;
  }

  /** Compacts the older revisions of a key whose newest revision is after the target. */
  #compactHistory(revision: number): void {
    const history = this.#history;
    /**
     * `newer` is the last record that is after the target. `first` follows it: the newest record at or before the
     * target, or its milestone.
     */
    let newer = noRecord;
    let first = this.#entry.history;
    while (first !== noRecord) {
      const atMilestone = history.isMilestone(first);
      if (history.main(atMilestone ? history.older(first) : first) <= revision) break;
      newer = atMilestone ? history.seekAndUnlink(first, revision) : first;
      first = history.older(newer);
    }
    if (first === noRecord) return;
    const record = history.isMilestone(first) ? history.older(first) : first;
    const keepsRecord = !history.isTombstone(record) || history.main(record) === revision;
    if (newer === noRecord) this.#entry.history = keepsRecord ? record : noRecord;
    else history.setOlder(newer, keepsRecord ? record : noRecord);
    this.#garbage = first;
    if (!keepsRecord) return;
    this.#garbage = history.older(record);
    history.setOlder(record, noRecord);
    if (first !== record) history.free(first);
  }

  #freeGarbage(onDropped: DroppedVisitor): void {
    const history = this.#history;
    while (this.#garbage !== noRecord && this.#budget > 0) {
      const record = this.#garbage;
      this.#garbage = history.older(record);
      if (!history.isMilestone(record))
        onDropped(history.main(record), history.sub(record), history.isTombstone(record));
      history.free(record);
      this.#budget--;
    }
  }
}
