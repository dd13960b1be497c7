/**
 * Watches the free space of a member's volumes, keeps their reserves filled, and reports when the member must stop
 * accepting data. The log has a volume of its own if `--wal-dir` is on another file system.
 */
import { join } from 'node:path';
import type { Fields, Logger } from '../../base/logger.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import type { DiskSpace } from '../../base/storage/disk-space.js';
import { quarantineIn } from '../../repair/damage/quarantine.js';
import type { Io } from '../io.js';
import { nodeIo } from '../node-io.js';
import type { LogTrimmer } from './log-trimmer.js';
import { mebibyte, reserveBytesMin, Volume, type VolumeOptions } from './volume.js';

/** The name of the reserve in a `--wal-dir`. Go etcd ignores names that end in `.tmp`. */
export const logReserveName = 'quorate-reserve.tmp';
export const reserveFolderOf = (dataDir: string): string => join(dataDir, 'member', 'reserve');

const idleTickMs = 1000;
const busyTickMs = 100;
/** With this much free space, the reserve fills slowly and only after `graceMs`, so short-lived members have none. */
const ampleBytes = 1024 * mebibyte;
const graceMs = 5000;
/** The number of log bytes between free space measurements. */
const measureIntervalBytes = mebibyte;
/** After this long, an admitted request is assumed to have been applied or to have failed. */
const inFlightMsMax = 1000;
const updateAllowanceBytesMax = 64 * mebibyte;
const inspectIntervalMs = 30_000;
const valueFileBytesMax = 64 * mebibyte;
/** The log may always grow this much during a snapshot install. It fits in the log's share of the reserve. */
const logBytesDuringInstallMin = 256 << 10;

export interface MemberSpaceOptions extends Pick<VolumeOptions, 'reserveBytes' | 'io'> {
  readonly dataDir: string;
  /** The WAL directory, which must exist. Empty if it is inside the data directory. */
  readonly walDir: string;
  readonly log: Logger;
  readonly counters: DiskCounters;
}

export interface StoredSnapshot {
  readonly databaseBytes: number;
  readonly hasFiles: boolean;
}

/** The components that consume disk space. */
export interface SpaceConsumers {
  readonly values: { sizeBytes(): number; readonly appendedBytes: number; readonly unwrittenBytes: number };
  readonly writer: { readonly unwrittenBytes: number };
  readonly trimmer: Pick<LogTrimmer, 'wantsSnapshot' | 'trimIfLow'>;
}

export class MemberSpace implements DiskSpace {
  readonly data: Volume;
  readonly log: Volume;
  mayUseReserve = false;
  logBytesDuringInstall = Number.POSITIVE_INFINITY;
  /** The space available when the leader's snapshot did not fit. It is cleared when space is freed or the log grows. */
  #spaceAtRejection: number | undefined;
  #shortage: Fields | undefined;
  /** Whether free space has already been measured during the current call. */
  #isJustMeasured = false;
  readonly #volumes: readonly Volume[];
  readonly #io: Io;
  readonly #options: MemberSpaceOptions;
  #consumers: SpaceConsumers | undefined;
  #cancelTick: (() => void) | undefined;
  #startedMs = 0;
  #inspectedMs = 0;
  #windowStartMs = 0;
  /** The headroom at the last measurement, minus pending log and value writes. */
  #headroomBytes = Number.POSITIVE_INFINITY;
  /** The part of the headroom that is reserved for updates. */
  #updateAllowanceBytes = updateAllowanceBytesMax;
  /** The size of admitted requests that are not in the values yet. They need space in the log and the values. */
  #inFlightBytes = 0;
  /** Bytes admitted since `#windowStartMs`, and bytes logged since the last measurement. */
  #admittedBytes = 0;
  #writtenBytes = 0;
  #appendedBytes = 0;
  /** The size of the quarantined files. Only a repair increases it, and a repair restarts the member. */
  #quarantineBytes = 0;

  /** Nothing is written before `start`, but existing reserves can already be used. */
  constructor(options: MemberSpaceOptions) {
    const { io = nodeIo, dataDir, walDir } = options;
    this.#io = io;
    this.#options = options;
    const shared = { ...options, onDiskFull: () => this.#updateHeadroom() };
    const dataBytes = () => this.#consumers?.values.sizeBytes() ?? 0;
    this.data = new Volume({
      ...shared,
      path: join(dataDir, 'member'),
      reserveFolder: reserveFolderOf(dataDir),
      dataBytes,
    });
    this.log =
      walDir === '' || io.statNow(walDir)?.device === io.statNow(this.data.path)?.device
        ? this.data
        : new Volume({ ...shared, path: walDir, reserveFolder: join(walDir, logReserveName), dataBytes: () => 0 });
    this.#volumes = [...new Set([this.data, this.log])];
  }

  /** Value files are smaller on a small volume, so that a copy of one fits in the reserve. */
  get valueFileBytes(): number {
    return Math.floor(Math.min(this.#io.scaled(valueFileBytesMax), this.data.sizeBytes / 16));
  }

  start(consumers: SpaceConsumers): void {
    this.#consumers = consumers;
    this.#startedMs = this.#inspectedMs = this.#io.nowMs();
    this.#quarantineBytes = allocatedBytesIn(this.#io, quarantineIn(this.data.path));
    this.#tick();
  }

  close(): void {
    this.stopWaiting();
    this.#cancelTick?.();
    this.#consumers = undefined;
    for (const volume of this.#volumes) volume.close();
  }

  /**
   * Describes a space shortage, if there is one. It measures again before raising an alarm, because an operator may
   * have freed space.
   */
  get shortage(): Fields | undefined {
    if (this.mayUseReserve) return undefined;
    if (this.#shortage !== undefined && !this.#isJustMeasured) this.#measure(0);
    return this.#shortage;
  }

  get headroom(): number {
    const remainingBytes = () => this.#headroomBytes - 2 * this.#inFlightBytes;
    // Space may have been freed since the last measurement.
    if (remainingBytes() < 2 * this.#updateAllowanceBytes && !this.#isJustMeasured) this.#measure(0);
    return remainingBytes() / this.#updateAllowanceBytes;
  }

  get growthBytes(): number {
    return Math.max(0, this.#headroomBytes - 2 * this.#inFlightBytes - this.#updateAllowanceBytes);
  }

  get isExhausted(): boolean {
    return this.data.isExhausted || this.log.isExhausted;
  }

  get isWaiting(): boolean {
    return this.data.isWaiting || this.log.isWaiting || this.#spaceAtRejection !== undefined;
  }

  /**
   * Limits log growth while a received snapshot is installed. The install copies the database and any last value file,
   * and frees nothing until it ends. The log gets only half of what remains, because the limit is approximate.
   */
  onSnapshotStored({ databaseBytes, hasFiles }: StoredSnapshot): void {
    if (this.log !== this.data) return;
    const remainingBytes = this.data.spareBytes() - databaseBytes - (hasFiles ? this.valueFileBytes : 0);
    this.logBytesDuringInstall = Math.max(remainingBytes / 2, this.#io.scaled(logBytesDuringInstallMin));
  }

  /** Called when a snapshot did not fit, and its file has been removed. */
  onSnapshotRejected(): void {
    this.data.measure();
    // Keep the most, because a transfer's value files take space only until the next attempt removes them.
    this.#spaceAtRejection = Math.max(this.#spaceAtRejection ?? 0, this.data.availableBytes + this.data.reservedBytes);
  }

  /** Called when a snapshot may fit after all. Measuring cannot detect that, as the next transfer takes the space. */
  clearRejection(): void {
    this.#spaceAtRejection = undefined;
  }

  get fullestPath(): string {
    return (this.log.isWaiting ? this.log : this.data).path;
  }

  get wantsSnapshot(): boolean {
    return this.#consumers?.trimmer.wantsSnapshot === true;
  }

  stopWaiting(): void {
    for (const volume of this.#volumes) volume.stopWaiting();
  }

  admits(bytes: number): boolean {
    if (!this.mayUseReserve && !this.#fits(bytes)) {
      // Space may have been freed since the last measurement.
      this.#measure(bytes);
      if (this.#shortage !== undefined) return false;
    }
    this.#inFlightBytes += bytes;
    this.#admittedBytes += bytes;
    return true;
  }

  #fits(bytes: number): boolean {
    return 2 * (this.#inFlightBytes + bytes) < this.#headroomBytes;
  }

  /** Called for each write of the log. */
  onLogWritten(bytes: number): void {
    this.#spaceAtRejection = undefined;
    this.#writtenBytes += bytes;
    if (this.#writtenBytes >= this.#io.scaled(measureIntervalBytes)) this.#measure(0);
  }

  readonly #tick = () => {
    const nowMs = this.#io.nowMs();
    if (nowMs - this.#inspectedMs >= inspectIntervalMs) void this.#inspect();
    this.#measure(0);
    if (nowMs - this.#windowStartMs >= inFlightMsMax) {
      this.#windowStartMs = nowMs;
      this.#inFlightBytes = Math.min(this.#inFlightBytes, this.#admittedBytes);
      this.#admittedBytes = 0;
      // Measure the quarantine again, so that an operator who deletes it sees the effect.
      if (this.#quarantineBytes > 0 && this.data.availableBytes < ampleBytes)
        this.#quarantineBytes = allocatedBytesIn(this.#io, quarantineIn(this.data.path));
    }
    let isBusy = this.#shortage !== undefined;
    for (const volume of this.#volumes) {
      const isAmple = volume.availableBytes >= ampleBytes;
      if (isAmple && nowMs - this.#startedMs < graceMs) continue;
      const stepBytes = isAmple ? this.#io.scaled(mebibyte) : this.#io.scaled(reserveBytesMin);
      // Blocking on the disk is allowed only during startup.
      if (this.#cancelTick === undefined ? volume.refill(stepBytes) : volume.refillUnlessStalled(stepBytes))
        isBusy = true;
    }
    this.#updateHeadroom();
    this.#cancelTick = this.#io.after(isBusy ? busyTickMs : idleTickMs, this.#tick);
  };

  async #inspect(): Promise<void> {
    // Allow only one inspection in flight, so that they do not pile up on a stalled disk.
    this.#inspectedMs = Number.POSITIVE_INFINITY;
    for (const volume of this.#volumes) await volume.inspect();
    if (this.#quarantineBytes > 0) this.#quarantineBytes = allocatedBytesIn(this.#io, quarantineIn(this.data.path));
    this.#inspectedMs = this.#io.nowMs();
  }

  #measure(requestBytes: number): void {
    for (const volume of this.#volumes) {
      volume.measure();
      volume.tryRecover();
    }
    const gainedBytes = this.data.availableBytes + this.data.reservedBytes - (this.#spaceAtRejection ?? 0);
    if (gainedBytes > this.#io.scaled(mebibyte)) this.#spaceAtRejection = undefined;
    const appendedBytes = this.#consumers?.values.appendedBytes ?? this.#appendedBytes;
    this.#inFlightBytes = Math.max(0, this.#inFlightBytes - (appendedBytes - this.#appendedBytes));
    this.#appendedBytes = appendedBytes;
    this.#writtenBytes = 0;
    this.#updateHeadroom(requestBytes);
    this.#isJustMeasured = true;
    // Defer this, because the log may be in the middle of a write.
    this.#io.soon(this.#afterMeasuring);
  }

  readonly #afterMeasuring = () => {
    this.#isJustMeasured = false;
    this.#consumers?.trimmer.trimIfLow(this.log.headroomBytes);
  };

  #updateHeadroom(requestBytes = 0): void {
    const { counters } = this.#options;
    const fullest = this.log.headroomBytes < this.data.headroomBytes ? this.log : this.data;
    // Count pending log writes too, because a follower sees requests only when they reach its log.
    const pendingLogBytes = Math.max(0, (this.#consumers?.writer.unwrittenBytes ?? 0) - this.#inFlightBytes);
    this.#headroomBytes = fullest.headroomBytes - 2 * pendingLogBytes - (this.#consumers?.values.unwrittenBytes ?? 0);
    this.#shortage = this.#fits(requestBytes) ? undefined : shortageOf(fullest);
    this.#updateAllowanceBytes = Math.min(this.#io.scaled(updateAllowanceBytesMax), fullest.sizeBytes / 16);
    const isKnown = Number.isFinite(fullest.sizeBytes);
    counters.volumeBytes = isKnown ? fullest.sizeBytes : 0;
    counters.availableBytes = isKnown ? fullest.availableBytes : 0;
    counters.reservedBytes = fullest.reservedBytes;
    counters.setAsideBytes = fullest === this.data ? this.#quarantineBytes : 0;
  }
}

const shortageOf = ({ path, availableBytes, reservedBytes, lacksInodes }: Volume): Fields => ({
  path,
  'available-bytes': availableBytes,
  'reserved-bytes': reservedBytes,
  ...(lacksInodes && { 'out-of-inodes': true }),
});

/** The disk usage of a file or folder, or 0 if it cannot be read. It counts blocks, because log segments are sparse. */
function allocatedBytesIn(io: Io, path: string): number {
  try {
    const { isFolder = false, allocatedBytes = 0 } = io.statNow(path) ?? {};
    if (!isFolder) return allocatedBytes;
    return io.listNow(path).reduce((bytes, name) => bytes + allocatedBytesIn(io, join(path, name)), 0);
  } catch {
    return 0;
  }
}
