/**
 * Removes all existing log segments when the disk is nearly full or one of them is damaged.
 *
 *     start a new segment -> the member takes snapshots -> the old segments are released -> they are removed
 *
 * Nothing is lost: as always, a segment is released only when all its entries are committed to the value store. Backups
 * read the log too, so the removal waits a moment for them.
 */
import type { Logger } from '../../base/logger.js';
import { segmentBytes } from '../../formats/wal/format.js';
import type { WalWriter } from '../../formats/wal/writer.js';
import type { Io } from '../io.js';
import { nodeIo } from '../node-io.js';

/** Trimming a smaller log is not worth the cost of the snapshots. */
const trimBytesMin = 256 << 10;
/** After a failed removal, low space does not trigger another attempt for this long. */
const failureBackoffMs = 30_000;
const holdMsMax = 3000;

/** Whether the uploader still needs to read entries up to this index. */
export type LogHold = (index: number) => boolean;

export type SegmentedLog = Pick<WalWriter, 'segments' | 'neededSequence' | 'writtenTo' | 'startSegment' | 'purge'>;

export interface LogTrimmerOptions {
  readonly directory: string;
  /** `--max-wals=0`: no segment is ever removed. */
  readonly keepsAll: boolean;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  /** Default: the operating system. */
  readonly io?: Io;
}

export class LogTrimmer {
  hold: LogHold | undefined;
  readonly #writer: SegmentedLog;
  readonly #options: LogTrimmerOptions;
  readonly #io: Io;
  /** Segments with a lower sequence number are to be removed. */
  #removeBefore = 0;
  #pausedUntilMs = 0;
  #headroomBytes = Number.POSITIVE_INFINITY;
  /** Set while segment removal waits for the backup. The wait ends at this time or this headroom. */
  #holdLimit: { readonly untilMs: number; readonly headroomBytesMin: number } | undefined;

  constructor(writer: SegmentedLog, options: LogTrimmerOptions) {
    this.#writer = writer;
    this.#options = options;
    this.#io = options.io ?? nodeIo;
  }

  get wantsSnapshot(): boolean {
    return this.#writer.neededSequence < this.#removeBefore;
  }

  trim(): void {
    this.#removeBefore = this.#writer.startSegment();
  }

  /** Trims the log if it is larger than half of the headroom. */
  trimIfLow(headroomBytes: number): void {
    this.#headroomBytes = headroomBytes;
    if (this.#options.keepsAll || this.#io.nowMs() < this.#pausedUntilMs) return;
    const isLow = headroomBytes < 2 * this.#io.scaled(segmentBytes);
    if (isLow || this.#holdLimit !== undefined) this.#purge();
    if (!isLow) return;
    const { segments, writtenTo } = this.#writer;
    if ((segments[0]?.sequence ?? 0) < this.#removeBefore) return;
    if (segments.length > 1 || writtenTo > Math.max(this.#io.scaled(trimBytesMin), headroomBytes / 2)) this.trim();
  }

  /** Called when the member has released a part of the log. */
  onReleased(): void {
    if ((this.#writer.segments[0]?.sequence ?? 0) < this.#removeBefore && !this.#options.keepsAll) this.#purge();
  }

  /**
   * Whether removal should wait for the uploader. The wait ends after `holdMsMax`, or when the headroom has halved, so
   * that a hung backup location cannot fill the disk.
   */
  #isHeld(): boolean {
    const { segments, neededSequence } = this.#writer;
    const kept = segments.find(({ sequence }) => sequence >= neededSequence);
    if (kept === undefined || kept === segments[0] || !this.hold?.(kept.firstIndex - 1)) return false;
    this.#holdLimit ??= { untilMs: this.#io.nowMs() + holdMsMax, headroomBytesMin: this.#headroomBytes / 2 };
    return this.#io.nowMs() < this.#holdLimit.untilMs && this.#headroomBytes >= this.#holdLimit.headroomBytesMin;
  }

  #purge(): void {
    if (this.#isHeld()) return;
    this.#holdLimit = undefined;
    const { directory, log } = this.#options;
    this.#writer.purge(1, (name, failure) => {
      const path = `${directory}/${name}`;
      if (failure === undefined) return log.info('purged', { path });
      this.#pausedUntilMs = this.#io.nowMs() + failureBackoffMs;
      log.warn('failed to purge file', { path, error: failure.message });
    });
  }
}
