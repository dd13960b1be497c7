/**
 * A member's log on disk: what it held at the start, what is added to it, and who is told that this is durable.
 *
 * Rule: the process ends if the disk fails (`startWal`), so only a missing folder is reported.
 */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { DiskCounters } from '../base/counters.js';
import { faultText } from '../base/fault.js';
import { emptyLog, type RecoveredLog } from '../member/recovered-log.js';
import type { HardState } from '../wire/raftpb/types.js';
import type { WalBatch } from '../wire/wal/batch.js';
import type { LogFiles } from '../wire/wal/entry-reader.js';
import { damageAdvice, type OpenWal, type WalRefusal } from '../wire/wal/open.js';
import { decodeMetadata, type WalMetadata } from '../wire/wal/records.js';
import type { WalWriter } from '../wire/wal/writer.js';
import { checksum } from './checksum.js';
import { DamagedFile } from './damage.js';
import { LogTrimmer } from './space/log-trimmer.js';
import type { MemberSpace } from './space/member-space.js';
import { purge, startWal, type WalOptions } from './wal.js';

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

export const recoveredOf = ({ snapshot, hardState, entries, omittedTo = 0 }: OpenWal): RecoveredLog => ({
  snapshot,
  hardState: hardState.term === 0 ? undefined : hardState,
  entries,
  omittedTo,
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
  readonly #directory: string;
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
      // Raft has copied them long ago, but the host still refers to what it started from.
      wal.entries.length = 0;
      writer.release(index);
      this.trimmer.released();
      // A bulk load writes gigabytes between two periodic purges. Only a backup has a use for them.
      if (this.trimmer.hold === undefined) purge(writer, options);
    };
    this.#directory = options.directory;
    this.#stop = stop;
    this.#recovered = recoveredOf(wal);
  }

  /** Hands over what the log held at the start, once. It takes much memory, which is the caller's to free. */
  takeRecovered(): RecoveredLog {
    const recovered = this.#recovered;
    this.#recovered = emptyLog;
    return recovered;
  }

  files(delivered: () => void): LogFiles {
    return {
      checksum,
      segments: () => this.writer.segments,
      read: ({ name }, offset, length, done) =>
        void readPart(join(this.#directory, name), offset, length).catch(faultText).then(done).then(delivered),
    };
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

const uncheckedBytesMax = 2 << 20;

async function readPart(path: string, offset: number, length: number): Promise<Uint8Array> {
  const file = await open(path, 'r');
  try {
    // A damaged length must not decide how much is allocated.
    const leftBytes = length <= uncheckedBytesMax ? length : Math.max(0, (await file.stat()).size - offset);
    const bytes = new Uint8Array(Math.min(length, leftBytes));
    return bytes.subarray(0, (await file.read(bytes, 0, bytes.length, offset)).bytesRead);
  } finally {
    // Nothing was written, and waiting would cost the follower another turn.
    file.close().catch(() => {});
  }
}
