/**
 * Bounds the entries that wait in a follower's memory for its disk, or for a snapshot to be installed. The leader's
 * window does not, because a leader may have more memory, and it does not see the value store. Appends beyond the bound
 * are dropped, and raft sends them again. During an installation, the bound also keeps the log out of the disk space that
 * the installation needs.
 *
 * A leader beyond the bound ignores acknowledgements instead. Otherwise its followers would commit without it, and
 * forward more and more. Heartbeats make them acknowledge again.
 */
import type { DiskSpace } from '../../base/disk-space.js';
import { payloadSizeOf } from '../../raft/entry-size.js';
import type { RaftLog } from '../../raft/raft-log.js';
import type { Entry, Message } from '../../wire/raftpb/types.js';
import type { StateCommitter } from '../state/state-committer.js';

/** Between two ticks, it measures again whenever this share of the limit has arrived. */
const unmeasuredShare = 1 / 4;
/** A leader of the same size holds its clients back before its followers get this far. */
const valuesFactor = 2;
/** What an entry takes beside its data. That matters during an installation, when entries wait for minutes. */
const entryOverheadBytes = 512;

export class AppendBacklog {
  readonly #log: RaftLog;
  readonly #committer: StateCommitter;
  readonly #memoryBytesMax: number;
  readonly #space: DiskSpace | undefined;
  #unmeasuredBytes = 0;
  #isFull = false;
  #entryBytes = 0;
  #leaderCommit = 0;

  constructor(log: RaftLog, committer: StateCommitter, memoryBytesMax: number, space: DiskSpace | undefined) {
    this.#log = log;
    this.#committer = committer;
    this.#memoryBytesMax = memoryBytesMax;
    this.#space = space;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** About how many bytes of committed entries were dropped, judged by the size of those that wait. */
  get missedBytes(): number {
    return this.#isFull ? Math.max(0, this.#leaderCommit - this.#log.lastIndex()) * this.#entryBytes : 0;
  }

  admits({ entries, commit }: Message): boolean {
    this.#leaderCommit = commit;
    if (this.#unmeasuredBytes > this.#bytesMax * unmeasuredShare) this.measure();
    if (!this.#isFull) this.#unmeasuredBytes += this.#bytesOf(entries);
    return !this.#isFull;
  }

  get #isInstalling(): boolean {
    return this.#log.unstable.snapshot !== undefined;
  }

  get #bytesMax(): number {
    const space = this.#isInstalling ? this.#space : undefined;
    return Math.min(this.#memoryBytesMax, space?.logBytesDuringInstall ?? Number.POSITIVE_INFINITY);
  }

  #bytesOf(entries: readonly Entry[]): number {
    return payloadSizeOf(entries) + (this.#isInstalling ? entryOverheadBytes * entries.length : 0);
  }

  measure(): void {
    const { unstable, committed } = this.#log;
    const unwrittenBytes = this.#bytesOf(unstable.slice(unstable.offset, unstable.end));
    this.#unmeasuredBytes = 0;
    this.#entryBytes = unwrittenBytes / Math.max(1, unstable.length);
    this.#isFull =
      unwrittenBytes > this.#bytesMax ||
      // Uncommitted entries alone must not count: it may take a new leader's entry to commit them.
      (committed > this.#committer.durable &&
        this.#committer.lagsBy(valuesFactor * this.#memoryBytesMax - unwrittenBytes));
  }
}
