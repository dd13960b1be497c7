/** The storage of a member's log and values: on disk, or in memory for tests and temporary members. */

import type { Bytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import type { ClusterId, MemberId } from '../base/ids.js';
import type { LogFiles } from '../formats/wal/entry-reader.js';
import { emptyLog, type RecoveredLog } from '../member/log/recovered-log.js';
import type { SnapshotSample, WalBatch } from '../member/ports/world.js';
import type { SavedIndex } from '../mvcc/index/saved-index.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import type { Store } from '../mvcc/store.js';
import type { ValueStore } from '../mvcc/value-store.js';
import type { HardState, Snapshot } from '../wire/raftpb/types.js';
import type { ScrubSettings } from './scrub/member-scrub.js';
import type { ExportedFiles } from './snapshot/exported-files.js';
import type { FileReceiver } from './snapshot/incoming-files.js';
import type { LogHold } from './space/log-trimmer.js';
import type { SnapshotSpace } from './space/snapshot-space.js';
import type { DamageHandler } from './storage-failures.js';

export interface Identity {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
}

/** Stores a database that is received with a snapshot, piece by piece. Errors are one-line messages. */
export interface DatabaseReceiver {
  /** Calls `done` when ready for the next piece. On error, everything received is discarded. */
  write(piece: Bytes, done: (error: string | undefined) => void): void;
  /** Finalizes the database. Calls `done` when it is durable under its final name, `<index>.snap.db`. */
  finish(done: (error: string | undefined) => void): void;
  /** Discards an incomplete database. Must not be called while a callback is pending. */
  abort(): void;
}

export interface Storage {
  /** The member that the log belongs to. */
  readonly identity: Identity;
  readonly values: ValueStore;
  /** The number of open data files, which grows with the database. */
  readonly openFiles: number;
  /**
   * Returns the content of the log at start. It can be called only once: the member then owns the entries and decides
   * when their memory is freed.
   */
  takeRecovered(): RecoveredLog;
  /** Loads the key index that was last saved, if it still matches the values. */
  loadIndex(): SavedIndex | undefined;
  /** Saves the key index for the next start. The values must be committed, and the store must no longer change. */
  saveIndex(store: Store): Promise<void>;
  /** Saves the index in the background, whenever `usableStore` returns a store and that would speed up startup. */
  keepSavingIndex?(usableStore: () => Store | undefined): void;
  /** Appends a batch to the log. The `onPersisted` callback is called in order as batches become durable. */
  readonly append: (batch: WalBatch) => void;
  onPersisted(listener: (batches: number) => void): void;
  /** See `World.logFiles`. `delivered` is called after each read. */
  logFiles?(delivered: () => void): LogFiles;
  /** Writes a `.snap` file. See `World.saveSnapshot`. */
  saveSnapshot(snapshot: Snapshot, done: () => void, failed?: () => void): void;
  /** Receives the database of the snapshot at `index`, which `restore` uses later. */
  receiveDatabase(index: number, transfer?: string): DatabaseReceiver;
  receiveFiles?(): FileReceiver;
  /** Exports the current value files, if they are large enough to send as files. Damage is reported to `failed`. */
  exportFiles?(failed: (cause: unknown) => void): ExportedFiles | undefined;
  /** Records that the cluster was founded without a quota, if `shouldRecord`. Returns whether the record exists. */
  markNoQuota?(shouldRecord: boolean): boolean;
  /** Removes the quota that the storage was opened with. */
  liftQuota?(): void;
  /** See `World.sampleReceivedSnapshot`. */
  sampleReceivedSnapshot?(index: number, revision: number): SnapshotSample | undefined;
  hasReceivedSnapshot?(index: number): boolean;
  readonly snapshotSpace?: SnapshotSpace;
  /** Replaces all values by the database received for the snapshot at `index`. See `World.restore`. */
  restore(index: number, done: () => void): void;
  /** Allows the log segments that end at or before `index` to be deleted. */
  release(index: number): void;
  /** Rewrites the value files without dropped data, while reads continue. `error` is a one-line message. */
  defragment(done: (error: string | undefined) => void): void;
  /** Lets `hold` briefly delay the early removal of segments, which happens on low space or damage. */
  holdLog?(hold: LogHold): void;
  /** Sets the handler for damage that a write finds. Without a handler, such damage ends the process. */
  onDamage?(handler: DamageHandler): void;
  /** Checks the files in the background, until `close`. */
  scrub?(settings: ScrubSettings): void;
  /** Closes the storage. `hardState` carries the latest commit index, if that has not been written yet. */
  close(hardState: HardState | undefined): Promise<void>;
}

/** Values in memory. A commit is complete at the end of the turn. */
class AutoCommitValues extends MemoryValues {
  override commit(done: () => void): void {
    super.commit(done);
    setImmediate(() => this.finishCommits());
  }
}

/** Returns a receiver that always fails. An in-memory member can only catch up from the log. */
function memoryReceiver(): DatabaseReceiver {
  const error = 'an in-memory member cannot receive a snapshot';
  return {
    write: (_piece, done) => setImmediate(done, error),
    finish: (done) => setImmediate(done, error),
    abort() {},
  };
}

/** Storage in memory. Batches count as durable at the end of the turn, and everything is lost with the process. */
export function memoryStorage(identity: Identity): Storage {
  let persisted: (batches: number) => void = () => {};
  let pending = 0;
  const report = () => {
    const batches = pending;
    pending = 0;
    persisted(batches);
  };
  return {
    identity,
    values: new AutoCommitValues(),
    openFiles: 0,
    takeRecovered: () => emptyLog,
    loadIndex: () => undefined,
    saveIndex: async () => {},
    append() {
      if (pending++ === 0) setImmediate(report);
    },
    onPersisted(listener) {
      persisted = listener;
    },
    saveSnapshot: (_snapshot, done) => setImmediate(done),
    receiveDatabase: memoryReceiver,
    restore: () => check(false, 'an in-memory member has no received database to restore'),
    release() {},
    defragment: (done) => setImmediate(done, undefined),
    close: async () => {},
  };
}
