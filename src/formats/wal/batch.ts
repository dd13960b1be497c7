import type { Entry, HardState, Snapshot } from '../../wire/raftpb/types.js';

/** What one turn adds to the log, in one write: the snapshot record first, then the entries, then the hard state. */
export interface WalBatch {
  readonly entries: readonly Entry[];
  /** Undefined when it did not change. */
  readonly hardState: HardState | undefined;
  /**
   * A snapshot to record in the WAL. Its `.snap` file already exists. As in etcd, the record precedes the hard state,
   * because a WAL cannot be loaded if its commit index refers to a snapshot that it has not recorded.
   */
  readonly snapshot: Snapshot | undefined;
  /** False when only the commit index moved: the member can then go on before the batch is durable. */
  readonly mustSync: boolean;
  /** If true, write asynchronously, so that heartbeats and lease renewals are not blocked. Undefined if unchanged. */
  readonly hasPeers?: boolean | undefined;
}
