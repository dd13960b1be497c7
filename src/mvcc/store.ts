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
  /** The memory for all sorted and filtered ranges. By default, there is no limit. */
  readonly selectionBytes?: number;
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

  /** Number of times the content was replaced. Sliced work that pins nothing starts again when this changes. */
  resets = 0;

  /** `reset` creates a new cache, so that a reader of the old content cannot add stale counts. */
  pageCounts = new PageCounts();

  readonly counters: MvccCounters;
  readonly log: Logger;
  readonly pins: Pins;
  readonly hashes = new CompactionHashes();
  readonly compactor: Compactor;
  readonly #txn: WriteTxn;
  readonly #state = new KeyState();
  readonly #selectionBytes: number;

  constructor(deps: StoreDeps, options = storeDefaults) {
    this.index = deps.index;
    this.values = deps.values;
    this.leases = deps.leases;
    this.counters = deps.counters ?? new MvccCounters();
    this.log = deps.log ?? silentLogger;
    this.pins = new Pins(deps.values);
    this.compactor = new Compactor(this, options);
    this.#selectionBytes = options.selectionBytes ?? Number.POSITIVE_INFINITY;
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

  /** Begins the only write transaction. While it continues over several turns, readers see the revision before it. */
  begin(): WriteTxn {
    this.#txn.begin();
    return this.#txn;
  }

  /** Called when the write transaction, if there is one, will continue in a later turn. */
  suspend(): void {
    if (this.isChanging) this.listener?.suspended();
  }

  /** The revision to pass to the index: 0 if `revision` is the newest there, because that lookup is faster. */
  indexRevisionOf(revision: number): number {
    return revision < this.revision || (this.isChanging && revision === this.revision) ? revision : 0;
  }

  /**
   * Visits the keys of [key, end) that are alive at `revision`, at least one and then until the budget is spent. This
   * method charges for looking at a key; the visitor charges for anything beyond that. Returns the key to continue
   * from, or undefined at the end of the range or when the visitor has stopped.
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

  /** The error if a range that needs this much memory cannot begin now. */
  checkMemory(bytes: number): ErrorName | undefined {
    if (bytes > this.#selectionBytes) return 'sortExceedsMemory';
    // Small ranges, such as those of locks, get through while large ones use up the memory.
    const limit = bytes < 65_536 ? 1.25 * this.#selectionBytes : this.#selectionBytes;
    return bytes > 0 && this.pins.heldBytes + bytes > limit ? 'tooManyRequests' : undefined;
  }

  /** The error if `revision` cannot be read now. 0 and below mean the newest revision. */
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
