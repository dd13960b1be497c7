/**
 * A member's log on disk: what it held at the start, what is added to it, and who is told that this is durable.
 *
 * Rule: the process ends if the disk fails (`startWal`), so only a missing folder is reported.
 */
import type { DiskCounters } from '../base/counters.js';
import { emptyLog, type RecoveredLog } from '../member/recovered-log.js';
import type { HardState } from '../wire/raftpb/types.js';
import type { WalBatch } from '../wire/wal/batch.js';
import { damageAdvice, type OpenWal, type WalRefusal } from '../wire/wal/open.js';
import { decodeMetadata, type WalMetadata } from '../wire/wal/records.js';
import type { WalWriter } from '../wire/wal/writer.js';
import { DamagedFile } from './damage.js';
import { LogTrimmer } from './space/log-trimmer.js';
import type { MemberSpace } from './space/member-space.js';
import { startWal, type WalOptions } from './wal.js';

export type MemberLogOptions = Omit<WalOptions, 'persisted' | 'observe' | 'mayBlock' | 'fatal'> & {
  /** Where each write that reached the disk is measured. */
  readonly counters: DiskCounters;
  readonly space?: MemberSpace;
};

/** Throws if the log does not say whose it is. */
export function identityOf({ tail }: OpenWal): WalMetadata {
  const identity = decodeMetadata(tail.metadata);
  if (identity === undefined) throw new DamagedFile(tail.directory, 'the log does not say whose it is');
  return identity;
}

export const recoveredOf = ({ snapshot, hardState, entries }: OpenWal): RecoveredLog => ({
  snapshot,
  hardState: hardState.term === 0 ? undefined : hardState,
  entries,
});

const damageOf = (directory: string, { text }: WalRefusal): DamagedFile =>
  new DamagedFile(directory, text.replace(`; ${damageAdvice}`, ''));

export class MemberLog {
  /** Batches that are not durable yet. */
  #waiting = 0;
  #hasPeers = false;
  readonly identity: WalMetadata;
  /** The index of the snapshot that the log starts from. */
  readonly startIndex: number;
  readonly append: (batch: WalBatch) => void;
  readonly release: (index: number) => void;
  readonly writer: WalWriter;
  readonly trimmer: LogTrimmer;
  readonly #stop: (stopped: () => void) => void;
  #persisted: (batches: number) => void = () => {};
  #recovered: RecoveredLog;

  /** Opens the log, or creates it. Throws if it cannot be read. */
  constructor({ counters, space, ...options }: MemberLogOptions) {
    const started = startWal({
      ...options,
      volume: space?.log,
      mayBlock: () => !this.#hasPeers,
      persisted: (batches) => {
        this.#waiting -= batches;
        counters.syncingSinceMs = this.#waiting === 0 ? undefined : performance.now();
        this.#persisted(batches);
      },
      observe(tookMs, bytes) {
        // One call writes and syncs, so both are measured by it.
        counters.walFsyncSeconds.observe(tookMs / 1000);
        counters.recentSyncs.observe(tookMs);
        counters.walWriteSeconds.observe(tookMs / 1000);
        counters.walWriteBytes += bytes;
        space?.logWritten(bytes);
      },
    });
    if (!started.ok) throw damageOf(options.directory, started.refusal);
    const { wal, writer, stop } = started;
    this.identity = identityOf(wal);
    this.startIndex = wal.snapshot.index;
    this.append = (batch) => {
      if (this.#waiting++ === 0) counters.syncingSinceMs = performance.now();
      this.#hasPeers = batch.hasPeers ?? this.#hasPeers;
      writer.append(batch);
    };
    this.writer = writer;
    this.trimmer = new LogTrimmer(writer, { ...options, keepsAll: options.walsMax === 0 });
    this.release = (index) => {
      writer.release(index);
      this.trimmer.released();
    };
    this.#stop = stop;
    this.#recovered = recoveredOf(wal);
  }

  /** Hands over what the log held at the start, once. It takes much memory, which is the caller's to free. */
  takeRecovered(): RecoveredLog {
    const recovered = this.#recovered;
    this.#recovered = emptyLog;
    return recovered;
  }

  onPersisted(listener: (batches: number) => void): void {
    this.#persisted = listener;
  }

  /**
   * Writes what is left, and a last commit index if there is one. The member has stopped, so it is told of nothing
   * more.
   */
  close(hardState: HardState | undefined): Promise<void> {
    this.#persisted = () => {};
    if (hardState !== undefined) this.append({ entries: [], hardState, snapshot: undefined, mustSync: false });
    return new Promise((resolve) => this.#stop(resolve));
  }
}
