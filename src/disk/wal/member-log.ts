/**
 * A member's log on disk: recovers it at startup, appends to it, and reports when batches are durable.
 *
 * Rule: a disk failure exits the process (see `startWal`). The only error reported to the caller is a missing folder.
 */
import { join } from 'node:path';
import { errorText } from '../../base/error-text.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import type { WalBatch } from '../../formats/wal/batch.js';
import type { LogFiles } from '../../formats/wal/entry-reader.js';
import { damageAdvice, type OpenedWal, type WalOpenError } from '../../formats/wal/open.js';
import { decodeMetadata, type WalMetadata } from '../../formats/wal/records.js';
import type { WalWriter } from '../../formats/wal/writer.js';
import { emptyLog, type RecoveredLog } from '../../member/log/recovered-log.js';
import type { HardState } from '../../wire/raftpb/types.js';
import { checksum } from '../checksum.js';
import { DamagedFile } from '../damage.js';
import type { Io } from '../io.js';
import { nodeIo } from '../node-io.js';
import { LogTrimmer } from '../space/log-trimmer.js';
import type { MemberSpace } from '../space/member-space.js';
import { purge, startWal, type WalOptions } from './wal.js';

export type MemberLogOptions = Omit<WalOptions, 'persisted' | 'observe' | 'mayBlock' | 'fatal'> & {
  /** Receives the duration of each log write. */
  readonly counters: DiskCounters;
  readonly space?: MemberSpace;
};

/** Returns the member and cluster IDs in the log. Throws if they are missing. */
export function identityOf({ tail }: OpenedWal): WalMetadata {
  const identity = decodeMetadata(tail.metadata);
  if (identity === undefined) throw new DamagedFile(tail.directory, 'the log has no member ID');
  return identity;
}

export const recoveredOf = ({
  snapshot,
  hardState,
  entries,
  omittedTo = 0,
  ambiguousTo = 0,
  lastDroppedRequest,
}: OpenedWal): RecoveredLog => ({
  snapshot,
  hardState: hardState.term === 0 ? undefined : hardState,
  entries,
  omittedTo,
  ambiguousTo,
  ...(lastDroppedRequest && { lastDroppedRequest }),
});

const damageOf = (directory: string, { text }: WalOpenError): DamagedFile =>
  new DamagedFile(directory, text.replace(`; ${damageAdvice}`, ''));

export class MemberLog {
  /** Batches that are not durable yet. */
  #pendingBatches = 0;
  #hasPeers = false;
  readonly identity: WalMetadata;
  /** The index of the snapshot that the log starts from. */
  readonly startIndex: number;
  readonly append: (batch: WalBatch) => void;
  readonly release: (index: number) => void;
  readonly writer: WalWriter;
  readonly trimmer: LogTrimmer;
  readonly #io: Io;
  readonly #directory: string;
  readonly #stop: (stopped: () => void) => void;
  #onPersisted: (batches: number) => void = () => {};
  #recovered: RecoveredLog;

  /** Opens the log, or creates it. Throws if it cannot be read. */
  constructor({ counters, space, ...options }: MemberLogOptions) {
    const { io = nodeIo } = options;
    this.#io = io;
    const started = startWal({
      ...options,
      volume: space?.log,
      mayBlock: () => !this.#hasPeers,
      persisted: (batches) => {
        this.#pendingBatches -= batches;
        counters.syncingSinceMs = this.#pendingBatches === 0 ? undefined : io.nowMs();
        this.#onPersisted(batches);
      },
      observe(tookMs, bytes) {
        // A single call both writes and syncs, so record its duration in both metrics.
        counters.walFsyncSeconds.observe(tookMs / 1000);
        counters.recentSyncs.observe(tookMs);
        counters.walWriteSeconds.observe(tookMs / 1000);
        counters.walWriteBytes += bytes;
        space?.onLogWritten(bytes);
      },
    });
    if (!started.ok) throw damageOf(options.directory, started.refusal);
    const { wal, writer, stop } = started;
    this.identity = identityOf(wal);
    this.startIndex = wal.snapshot.index;
    this.append = (batch) => {
      if (this.#pendingBatches++ === 0) counters.syncingSinceMs = io.nowMs();
      this.#hasPeers = batch.hasPeers ?? this.#hasPeers;
      writer.append(batch);
    };
    this.writer = writer;
    this.trimmer = new LogTrimmer(writer, { ...options, keepsAll: options.walsMax === 0 });
    this.release = (index) => {
      // Free the recovered entries. Raft has its own copy, but the host still references this array.
      wal.entries.length = 0;
      writer.release(index);
      this.trimmer.onReleased();
      // Purge now unless the uploader needs the segments, because a bulk load writes gigabytes between periodic purges.
      if (this.trimmer.hold === undefined) purge(writer, options);
    };
    this.#directory = options.directory;
    this.#stop = stop;
    this.#recovered = recoveredOf(wal);
  }

  /** Returns the recovered log, once. It can be large, so the caller takes ownership and frees it. */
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
        void readPart(this.#io, join(this.#directory, name), offset, length)
          .catch(errorText)
          .then(done)
          .then(delivered),
    };
  }

  onPersisted(listener: (batches: number) => void): void {
    this.#onPersisted = listener;
  }

  /** Flushes the log with the final commit index, if any, and closes it. The stopped member gets no more callbacks. */
  close(hardState: HardState | undefined): Promise<void> {
    this.#onPersisted = () => {};
    if (hardState !== undefined) this.append({ entries: [], hardState, snapshot: undefined, mustSync: false });
    return new Promise((resolve) => this.#stop(resolve));
  }
}

const uncheckedBytesMax = 2 << 20;

async function readPart(io: Io, path: string, offset: number, length: number): Promise<Uint8Array> {
  const file = await io.open(path, 'read');
  try {
    // Cap the length, so that a corrupt one cannot cause a huge allocation.
    const remainingBytes = length <= uncheckedBytesMax ? length : Math.max(0, file.sizeNow() - offset);
    const bytes = new Uint8Array(Math.min(length, remainingBytes));
    return bytes.subarray(0, await file.read(bytes, offset));
  } finally {
    // Do not wait for the close: nothing was written, and it would delay the follower by a turn.
    file.close().catch(() => {});
  }
}
