/**
 * Gets rid of all segments that the log has so far, because the disk is nearly full or one of them is damaged.
 *
 *     start a new segment -> the member takes snapshots -> the old segments are released -> they are removed
 *
 * Nothing is lost: as always, a segment is released only when the values have everything in it.
 */
import type { Logger } from '../../base/logger.js';
import { segmentBytes } from '../../wire/wal/format.js';
import type { WalWriter } from '../../wire/wal/writer.js';

/** A shorter log is not worth the snapshots. */
const shedBytesMin = 256 << 10;
/** After a segment could not be removed, lack of space starts no other attempt for this long. */
const pauseMs = 30_000;

export interface LogSheddingOptions {
  readonly directory: string;
  /** `--max-wals=0`: no segment is ever removed. */
  readonly keepsAll: boolean;
  readonly log: Pick<Logger, 'info' | 'warn'>;
}

export class LogShedding {
  readonly #writer: WalWriter;
  readonly #options: LogSheddingOptions;
  /** The segments before the one with this sequence number have to go. */
  #until = 0;
  #pausedUntilMs = 0;

  constructor(writer: WalWriter, options: LogSheddingOptions) {
    this.#writer = writer;
    this.#options = options;
  }

  get wantsSnapshot(): boolean {
    return this.#writer.neededSequence < this.#until;
  }

  begin(): void {
    this.#until = this.#writer.startSegment();
  }

  /** On a disk with little room, the log may take half as much as is left. */
  fitInto(headroomBytes: number): void {
    if (headroomBytes >= 2 * segmentBytes || this.#options.keepsAll || performance.now() < this.#pausedUntilMs) return;
    this.#purge();
    const { segments, writtenTo } = this.#writer;
    if ((segments[0]?.sequence ?? 0) < this.#until) return;
    if (segments.length > 1 || writtenTo > Math.max(shedBytesMin, headroomBytes / 2)) this.begin();
  }

  /** Called when the member has released a part of the log. */
  released(): void {
    if ((this.#writer.segments[0]?.sequence ?? 0) < this.#until && !this.#options.keepsAll) this.#purge();
  }

  #purge(): void {
    const { directory, log } = this.#options;
    this.#writer.purge(1, (name, failure) => {
      const path = `${directory}/${name}`;
      if (failure === undefined) return log.info('purged', { path });
      this.#pausedUntilMs = performance.now() + pauseMs;
      log.warn('failed to purge file', { path, error: failure.message });
    });
  }
}
