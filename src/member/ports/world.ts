/**
 * The clocks, the randomness, the disk and the peers of a member. `host/` implements it with real sockets, files and clocks, and
 * `sim/` implements it from a seed.
 */

import type { MemberId } from '../../base/ids.js';
import type { BoltEntry } from '../../formats/bolt/bolt-file.js';
import type { WalBatch } from '../../formats/wal/batch.js';
import type { LogFiles } from '../../formats/wal/entry-reader.js';
import type { SavedIndex } from '../../mvcc/index/saved-index.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import type { Message, Snapshot } from '../../wire/raftpb/types.js';
import type { DatabaseDump } from './database-dump.js';
import type { Peers } from './peers.js';

export type { WalBatch };

/** A snapshot's newest row up to a given revision, and its compacted revision. */
export interface SnapshotSample {
  readonly newest: BoltEntry | undefined;
  readonly compactedRevision: number;
}

export interface World {
  /** A monotonic clock, in milliseconds. */
  nowMs(): number;
  /**
   * A clock that advances only while the member's thread is busy, in milliseconds. It affects only scheduling, never
   * how an entry is applied. Without it, scheduling is round-robin.
   */
  readonly busyMs?: () => number;
  /** Milliseconds since 1970. This clock may jump. */
  wallMs(): number;
  /** The present memory limit, if it can change while the member runs. */
  readonly memoryLimitBytes?: (() => number) | undefined;
  /** A random integer in [0, below). */
  random(below: number): number;
  /** Writes a batch to the log. `Server.persisted` is called later, once per batch and in order. */
  persist(batch: WalBatch): void;
  /**
   * Writes a snapshot file. `done` is called in a later turn, when the file is durable. Only then may the log record
   * the snapshot's position. If it cannot be written, `failed` is called instead; without that, the process ends.
   */
  saveSnapshot(snapshot: Snapshot, done: () => void, failed?: () => void): void;
  /** The entries up to `index` will not be read again, so older segments may be deleted. */
  release(index: number): void;
  /** Sends a message without waiting for it. It may be lost, duplicated or delayed. */
  send(to: MemberId, message: Message): void;
  /**
   * Sends a snapshot message with the database that belongs to it, reads `dump` as fast as the connection takes it, and
   * closes `dump`. `done` is called in a later turn, and says whether everything arrived.
   */
  sendSnapshot(to: MemberId, message: Message, dump: DatabaseDump, done: (arrived: boolean) => void): void;
  /** Makes the transfer to `to` fail as soon as possible. */
  cancelSnapshot?(to: MemberId): void;
  /**
   * Replaces all values and records with the database that was received with the snapshot at `index`. This happens
   * completely or not at all: after a crash, the next start finishes it. `done` is called in a later turn, when the new
   * values are durable. Until then, the member begins no commit and reads nothing from `values` except its sizes.
   */
  restore(index: number, done: () => void): void;
  /**
   * Reads the row of the received snapshot at `index` that a member at `revision` can compare with its own. Returns
   * undefined if the snapshot is unreadable.
   */
  sampleReceivedSnapshot?(index: number, revision: number): SnapshotSample | undefined;
  /** Whether the database of the snapshot at `index` is stored. */
  hasReceivedSnapshot?(index: number): boolean;
  /** The key index that came with the values of the last `restore`, if any did. */
  loadIndex?(): SavedIndex | undefined;
  /** Reads old entries from the WAL files. Undefined for an in-memory member. */
  readonly logFiles?: LogFiles | undefined;
  readonly peers: Peers;
  readonly values: ValueStore;
}
