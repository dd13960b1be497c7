/**
 * Reads files without the page cache. The cache could hide damage on disk behind a good copy, and a scrub would evict
 * data that requests need.
 *
 * This requires `O_DIRECT`. Where the platform or the file system lacks it, reads go through the cache. A file is open
 * only during one read, so it can be renamed or removed at any time.
 */
import type { Bytes } from '../../base/bytes.js';
import { fileBytesOf, type Io, type OpenFile } from '../io.js';
import { codeOf } from '../platform.js';

/** The required alignment of a direct read's offset, length and address. */
const alignment = 4096;
/** The guaranteed alignment of a buffer's address. */
const addressStep = 16;

export class DirectReader {
  /** False once a file system has refused direct reads. */
  isDirect = true;
  #memory = new Uint8Array(0);
  /** The first aligned byte of `#memory`. JavaScript cannot see addresses, so it is found by trial reads. */
  #skew: number | undefined;

  constructor(private readonly io: Io) {}

  /** Returns fewer bytes at end of file. The result is valid until the next read. */
  async read(path: string, offset: number, length: number): Promise<Bytes> {
    const { file, from, into } = this.#begin(path, offset, length);
    try {
      const bytesRead = await file.read(into, from);
      return into.subarray(offset - from, Math.min(bytesRead, offset - from + length));
    } finally {
      file.closeNow();
    }
  }

  readNow(path: string, offset: number, length: number): Bytes {
    const { file, from, into } = this.#begin(path, offset, length);
    try {
      return into.subarray(offset - from, Math.min(file.readNow(into, 0, into.length, from), offset - from + length));
    } finally {
      file.closeNow();
    }
  }

  #begin(path: string, offset: number, length: number): { file: OpenFile; from: number; into: Bytes } {
    const from = offset - (offset % alignment);
    const bytes = Math.ceil((offset + length - from) / alignment) * alignment;
    if (this.#memory.length < bytes + 2 * alignment) {
      this.#memory = new Uint8Array(2 * bytes + 2 * alignment);
      this.#skew = undefined;
    }
    const file = this.#openDirect(path) ?? this.io.openNow(path, 'read');
    const skew = this.#skew ?? 0;
    return { file, from, into: this.#memory.subarray(skew, skew + bytes) };
  }

  #openDirect(path: string): OpenFile | undefined {
    if (!this.isDirect) return undefined;
    let file: OpenFile | undefined;
    try {
      file = this.io.openNow(path, 'direct');
      this.#skew ??= this.#findSkew(file);
      return file;
    } catch (cause) {
      file?.closeNow();
      if (codeOf(cause) !== 'EINVAL') throw cause;
      this.isDirect = false;
      return undefined;
    }
  }

  /**
   * Finds the aligned offset. malloc usually puts a large buffer `addressStep` bytes after a page boundary, so that is
   * tried first.
   */
  #findSkew(file: OpenFile): number {
    for (let skew = alignment - addressStep; ; skew -= addressStep) {
      try {
        file.readNow(this.#memory, skew, alignment, 0);
        return skew;
      } catch (cause) {
        if (skew === 0 || codeOf(cause) !== 'EINVAL') throw cause;
      }
    }
  }
}

/** An immutable file, read in windows of `windowBytes`. The buffers that `read` returns are never reused. */
export class UncachedFile {
  readonly sizeBytes: number;
  readonly #reader: DirectReader;
  #window: Bytes = new Uint8Array(0);
  #from = 0;
  /** The end of a window with a bad sector. Read-ahead is disabled up to this offset. */
  #failsUntil = 0;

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
      if (offset >= this.#failsUntil)
        return this.#reader.readNow(this.path, offset, Math.max(length, this.windowBytes));
    } catch {
      this.#failsUntil = offset + this.windowBytes;
    }
    return this.#reader.readNow(this.path, offset, length);
  }

  close(): void {}
}
