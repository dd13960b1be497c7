/**
 * Bounds the entries that wait in a follower's memory for its disk, or for a snapshot to be installed. The leader's
 * flow control is not enough: it may have more memory, and cannot see the follower's value store. Appends beyond the
 * bound are dropped, and raft sends them again. During an installation, the bound also keeps the log out of the disk
 * space that the installation needs.
 *
 * A leader whose own backlog is full ignores acknowledgements instead. Otherwise its followers would commit without it,
 * and forward more and more. Heartbeats make them acknowledge again.
 */
import type { DiskSpace } from '../../base/storage/disk-space.js';
import { payloadSizeOf } from '../../raft/entry-size.js';
import type { RaftLog } from '../../raft/raft-log.js';
import type { Entry, Message } from '../../wire/raftpb/types.js';
import type { StateCommitter } from '../state/state-committer.js';

/** Between two ticks, the backlog is measured again whenever this share of the limit has arrived. */
const remeasureFraction = 1 / 4;
/** The value store may lag by this multiple of the limit. A leader of the same size throttles its clients earlier. */
const storeLagFactor = 2;
/** The memory overhead of an entry. It matters during an installation, when entries wait for minutes. */
const entryOverheadBytes = 512;
/** The overhead of an entry in the WAL: the entry's record, and that of a hard state after it. */
const recordOverheadBytes = 64;

export class AppendBacklog {
  readonly #log: RaftLog;
  readonly #committer: StateCommitter;
  readonly #memoryBytesMax: number;
  readonly #space: DiskSpace | undefined;
  #unmeasuredBytes = 0;
  #isFull = false;
  /** The entries that were dropped since the backlog became full, each counted once. */
  readonly #dropped = { count: 0, bytes: 0, lastIndex: 0 };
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

  /** Estimates the size of the missing committed entries from the dropped ones, because most are never sent. */
  get missedBytes(): number {
    const { count, bytes } = this.#dropped;
    return count === 0 ? 0 : (Math.max(0, this.#leaderCommit - this.#log.lastIndex()) * bytes) / count;
  }

  admit({ entries, commit }: Message): boolean {
    this.#leaderCommit = commit;
    if (this.#unmeasuredBytes > Math.min(this.#memoryBytesMax, this.#diskBytesMax) * remeasureFraction) this.measure();
    if (this.#isFull) this.#countDropped(entries);
    else this.#unmeasuredBytes += this.#bytesOf(entries);
    return !this.#isFull;
  }

  #countDropped(entries: readonly Entry[]): void {
    const dropped = this.#dropped;
    const unseen = entries.filter(({ index }) => index > dropped.lastIndex);
    dropped.count += unseen.length;
    dropped.bytes += this.#bytesOf(unseen);
    dropped.lastIndex = unseen.at(-1)?.index ?? dropped.lastIndex;
  }

  get #isInstalling(): boolean {
    return this.#log.unstable.snapshot !== undefined;
  }

  get #diskBytesMax(): number {
    const space = this.#isInstalling ? this.#space : undefined;
    return space?.logBytesDuringInstall ?? Number.POSITIVE_INFINITY;
  }

  #bytesOf(entries: readonly Entry[]): number {
    return payloadSizeOf(entries) + (this.#isInstalling ? entryOverheadBytes * entries.length : 0);
  }

  measure(): void {
    const { unstable, committed } = this.#log;
    const entries = unstable.slice(unstable.offset, unstable.end);
    const unwrittenBytes = this.#bytesOf(entries);
    this.#unmeasuredBytes = 0;
    const exceedsMemory = unwrittenBytes > this.#memoryBytesMax;
    this.#isFull = exceedsMemory || this.#exceedsDisk(entries) || this.#isStoreTooFarBehind(committed, unwrittenBytes);
    if (!this.#isFull) Object.assign(this.#dropped, { count: 0, bytes: 0, lastIndex: 0 });
  }

  /**
   * A snapshot is accepted if it fits on the disk, and nothing can be freed until it is installed. If the entries that
   * arrive meanwhile took its space, the member would wait for space forever.
   */
  #exceedsDisk(entries: readonly Entry[]): boolean {
    return this.#isInstalling && payloadSizeOf(entries) + recordOverheadBytes * entries.length > this.#diskBytesMax;
  }

  /**
   * The lag counts only while the store has committed entries to catch up on. Uncommitted entries of an earlier term are
   * committed only together with one of the new leader's. If we dropped that entry, the lag might never clear.
   */
  #isStoreTooFarBehind(committed: number, unwrittenBytes: number): boolean {
    if (committed <= this.#committer.durable) return false;
    return this.#committer.lagsBy(storeLagFactor * this.#memoryBytesMax - unwrittenBytes);
  }
}
