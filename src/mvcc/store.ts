/**
 * The multi-version store: every change of a key has a revision, (main, sub), and stays until a compaction drops it.
 *
 *     main   2 3 4 ...   one for each transaction that changed something; 1 is the empty store
 *     sub    0 1 2 ...   the changes within a transaction, in order
 *
 * The index knows the revisions of each key, and the value store keeps their encoded `KeyValue`s. This class keeps the
 * two consistent. No method here waits. Long work (large ranges, compaction, hashing, loading) is done by objects that
 * are called step by step.
 *
 * Invariant: every revision in the index is in the value store, with the length that the index states.
 */

import type { Bytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { type Logger, silentLogger } from '../base/logger.js';
import { MvccCounters } from '../base/metrics/counters.js';
import { type Budget, cost } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import type { ErrorName } from '../wire/errors.js';
import type { ChangeListener, History, SizeListener } from './changes.js';
import { Compactor } from './compaction.js';
import { CompactionHashes } from './compaction-hashes.js';
import { type KeyIndex, KeyState, type KeyVisitor } from './key-index.js';
import type { LeaseAttachments } from './lease-attachments.js';
import { PageCounts } from './page-counts.js';
import { Pins } from './pins.js';
import type { ValueStore } from './value-store.js';
import { WriteTxn } from './write-txn.js';

export interface StoreDeps {
  readonly index: KeyIndex;
  readonly values: ValueStore;
  readonly leases: LeaseAttachments;
  /** Counts reads and changes. */
  readonly counters?: MvccCounters;
  readonly log?: Logger;
}

export interface StoreOptions {
  readonly compactionBatchLimit: number;
  readonly compactionSleepMs: number;
  /** Memory limit shared by all sorted and filtered ranges. Unlimited by default. */
  readonly sortedRangeBytesMax?: number;
}

export const storeDefaults: StoreOptions = { compactionBatchLimit: 1000, compactionSleepMs: 10 };

export type RevisionError = Extract<ErrorName, 'compacted' | 'futureRevision'>;

export class Store implements History {
  index: KeyIndex;
  readonly values: ValueStore;
  readonly leases: LeaseAttachments;
  /** Undefined while nothing observes the store. */
  listener: ChangeListener | undefined;
  /** Undefined unless a prefix has a quota. */
  sizes: SizeListener | undefined;

  /** The newest revision. */
  revision = 1;
  /**
   * True from a transaction's first change to its end, perhaps over several turns. The index then holds changes of the
   * next revision.
   */
  isChanging = false;
  /** Target of the last requested compaction, -1 if there was none. This revision can be read, older ones cannot. */
  compactedRevision = -1;

  /** Number of times the content was replaced. Background work without a pin restarts when this changes. */
  resets = 0;

  /** Cached key counts of paginated ranges. `reset` replaces the cache, so that old readers cannot add stale counts. */
  pageCounts = new PageCounts();

  readonly counters: MvccCounters;
  readonly log: Logger;
  readonly pins: Pins;
  readonly hashes = new CompactionHashes();
  readonly compactor: Compactor;
  readonly #txn: WriteTxn;
  readonly #state = new KeyState();
  readonly #sortedRangeBytesMax: number;

  constructor(deps: StoreDeps, options = storeDefaults) {
    this.index = deps.index;
    this.values = deps.values;
    this.leases = deps.leases;
    this.counters = deps.counters ?? new MvccCounters();
    this.log = deps.log ?? silentLogger;
    this.pins = new Pins(deps.values);
    this.compactor = new Compactor(this, options);
    this.#sortedRangeBytesMax = options.sortedRangeBytesMax ?? Number.POSITIVE_INFINITY;
    this.#txn = new WriteTxn(this);
  }

  /**
   * Clears the store because a snapshot has replaced the values. `loadStore` then fills it again. Pinned readers are
   * invalidated. `index` is a new, empty index.
   */
  reset(index: KeyIndex): void {
    this.resets++;
    this.index = index;
    check(!this.isChanging, 'no transaction is under way when the content is replaced');
    this.revision = 1;
    this.compactedRevision = -1;
    this.pins.invalidateAll();
    this.compactor.reset();
    this.hashes.clear();
    this.pageCounts = new PageCounts();
  }

  get keptRevision(): number {
    return this.compactor.keptRevision;
  }

  /** Begins a write transaction. Only one may be open at a time. Until it ends, readers see the previous revision. */
  begin(): WriteTxn {
    this.#txn.begin();
    return this.#txn;
  }

  /** Notifies the listener that the open write transaction, if any, is paused until a later turn. */
  suspend(): void {
    if (this.isChanging) this.listener?.suspended();
  }

  /** Returns the revision to pass to the index: 0 (the fast path) if the index has nothing newer than `revision`. */
  indexRevisionOf(revision: number): number {
    return revision < this.revision || (this.isChanging && revision === this.revision) ? revision : 0;
  }

  /**
   * Visits the keys of [key, end) that are alive at `revision`, until the budget is spent (at least one key). Charges
   * the budget for each key scanned; the visitor charges for its own work. Returns the key to continue from, or
   * undefined at the end of the range or when the visitor has stopped.
   */
  visitSome(
    key: Bytes,
    end: Bytes | undefined,
    revision: number,
    visit: KeyVisitor,
    budget: Budget,
  ): Bytes | undefined {
    let resumeKey: Bytes | undefined;
    let visited = 0;
    const bounded: KeyVisitor = (name, state) => {
      if (visited > 0 && budget.left <= 0) {
        resumeKey = name.slice();
        return false;
      }
      visited++;
      budget.left -= cost.key;
      return visit(name, state);
    };
    const next = this.index.scan(key, end, this.indexRevisionOf(revision), bounded, workSizes.scannedKeys);
    if (next !== undefined) budget.left -= (workSizes.scannedKeys - visited) * cost.key;
    return resumeKey ?? next;
  }

  /** Returns an error if a range that needs `bytes` of memory would exceed the limit. */
  checkMemory(bytes: number): ErrorName | undefined {
    if (bytes > this.#sortedRangeBytesMax) return 'sortExceedsMemory';
    // Allow small ranges, such as those of locks, 25% extra, so that large ranges cannot starve them.
    const limit = bytes < 65_536 ? 1.25 * this.#sortedRangeBytesMax : this.#sortedRangeBytesMax;
    return bytes > 0 && this.pins.heldBytes + bytes > limit ? 'tooManyRequests' : undefined;
  }

  /** Returns an error if `revision` is compacted or in the future. 0 and below mean the newest revision. */
  checkRevision(revision: number): RevisionError | undefined {
    if (revision > this.revision) return 'futureRevision';
    if (revision > 0 && revision < this.compactedRevision) return 'compacted';
    return undefined;
  }

  /** The stored `KeyValue` of a revision in the index. It must exist, see the invariant above. */
  getStored(main: number, sub: number): Bytes {
    const value = this.values.get(main, sub);
    check(value !== undefined, 'every revision in the index is in the value store');
    return value;
  }

  /** The encoded `KeyValue` of `key`, or undefined if it is not alive. Valid until the next call to the store. */
  get(key: Bytes): Bytes | undefined {
    const state = this.#state;
    const exists = this.isChanging ? this.index.findAt(key, this.revision, state) : this.index.find(key, state);
    return exists ? this.getStored(state.main, state.sub) : undefined;
  }

  changedAt(key: Bytes, until: number): number {
    return this.index.changedAt(key, until);
  }

  valueAt(key: Bytes, revision: number): Bytes | undefined {
    const state = this.#state;
    return this.index.findAt(key, revision, state) ? this.values.get(state.main, state.sub) : undefined;
  }
}
