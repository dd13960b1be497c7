import type { Entry, HardState, Snapshot } from '../raftpb/types.js';

/** What one turn adds to the log, in one write: the snapshot record first, then the entries, then the hard state. */
export interface WalBatch {
  readonly entries: readonly Entry[];
  /** Undefined when it did not change. */
  readonly hardState: HardState | undefined;
  /**
   * A snapshot whose position the log records. Its `.snap` file has been written before. As in etcd, the record comes
   * before the hard state: a log whose commit index reached the disk without the snapshot below it could not be loaded.
   */
  readonly snapshot: Snapshot | undefined;
  /** False when only the commit index moved: the member can then go on before the batch is durable. */
  readonly mustSync: boolean;
  /** Whether the thread must not block on the disk, because of heartbeats or renewals. Undefined if unchanged. */
  readonly hasPeers?: boolean;
}
