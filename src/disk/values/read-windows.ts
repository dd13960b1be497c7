/**
 * Reads a value file in large windows, to speed up range reads. The values of a key range are usually close together on
 * disk, though not in key order.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Io } from '../io.js';
import type { CachedFile, ReadAhead } from './read-ahead.js';

const windowBytesMax = 64 << 10;
const windowCount = 16;
const empty = -1;

/** The file to read. Bytes up to `writtenBytes` never change. */
export interface WindowSource extends CachedFile {
  readonly number: number;
}

export class ReadWindows {
  readonly #windowBytes: number;
  readonly #bytes: Bytes;
  readonly #fileNumbers = new Float64Array(windowCount).fill(empty);
  /** The file position and length of each window. */
  readonly #positions = new Float64Array(windowCount);
  readonly #lengths = new Float64Array(windowCount);

  constructor(
    io: Io,
    private readonly reader: ReadAhead,
  ) {
    this.#windowBytes = io.scaled(windowBytesMax);
    this.#bytes = new Uint8Array(this.#windowBytes * windowCount);
  }

  /** Copies [offset, end) of the file to `to`. Returns false when the bytes do not lie within one window. */
  copy(source: WindowSource, offset: number, end: number, to: Bytes, at: number): boolean {
    const windowBytes = this.#windowBytes;
    const position = Math.floor(offset / windowBytes);
    const from = position * windowBytes;
    if (end > from + windowBytes) return false;
    const window = (position + source.number) % windowCount;
    const start = window * windowBytes;
    const isCached = this.#fileNumbers[window] === source.number && this.#positions[window] === position;
    if (!isCached || (this.#lengths[window] as number) < end - from) {
      this.#fileNumbers[window] = empty;
      const length = Math.min(windowBytes, source.writtenBytes - from);
      this.#lengths[window] = this.reader.readNow(source, this.#bytes, start, length, from);
      this.#positions[window] = position;
      this.#fileNumbers[window] = source.number;
    }
    if ((this.#lengths[window] as number) < end - from) return false;
    to.set(this.#bytes.subarray(start + offset - from, start + end - from), at);
    return true;
  }
}
