/**
 * One file system that a member uses, with its reserve.
 *
 *     | used | headroom | margin | reserve |
 *
 * The volume is low when the headroom is used up. The margin absorbs the writes in flight until the alarm stops them.
 * The reserve is a file, so other programs cannot take its space. A failed write shrinks it and is retried.
 */
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import type { Io, VolumeStats } from '../io.js';
import { nodeIo } from '../node-io.js';
import { blockBytesOf } from '../platform.js';
import { type DiskReserve, isDiskFull } from './disk-reserve.js';
import { Reserve, spareFilesMax } from './reserve.js';

export const mebibyte = 1 << 20;
/** The reserve size for a member without data. */
export const reserveBytesMin = 8 * mebibyte;
const reserveBytesMax = 128 * mebibyte;
const marginBytesMax = 64 * mebibyte;
/** A write may need this much more than its length, for partial blocks and metadata. */
const overheadBytes = 8 << 10;
/** The space to leave free when filling the reserve. Otherwise the next writes would immediately drain it again. */
const keepFreeBytes = mebibyte;
const probeBytes = 256 << 10;
const freeInodesMin = 8;
const retryMs = 200;

export interface VolumeOptions {
  /** Default: the operating system. */
  readonly io?: Io;
  /** An existing folder on the volume. */
  readonly path: string;
  readonly reserveFolder: string;
  /** `--disk-reserve-bytes`: 0 scales the reserve with the data, and a negative number disables it. */
  readonly reserveBytes: number;
  /** The size of the data that may have to be deleted and copied on a full disk. */
  readonly dataBytes: () => number;
  readonly log: Logger;
  /** Called when a write has failed for lack of space. */
  readonly onDiskFull: () => void;
}

export class Volume implements DiskReserve {
  readonly path: string;
  /** Both are `Infinity` if the file system does not report them. */
  sizeBytes = Number.POSITIVE_INFINITY;
  availableBytes = Number.POSITIVE_INFINITY;
  readonly #io: Io;
  readonly #options: VolumeOptions;
  readonly #reserve: Reserve;
  #freeInodes = Number.POSITIVE_INFINITY;
  /**
   * The reserve's size when a write failed for lack of space. The volume counts as low until the reserve regains this
   * size, because the reported free space ignores user quotas.
   */
  #reserveAtFailure: number | undefined;
  #waitingWrites = 0;
  #mayWait = true;
  #hasWarned = false;
  #isProbing = false;
  #needsRefill = false;

  constructor(options: VolumeOptions) {
    this.path = options.path;
    this.#options = options;
    this.#io = options.io ?? nodeIo;
    this.#reserve = new Reserve(this.#io, options.reserveFolder);
    this.measure();
  }

  measure(): void {
    let stats: VolumeStats;
    try {
      stats = this.#io.volumeNow(this.path);
    } catch {
      return;
    }
    // Some virtual file systems report nothing but zeroes.
    if (stats.blocks === 0) return;
    this.sizeBytes = stats.blocks * blockBytesOf(stats);
    this.availableBytes = stats.bavail * blockBytesOf(stats);
    this.#freeInodes = stats.files > 0 ? stats.ffree : Number.POSITIVE_INFINITY;
  }

  get reservedBytes(): number {
    return this.#reserve.bytes;
  }

  /**
   * The target size of the reserve. Deleting keys writes up to their size again, and a defragmentation copies one value
   * file at a time.
   */
  get targetBytes(): number {
    const { reserveBytes, dataBytes } = this.#options;
    if (reserveBytes !== 0) return Math.max(reserveBytes, 0);
    const goalBytes = this.#io.scaled(reserveBytesMin) + Math.floor(dataBytes() / mebibyte) * mebibyte;
    return Math.floor(Math.min(goalBytes, this.#io.scaled(reserveBytesMax), this.sizeBytes / 8));
  }

  /** The bytes that can be written before the volume counts as low. */
  get headroomBytes(): number {
    return this.#reserveAtFailure === undefined ? this.#reportedHeadroom : 0;
  }

  /** Whether a write has failed for lack of space, and the volume has not recovered yet. */
  get isExhausted(): boolean {
    return this.#reserveAtFailure !== undefined;
  }

  get #reportedHeadroom(): number {
    if (this.lacksInodes) return 0;
    const margin = Math.min(this.sizeBytes / 32, this.#io.scaled(marginBytesMax));
    return Math.max(0, this.availableBytes + this.#reserve.bytes - this.targetBytes - margin);
  }

  get lacksInodes(): boolean {
    return this.#freeInodes + this.#reserve.spareFiles < spareFilesMax + freeInodesMin;
  }

  get isWaiting(): boolean {
    return this.#waitingWrites > 0;
  }

  stopWaiting(): void {
    this.#mayWait = false;
  }

  close(): void {
    this.#reserve.close();
  }

  inspect(): Promise<void> {
    return this.#reserve.inspectAsync();
  }

  /** Moves the reserve towards its target, by up to `stepBytes`. Returns true if another call would add more. */
  refill(stepBytes: number): boolean {
    const reserve = this.#reserve;
    const target = this.targetBytes;
    if (reserve.bytes > target && this.headroomBytes > 0) reserve.release(reserve.bytes - target);
    const step = Math.min(stepBytes, this.availableBytes - this.#io.scaled(keepFreeBytes));
    if (this.#isReserveFull || step <= 0 || this.isWaiting) return false;
    try {
      reserve.growTo(Math.max(reserve.bytes, Math.min(target, reserve.bytes + step)));
      return reserve.bytes < target;
    } catch (cause) {
      this.#onRefillError(cause);
      return false;
    } finally {
      this.measure();
    }
  }

  /**
   * Like `refill`, but first probes the disk by touching the folder from the thread pool. On a stalled disk, `refill`
   * would block the main thread and stop the heartbeats. Returns true if the next call should come soon.
   */
  refillUnlessStalled(stepBytes: number): boolean {
    if (this.#isReserveFull && this.#reserve.bytes === this.targetBytes) return false;
    if (!this.#isProbing) {
      this.#isProbing = true;
      void this.#io.touch(this.path).then(() => {
        this.#isProbing = false;
        this.#needsRefill = this.#mayWait && this.refill(stepBytes);
      });
    }
    // Beyond its minimum size, the reserve grows slowly, so that it does not compete with client writes.
    return this.#needsRefill && this.#reserve.bytes < (this.#options.reserveBytes || this.#io.scaled(reserveBytesMin));
  }

  get #isReserveFull(): boolean {
    const target = this.targetBytes;
    return this.#reserve.bytes >= target && (target === 0 || this.#reserve.spareFiles === spareFilesMax);
  }

  #onRefillError(cause: unknown): void {
    if (isDiskFull(cause)) this.#reserveAtFailure ??= this.#reserve.bytes;
    else if (!this.#hasWarned) {
      this.#hasWarned = true;
      this.#options.log.warn('failed to reserve disk space', { path: this.path, error: errorText(cause) });
    }
  }

  /** Clears `isExhausted` once the reserve is refilled and a test write succeeds. */
  tryRecover(): void {
    if (this.#reserveAtFailure === undefined || this.#reportedHeadroom === 0 || this.isWaiting) return;
    const goalBytes = Math.min(this.#reserveAtFailure, this.targetBytes);
    if (this.#reserve.bytes < goalBytes)
      this.refill(Math.min(goalBytes - this.#reserve.bytes, 4 * this.#io.scaled(reserveBytesMin)));
    if (this.#reserve.bytes < goalBytes) return;
    try {
      this.#reserve.probe(this.#io.scaled(probeBytes));
    } catch (cause) {
      if (isDiskFull(cause)) return;
    }
    this.#reserveAtFailure = undefined;
  }

  retryCreate<T>(create: () => T): T {
    for (;;) {
      try {
        return create();
      } catch (cause) {
        this.#recordDiskFullOrThrow(cause);
        if (!this.#releaseForFile(overheadBytes)) throw cause;
      }
    }
  }

  /** Releases both an inode and blocks, because the error does not say which one ran out. */
  #releaseForFile(bytes: number): boolean {
    const hasReleasedInode = this.#reserve.releaseInode();
    return (this.#freeInodes > 0 && this.#reserve.release(bytes)) || hasReleasedInode;
  }

  async retryWrite(cause: unknown, bytes: number, write: () => void): Promise<void> {
    await this.#retry(cause, () => this.#reserve.release(bytes + overheadBytes), write);
  }

  async ensureInodes(): Promise<void> {
    const probe = () => this.#reserve.probe(this.#io.scaled(probeBytes));
    try {
      probe();
    } catch (cause) {
      if (isDiskFull(cause)) await this.#retry(cause, () => this.#releaseForFile(this.#io.scaled(probeBytes)), probe);
    }
  }

  /**
   * Retries a write until it succeeds. Each release is followed synchronously by the write, so that nothing else takes
   * the space.
   */
  async #retry(first: unknown, release: () => boolean, write: () => void): Promise<void> {
    const { log } = this.#options;
    let hasWaited = false;
    try {
      for (let cause = first; ;) {
        this.#recordDiskFullOrThrow(cause);
        if (!release()) {
          if (!this.#mayWait) throw cause;
          if (!hasWaited) this.#beginWaiting(cause);
          hasWaited = true;
          await this.#io.sleep(retryMs);
        }
        try {
          write();
          if (hasWaited) log.info('the disk has space again; writing continues', { path: this.path });
          return;
        } catch (next) {
          cause = next;
        }
      }
    } finally {
      if (hasWaited) this.#waitingWrites--;
    }
  }

  #beginWaiting(cause: unknown): void {
    this.#waitingWrites++;
    this.#options.log.error('the disk is full and the reserve is used up; waiting for space', {
      path: this.path,
      error: errorText(cause),
      'what-to-do': 'free up space on this disk, or enlarge it; the member will resume automatically',
    });
  }

  retryOptionalWrite(first: unknown, bytes: number, write: () => void): void {
    for (let cause = first; ;) {
      this.#recordDiskFullOrThrow(cause);
      const released = Math.min(bytes + overheadBytes, this.#optionalBytes);
      if (released === 0) throw cause;
      this.#reserve.release(released);
      try {
        write();
        return;
      } catch (next) {
        cause = next;
      }
    }
  }

  /** The part of the reserve that optional work may use. */
  get #optionalBytes(): number {
    return Math.max(
      0,
      this.#reserve.bytes - Math.floor(Math.min(this.targetBytes, this.#io.scaled(reserveBytesMin)) / 4),
    );
  }

  spareBytes(): number {
    this.measure();
    return this.availableBytes + this.#optionalBytes;
  }

  /** Rethrows `cause` unless it is a disk-full error. */
  #recordDiskFullOrThrow(cause: unknown): void {
    if (!isDiskFull(cause)) throw cause;
    this.#reserveAtFailure ??= this.#reserve.bytes;
    this.measure();
    this.#options.onDiskFull();
  }
}
