/**
 * Creates or opens the WAL, writes to it, purges old segments, and exits the process if the disk fails.
 *
 * A failed write or sync is never retried, except a write on a full disk (`space/reserved-disk.ts`). After a failure the kernel may mark pages as clean that never reached the
 * disk, so a second sync that succeeds proves nothing.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import type { DiskFailure } from '../../formats/wal/disk.js';
import { segmentBytes as fullSegmentBytes } from '../../formats/wal/format.js';
import { createWal, type OpenedWal, openWalAt, type WalOpenError, walExists } from '../../formats/wal/open.js';
import type { PayloadLimits, StartPosition } from '../../formats/wal/replay.js';
import { WalWriter } from '../../formats/wal/writer.js';
import { checksum } from '../checksum.js';
import { every, type Io } from '../io.js';
import { nodeIo } from '../node-io.js';
import { NodeDisk } from '../os/node-disk.js';
import { logReserveName } from '../space/member-space.js';
import { ReservedDisk } from '../space/reserved-disk.js';
import type { Volume } from '../space/volume.js';

/** Exit code of a process whose disk failed: `EX_IOERR` of sysexits. */
export const diskFailedExitCode = 74;
/** Interval at which released segments are removed. */
const purgeEveryMs = 30_000;
const slowSyncMs = 1000;

export type LogEvents = Pick<Logger, 'warn' | 'info'>;

export interface WalOptions {
  /** Default: the operating system. */
  readonly io?: Io;
  readonly directory: string;
  /** The member's `metadataBytes`, needed only when a log has to be created. */
  readonly metadata: () => Bytes;
  readonly log: LogEvents;
  /** The newest snapshot that has a file. If the log records it, segments before it need not be read. */
  readonly from?: StartPosition | undefined;
  /** See `OpenOptions`. */
  readonly applied?: number;
  readonly payloads?: PayloadLimits;
  /** Called in order, with the number of additional batches that are durable. */
  readonly persisted: (batches: number) => void;
  readonly unsafeNoFsync: boolean;
  /** Number of segments to keep; 0 keeps all. */
  readonly walsMax: number;
  /** Called with the duration of each write that reached the disk: `etcd_disk_wal_fsync_duration_seconds`. */
  readonly observe?: (tookMs: number, bytes: number) => void;
  /** See `DiskOptions`. */
  readonly mayBlock?: () => boolean;
  /** The volume with the disk reserve. Without one, a full disk is fatal. */
  readonly volume?: Volume | undefined;
  /**
   * Called if the log's folder, or a file in it, is missing. Nothing more is written. Without this callback, that is
   * fatal.
   */
  readonly missing?: (failure: DiskFailure) => void;
  /** Whether the failed write is no longer needed, so that the process can continue. Nothing more is written. */
  readonly isAbandoned?: (failure: DiskFailure) => boolean;
  /** Called instead of ending the process. */
  readonly fatal?: (failure: DiskFailure) => void;
}

export type WalStart =
  | {
      readonly ok: true;
      readonly wal: OpenedWal;
      readonly writer: WalWriter;
      readonly stop: (stopped: () => void) => void;
    }
  | { readonly ok: false; readonly refusal: WalOpenError };

/** Whether a log exists. If it does, the member restarts and ignores the bootstrap flags. */
export function logExists(directory: string, io = nodeIo): boolean {
  return walExists(new NodeDisk({ io }), directory);
}

export function startWal(options: WalOptions): WalStart {
  const { directory, log, io = nodeIo } = options;
  const segmentBytes = io.scaled(fullSegmentBytes);
  const observe = (tookMs: number, bytes: number) => {
    if (tookMs > slowSyncMs) log.warn('slow fdatasync', { took: `${tookMs}ms`, 'expected-duration': '1s' });
    options.observe?.(tookMs, bytes);
  };
  const { unsafeNoFsync, volume, mayBlock } = options;
  const diskOptions = { io, unsafeNoFsync, observe, mayBlock, locksFiles: true };
  const disk = volume === undefined ? new NodeDisk(diskOptions) : new ReservedDisk(volume, diskOptions);
  const open = { disk, directory, checksum, segmentBytes, applied: options.applied, payloads: options.payloads };
  const result = walExists(disk, directory)
    ? openWalAt(open, options.from)
    : { ok: true as const, wal: createWal(open, options.metadata()) };
  if (!result.ok) return result;
  const { wal } = result;
  logOpened(wal, log);
  const failed = (failure: DiskFailure) => {
    if (failure.code === 'ENOENT' && options.missing !== undefined) return options.missing(failure);
    log.warn('the disk failed; stopping', { path: failure.path, error: failure.message });
    if (options.fatal === undefined) io.exit(diskFailedExitCode);
    else options.fatal(failure);
  };
  const { persisted, isAbandoned } = options;
  const writer = new WalWriter(wal.tail, { disk, checksum, segmentBytes, persisted, failed, isAbandoned });
  const stopPurging = every(io, purgeEveryMs, () => purge(writer, options));
  const stop = (stopped: () => void) => {
    stopPurging();
    writer.close(stopped);
  };
  return { ok: true, wal, writer, stop };
}

function logOpened(wal: OpenedWal, log: LogEvents): void {
  for (const path of wal.ignored) if (path !== logReserveName) log.warn('ignored file in WAL directory', { path });
  if (wal.repaired !== undefined) log.info('repaired', { ...wal.repaired, error: 'unexpected EOF' });
}

export function purge(
  writer: WalWriter,
  { walsMax, log, directory }: Pick<WalOptions, 'walsMax' | 'log' | 'directory'>,
): void {
  writer.purge(walsMax, (name, failure) => {
    const path = `${directory}/${name}`;
    if (failure === undefined) log.info('purged', { path });
    else log.warn('failed to purge file', { path, error: failure.message });
  });
}
