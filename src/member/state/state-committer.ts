/**
 * Decides when applied state is made durable outside the log, and how much of the log can be dropped after that.
 *
 *     log      ... [kept for slow followers] snapshot ........ durable ............ applied ... committed
 *                                            .snap file        values and records    in memory
 *
 * The value store is committed every 0.1 to 1 s, 4 MiB or 10,000 entries. Its records (applied index, term, membership) are
 * part of the same transaction. A snapshot is taken at an index that is already durable in the value store, never at a
 * later one. Only then may the log before it be dropped. Entries may be large, so `logBytesMax` of them trigger a snapshot
 * too. Between snapshots, committed entries may leave memory, and followers then get them from the log's files.
 */
import { check } from '../../base/check.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Histogram } from '../../base/metrics/histogram.js';
import type { MemoryStorage } from '../../raft/memory-storage.js';
import type { ConfState, Snapshot } from '../../wire/raftpb/types.js';
import type { MemberOptions } from '../config/options.js';
import type { AppliedPosition } from '../log/recovered-log.js';
import type { RetainedLog } from '../log/retained-log.js';
import type { World } from '../ports/world.js';

type CommitLimits = Pick<
  MemberOptions,
  'snapshotCount' | 'catchUpEntries' | 'logBytesMax' | 'commitIntervalMs' | 'commitEntries' | 'commitShareMax'
>;

/** The limit on entries kept in memory for a reachable follower that is catching up, as a multiple of `logBytesMax`. */
const catchUpFactor = { withFiles: 2, withoutFiles: 16 };
const laggingEntriesMax = 1_000_000;
/** The limit on entries retained on disk for followers. About what `--max-wals` keeps anyway. */
const onDiskBytesMax = 256 << 20;

/** If the log has files, entries that total this share of `logBytesMax` trigger a commit and then leave memory. */
const inMemoryShare = 1 / 4;

/** The longest commit interval. Under 1 s, because a due commit still waits for the next tick. */
const intervalMsMax = 900;

/** The state that is made durable. */
export interface CommittedState {
  readonly applied: number;
  readonly appliedTerm: number;
  readonly confState: ConfState;
  /** The index of the entry that has lowered the cluster's version, if one was applied since the start. */
  readonly versionLoweredAt?: number;
  /** Increases with everything that changes the values: applied entries and slices of a compaction. */
  readonly changes: number;
  /** True while an entry is partly applied. Nothing is committed then, so a crash never leaves half an entry. */
  readonly isPartlyApplied: boolean;
  /** Writes the applied index, the term and the membership to the value store's records. */
  record(): void;
  /** The membership image that a `.snap` file carries. */
  image(): Uint8Array;
}

/** The members that log entries are retained for. Read replicas get only what is kept on disk anyway. */
export type LogReaders = 'followers' | 'replicas';

export interface StateCommitterDeps {
  readonly world: World;
  readonly state: CommittedState;
  readonly storage: MemoryStorage;
  readonly retained: RetainedLog;
  readonly snapshotIndex: number;
  /** The log starts at entry 1, but a replay cannot rebuild the state. Forces a snapshot, so no repair tries. */
  readonly isLogIncomplete?: boolean;
  readonly persistSnapshot: (snapshot: Snapshot, durable: () => void) => void;
  readonly commitSeconds: Histogram;
  readonly marshalSeconds: Histogram;
  readonly log: Logger;
  readonly memberId: MemberId;
  /**
   * Returns the last index that all known and reachable followers have. They will need the entries after it.
   * `Infinity` if there are no such followers.
   */
  readonly neededAfter: (readers: LogReaders) => number;
  /** Returns the applied index that raft knows. It may lag, and raft still reads the entries after it. */
  readonly raftApplied: () => number;
}

export class StateCommitter {
  readonly #limits: CommitLimits;
  readonly #deps: StateCommitterDeps;
  readonly #world: World;
  readonly #state: CommittedState;
  readonly #storage: MemoryStorage;
  readonly #retained: RetainedLog;
  /** When the commit in progress began, or `Infinity`. */
  committingSinceMs = Number.POSITIVE_INFINITY;
  /** The in-memory log size that triggers an early snapshot. Raised if the last one left many entries in memory. */
  #bytesMax: number;
  /** Bytes of entries that have left memory since the last snapshot. They count towards the next one. */
  #evictedBytes = 0;
  /** Bytes of entries that were applied since the last commit began. */
  #unrecordedBytes = 0;
  /**
   * True from the commit that a snapshot is based on until the log has durably recorded the snapshot's position. Only
   * one snapshot is taken at a time. Two could be recorded in the wrong order, and the log would then be read from the
   * older one, although the entries after it are gone.
   */
  #isSnapshotting = false;
  /** True while a `.snap` file is being written. */
  #isSaving = false;
  /** Callbacks of `finish` and `pause`, which wait for the work in progress. */
  #afterWork: (() => void)[] = [];
  /** True while a leader's snapshot replaces the state. Nothing is committed, and earlier work has no effect. */
  #paused = false;
  /** True if the last attempt to commit found an entry partly applied. */
  #waitsForEntry = false;
  #commitAtMs = 0;
  #recordedIndex: number;
  #recordedChanges: number;
  #durableIndex: number;
  /** The position of the last commit of the current state. */
  #committedPosition: AppliedPosition | undefined;
  #snapshotIndex: number;
  #isLogIncomplete: boolean;

  constructor(limits: CommitLimits, deps: StateCommitterDeps) {
    this.#limits = limits;
    this.#bytesMax = limits.logBytesMax;
    this.#deps = deps;
    this.#world = deps.world;
    this.#state = deps.state;
    this.#storage = deps.storage;
    this.#retained = deps.retained;
    this.#snapshotIndex = deps.snapshotIndex;
    this.#isLogIncomplete = deps.isLogIncomplete === true;
    this.#recordedIndex = this.#durableIndex = deps.state.applied;
    this.#recordedChanges = deps.state.changes;
  }

  /** Entries up to this index are durable in the value store. */
  get durable(): number {
    return this.#durableIndex;
  }

  /** A snapshot covers the log up to this index, so older segments may be deleted. */
  get snapshotIndex(): number {
    return this.#snapshotIndex;
  }

  /** Whether the entries that the value store has not made durable yet hold more than `bytes`. */
  lagsBy(bytes: number): boolean {
    return this.#storage.dataBytes > bytes && this.#storage.indexBefore(bytes) > this.#durableIndex;
  }

  /** Called after entries were applied. A large number of them is committed without waiting for the interval. */
  onApplied(): void {
    this.#unrecordedBytes += this.#storage.pack(this.#state.applied);
    if (this.#isDue) this.commit();
  }

  /**
   * Whether a commit is due. It stays true while another commit runs. The next tick then starts one, because throttled
   * writers produce no new entries to trigger it.
   */
  get #isDue(): boolean {
    const { commitEntries, logBytesMax } = this.#limits;
    return (
      this.#state.applied - this.#recordedIndex >= commitEntries ||
      (this.#retained.hasFiles && this.#unrecordedBytes > inMemoryShare * logBytesMax) ||
      this.#exceedsMemory
    );
  }

  get #committing(): boolean {
    return this.committingSinceMs < Number.POSITIVE_INFINITY;
  }

  get #exceedsMemory(): boolean {
    return this.#storage.dataBytes + this.#evictedBytes > this.#bytesMax;
  }

  /** True if entries after the snapshot are unreadable on disk, so that followers need a newer snapshot. */
  get #isSnapshotStale(): boolean {
    return this.#retained.firstIndex() - 1 > this.#snapshotIndex;
  }

  tick(nowMs: number): void {
    // A snapshot that came due while another was being taken must not wait for the next write.
    const isOverdue = this.#isSnapshotStale || this.#durableIndex - this.#snapshotIndex >= this.#limits.snapshotCount;
    const snapshotPosition = this.#paused ? undefined : this.#committedPosition;
    if (isOverdue && snapshotPosition !== undefined) this.#snapshot(snapshotPosition);
    const shouldCommit = nowMs >= this.#commitAtMs || this.#isDue || this.#world.values.space?.wantsSnapshot === true;
    if (!shouldCommit) return;
    this.#commitAtMs = nowMs + this.#limits.commitIntervalMs;
    this.commit();
  }

  /** Retries a deferred commit after a multi-slice entry, because under such load every tick may land mid-entry. */
  onLongEntryApplied(): void {
    if (this.#waitsForEntry) this.commit();
  }

  /** A record has changed although no entry was applied, so the next commit must not be skipped. */
  recordChanged(): void {
    this.#recordedChanges = -1;
  }

  /** Starts to commit the applied state, unless a commit is in progress or nothing has changed. */
  commit(done: () => void = () => {}): void {
    this.#waitsForEntry = this.#state.isPartlyApplied;
    const isBlocked = this.#committing || this.#paused || this.#waitsForEntry;
    if (isBlocked) return;
    if (this.#state.changes === this.#recordedChanges) return done();
    const startedMs = this.#world.nowMs();
    this.committingSinceMs = startedMs;
    const position = {
      index: this.#state.applied,
      term: this.#state.appliedTerm,
      confState: this.#state.confState,
    };
    this.#recordedIndex = position.index;
    this.#unrecordedBytes = 0;
    this.#recordedChanges = this.#state.changes;
    this.#state.record();
    this.#world.values.commit(() => {
      const tookMs = this.#world.nowMs() - startedMs;
      this.#deps.commitSeconds.observe(tookMs / 1000);
      this.#commitAtMs = Math.max(
        this.#commitAtMs,
        startedMs + Math.min(intervalMsMax, tookMs / this.#limits.commitShareMax),
      );
      this.committingSinceMs = Number.POSITIVE_INFINITY;
      this.#durableIndex = position.index;
      this.#committedPosition = position;
      if (!this.#paused) {
        this.#snapshot(position);
        this.#freeMemory(position.index);
      }
      done();
      this.#workEnded();
    });
  }

  /**
   * Writes the position of the state to the records. Any other component must call this before it makes the value store
   * commit. Otherwise the stored applied index would lag behind the values, and a restart after a crash would apply
   * some of them again.
   */
  record(): void {
    this.#state.record();
  }

  /**
   * Commits everything that is applied. Calls `done` when it is durable and no snapshot file is being written. A state
   * that is being replaced is not committed.
   */
  finish(done: () => void): void {
    if (this.#committing || this.#isSaving) this.#afterWork.push(() => this.finish(done));
    else if (this.#paused || this.#state.changes === this.#recordedChanges) done();
    // The commit may begin a snapshot file.
    else this.commit(() => this.finish(done));
  }

  /** Stops committing, because the state will be replaced. Calls `onIdle` once no commit is in progress. */
  pause(onIdle: () => void): void {
    this.#paused = true;
    if (this.#committing) this.#afterWork.push(onIdle);
    else onIdle();
  }

  /** Continues after the state was replaced with the snapshot at `index`, which is durable and recorded in the log. */
  resume(index: number): void {
    this.#paused = false;
    this.#recordedIndex = this.#durableIndex = index;
    this.#recordedChanges = -1;
    this.#committedPosition = undefined;
    const previousIndex = this.#snapshotIndex;
    this.#snapshotIndex = index;
    this.#release(previousIndex);
  }

  #release(index: number): void {
    check(index <= this.#durableIndex, 'the log is released only up to what the value store has made durable');
    this.#world.release(index);
  }

  #workEnded(): void {
    const waiting = this.#afterWork;
    this.#afterWork = [];
    for (const next of waiting) next();
  }

  #snapshot(position: AppliedPosition): void {
    const { snapshotCount } = this.#limits;
    if (this.#isSnapshotting || position.index === this.#snapshotIndex) return;
    // An older etcd applies the log again from the last snapshot, and panics at an entry that sets a later version.
    const { versionLoweredAt = 0 } = this.#state;
    const isDowngraded = this.#snapshotIndex < versionLoweredAt && versionLoweredAt <= position.index;
    const isForced =
      this.#exceedsMemory ||
      this.#isSnapshotStale ||
      isDowngraded ||
      this.#isLogIncomplete ||
      this.#world.values.space?.wantsSnapshot === true;
    if (position.index - this.#snapshotIndex < snapshotCount && !isForced) return;
    const previousIndex = this.#snapshotIndex;
    this.#deps.log.info('triggering snapshot', {
      'local-member-id': idToHex(this.#deps.memberId),
      'local-member-applied-index': position.index,
      'local-member-snapshot-index': previousIndex,
      'local-member-snapshot-count': snapshotCount,
      // True after a downgrade, or if the log took too much memory or disk before the count was reached.
      'snapshot-forced': position.index - previousIndex < snapshotCount,
    });
    this.#snapshotIndex = position.index;
    this.#isSnapshotting = true;
    this.#isLogIncomplete = false;
    const startedMs = this.#world.nowMs();
    const snapshot: Snapshot = { data: this.#state.image(), metadata: position };
    this.#deps.marshalSeconds.observe((this.#world.nowMs() - startedMs) / 1000);
    const storage = this.#storage;
    storage.createSnapshot(position.index, position.confState, snapshot.data);
    this.#isSaving = true;
    const saved = () => {
      this.#isSaving = false;
      this.#deps.persistSnapshot(snapshot, () => {
        this.#isSnapshotting = false;
        // Release the log only up to the previous snapshot, so that startup can fall back to it.
        const first = this.#retained.firstIndex();
        this.#release(first < storage.firstIndex() ? Math.min(previousIndex, first - 1) : previousIndex);
      });
      this.#workEnded();
    };
    // Without the file, the log on disk is not released. The next snapshot makes up for that.
    const failed = () => {
      this.#isSaving = false;
      this.#isSnapshotting = false;
      this.#workEnded();
    };
    this.#world.saveSnapshot(snapshot, saved, failed);
    this.#compactLog(position);
  }

  /** Evicts the entries up to `index` from memory (they stay on disk), unless a follower is about to need them. */
  #freeMemory(index: number): void {
    const storage = this.#storage;
    const { dataBytes } = storage;
    // Keep the newest entries for history checks. Evict only once raft has a snapshot to send if a file read fails.
    const newestBytes = (inMemoryShare * this.#limits.logBytesMax) / 2;
    const canEvict = this.#retained.hasFiles && this.#snapshotIndex > 0;
    if (canEvict && dataBytes > 2 * newestBytes)
      this.#retained.moveToDisk(
        Math.min(
          index,
          this.#deps.raftApplied(),
          this.#deps.neededAfter('followers'),
          storage.indexBefore(newestBytes),
        ),
      );
    this.#evictedBytes += dataBytes - storage.dataBytes;
  }

  /** Drops the entries that no follower is expected to need, or that exceed the limits. */
  #compactLog({ index, confState }: AppliedPosition): void {
    const { catchUpEntries, logBytesMax } = this.#limits;
    const storage = this.#storage;
    const needed = Math.min(index, this.#deps.neededAfter('followers'));
    const dropUpTo = hasFollowers(confState) ? Math.min(needed, index - catchUpEntries) : index;
    // More is kept for a known follower that is catching up than for an unknown one, because a snapshot costs more than
    // memory.
    const hasLagging = needed < index;
    const { values } = this.#world;
    const factor = this.#retained.hasFiles ? catchUpFactor.withFiles : catchUpFactor.withoutFiles;
    const bytesMax = logBytesMax * (hasLagging ? factor : 1 / 2);
    const tooOld = hasLagging ? index - laggingEntriesMax : 0;
    const keepFrom = Math.min(
      index,
      this.#deps.raftApplied(),
      Math.max(dropUpTo, tooOld, storage.indexBefore(bytesMax)),
    );
    this.#retained.moveToDisk(keepFrom);
    // A follower that falls behind by more than the database size during a snapshot transfer can never catch up.
    const diskBytesMax = Math.max(onDiskBytesMax, hasLagging ? 2 * values.sizeBytes() : 0);
    // Some voter nearly always lags by a few entries, which must not extend what is kept for replicas.
    const forReplicas = Math.max(this.#deps.neededAfter('replicas'), this.#retained.compactIndexFor(onDiskBytesMax));
    this.#retained.compact(
      values.space?.wantsSnapshot === true ? index : Math.min(dropUpTo, forReplicas),
      diskBytesMax,
    );
    this.#evictedBytes = 0;
    this.#bytesMax = Math.max(logBytesMax, storage.dataBytes + logBytesMax / 2);
  }
}

function hasFollowers({ voters, votersOutgoing, learners, learnersNext }: ConfState): boolean {
  return voters.length + votersOutgoing.length + learners.length + learnersNext.length > 1;
}
