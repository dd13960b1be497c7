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

/**
 * Returns a buffer at a page boundary. V8 maps whole pages for a resizable buffer, and takes others from malloc.
 * Trial reads could not find the boundary, because Btrfs serves a misaligned read from its cache, without an error.
 */
const alignedBuffer = (bytes: number): Bytes =>
  new Uint8Array(new ArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes);

export class DirectReader {
  /** False once a file system has rejected direct reads. */
  isDirect = true;
  #aligned: Bytes = new Uint8Array(0);
  /** Results are copied here, because views of a resizable buffer would slow down all callers of shared decoders. */
  #result = new Uint8Array(0);

  constructor(private readonly io: Io) {}

  /** Reads without blocking the thread. Returns fewer bytes at end of file. The result is valid until the next read. */
  async read(path: string, offset: number, length: number): Promise<Bytes> {
    for (;;) {
      const { from, into } = this.#windowFor(offset, length);
      try {
        const bytesRead = await withFile(this.io, path, this.#mode, (file) => file.read(into, from));
        return this.#resultOf(offset - from, length, bytesRead);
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
        return this.#resultOf(offset - from, length, bytesRead);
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
    if (this.#aligned.length < bytes) {
      this.#aligned = alignedBuffer(bytes);
      this.#result = new Uint8Array(bytes);
    }
    return { from, into: this.#aligned.subarray(0, bytes) };
  }

  #resultOf(start: number, length: number, bytesRead: number): Bytes {
    const found = this.#aligned.subarray(start, Math.min(bytesRead, start + length));
    this.#result.set(found);
    return this.#result.subarray(0, found.length);
  }

  /** Changes to cached reads after `EINVAL`. Throws any other error. */
  #prepareRetry(cause: unknown): void {
    if (!this.isDirect || codeOf(cause) !== 'EINVAL') throw cause;
    this.isDirect = false;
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
