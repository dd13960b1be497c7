/**
 * Reads files without the page cache. The cache could hide damage on disk behind a good copy, and a scrub would evict
 * data that requests need.
 *
 * This requires `O_DIRECT`. Where the platform or the file system lacks it, reads go through the cache. A file is open
 * only during one read, so it can be renamed or removed at any time.
 */
import type { Bytes } from '../../base/bytes.js';
import { fileBytesOf, type Io, type OpenMode, withFile, withFileNow } from '../io.js';
import { codeOf } from '../platform.js';

/** The required alignment of a direct read's offset, length and address. */
const alignment = 4096;
/** The guaranteed alignment of a buffer's address. */
const addressStep = 16;
/** malloc usually puts a large buffer `addressStep` bytes after a page boundary, so that is tried first. */
const firstOffsetGuess = alignment - addressStep;

export class DirectReader {
  /** False once a file system has rejected direct reads. */
  isDirect = true;
  #buffer = new Uint8Array(0);
  /** The first aligned offset in `#buffer`. JavaScript cannot see addresses, so it is found by trial reads. */
  #alignedOffset = firstOffsetGuess;

  constructor(private readonly io: Io) {}

  /** Reads without blocking the thread. Returns fewer bytes at end of file. The result is valid until the next read. */
  async read(path: string, offset: number, length: number): Promise<Bytes> {
    for (;;) {
      const { from, into } = this.#windowFor(offset, length);
      try {
        const bytesRead = await withFile(this.io, path, this.#mode, (file) => file.read(into, from));
        return into.subarray(offset - from, Math.min(bytesRead, offset - from + length));
      } catch (cause) {
        this.#prepareRetry(cause);
      }
    }
  }

  readNow(path: string, offset: number, length: number): Bytes {
    for (;;) {
      const { from, into } = this.#windowFor(offset, length);
      try {
        const bytesRead = withFileNow(this.io, path, this.#mode, (file) => file.readNow(into, 0, into.length, from));
        return into.subarray(offset - from, Math.min(bytesRead, offset - from + length));
      } catch (cause) {
        this.#prepareRetry(cause);
      }
    }
  }

  get #mode(): OpenMode {
    return this.isDirect ? 'direct' : 'read';
  }

  #windowFor(offset: number, length: number): { from: number; into: Bytes } {
    const from = offset - (offset % alignment);
    const bytes = Math.ceil((offset + length - from) / alignment) * alignment;
    if (this.#buffer.length < bytes + 2 * alignment) {
      this.#buffer = new Uint8Array(2 * bytes + 2 * alignment);
      this.#alignedOffset = firstOffsetGuess;
    }
    return { from, into: this.#buffer.subarray(this.#alignedOffset, this.#alignedOffset + bytes) };
  }

  /** Moves on to the next alignment after `EINVAL`, and to cached reads when none is left. Throws any other error. */
  #prepareRetry(cause: unknown): void {
    if (!this.isDirect || codeOf(cause) !== 'EINVAL') throw cause;
    if (this.#alignedOffset === 0 || (cause as NodeJS.ErrnoException).syscall !== 'read') this.isDirect = false;
    else this.#alignedOffset -= addressStep;
  }
}

/** An immutable file, read in windows of `windowBytes`. The buffers that `read` returns are never reused. */
export class UncachedFile {
  readonly sizeBytes: number;
  readonly #reader: DirectReader;
  #window: Bytes = new Uint8Array(0);
  #from = 0;
  /** The end of a window with a bad sector. Read-ahead is disabled up to this offset. */
  #noReadAheadUntil = 0;

  constructor(
    io: Io,
    readonly path: string,
    private readonly windowBytes: number,
  ) {
    this.#reader = new DirectReader(io);
    this.sizeBytes = fileBytesOf(io, path);
  }

  read(offset: number, length: number): Bytes {
    if (offset + length > this.sizeBytes) throw new Error(`the file ends before byte ${offset + length}`);
    if (offset < this.#from || offset + length > this.#from + this.#window.length) {
      this.#window = this.#readWindow(offset, length).slice();
      this.#from = offset;
    }
    return this.#window.subarray(offset - this.#from, offset - this.#from + length);
  }

  #readWindow(offset: number, length: number): Bytes {
    try {
      if (offset >= this.#noReadAheadUntil)
        return this.#reader.readNow(this.path, offset, Math.max(length, this.windowBytes));
    } catch {
      this.#noReadAheadUntil = offset + this.windowBytes;
    }
    return this.#reader.readNow(this.path, offset, length);
  }

  close(): void {}
}
