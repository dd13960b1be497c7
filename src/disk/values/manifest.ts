/** An open manifest file (see `manifest-format.ts`). It has a temporary name while it is being created. */
import { dirname } from 'node:path';
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { type Io, type OpenFile, writeFully } from '../io.js';
import { canMoveOpenFiles } from '../platform.js';
import { type DiskReserve, isDiskFull } from '../space/disk-reserve.js';
import { entryHeaderBytes, type LargeValue, type Page, type Value } from './entry-table.js';
import {
  bytesOf,
  encodeHeader,
  frameHeaderBytes,
  headerBytes,
  type ManifestContent,
  sealFrame,
} from './manifest-format.js';
import { type RetryWrite, writeWithReserve } from './write-blocks.js';

/** The target size of a frame. Its last entry may exceed it. */
const frameBytes = 128 << 10;

const tempPathOf = (path: string): string => `${path}.tmp`;

function createTemp(io: Io, path: string, reserve: DiskReserve | undefined): OpenFile {
  const create = () => io.openNow(tempPathOf(path), 'replace');
  return reserve ? reserve.retryCreate(create) : create();
}

export type ReadLarge = (large: LargeValue, name: Bytes) => Bytes;

export class Manifest {
  /** The appended length and the synced length. */
  length: number;
  syncedBytes: number;
  #file: OpenFile | undefined;
  /** Large values that were appended, with their offsets in this file. */
  readonly #appendedValues: [LargeValue, number][] = [];

  private constructor(
    private readonly io: Io,
    readonly path: string,
    file: OpenFile,
    readonly salt = io.random(2 ** 32),
    length = headerBytes,
  ) {
    this.#file = file;
    this.length = this.syncedBytes = length;
  }

  /** Opens an existing manifest, and truncates any torn write. */
  static open(io: Io, path: string, { salt, syncedBytes, length }: ManifestContent, reserve?: DiskReserve): Manifest {
    io.removeNow(tempPathOf(path));
    const file = io.openNow(path, 'update');
    const manifest = new Manifest(io, path, file, salt, length);
    try {
      if (file.sizeNow() === syncedBytes) return manifest;
      // Rewrite the unsynced tail, because after a failed sync the page cache holds bytes that it will never flush.
      manifest.#writeNow(manifest.#read({ offset: syncedBytes, length: length - syncedBytes }), syncedBytes, reserve);
      file.truncateNow(length);
      file.syncNow();
      return manifest;
    } catch (cause) {
      manifest.close();
      throw cause;
    }
  }

  /** Creates the file atomically. `fill` supplies its entries. */
  static createNow(
    io: Io,
    path: string,
    reserve: DiskReserve | undefined,
    fill: (add: (page: Page) => void) => void,
  ): void {
    const manifest = new Manifest(io, path, createTemp(io, path, reserve));
    const pages: Page[] = [];
    let bytes = 0;
    const flush = () => {
      for (const frame of manifest.#framesOf(pages.splice(0))) manifest.#writeNow(frame, manifest.length, reserve);
      bytes = 0;
    };
    try {
      fill((page) => {
        pages.push(page);
        bytes += page.end;
        if (bytes >= frameBytes) flush();
      });
      flush();
      manifest.#writeNow(manifest.#header, 0, reserve);
      manifest.#openFile.syncNow();
      io.renameNow(tempPathOf(path), path);
      io.syncFolderNow(dirname(path));
    } finally {
      manifest.discard();
    }
  }

  /** Creates the file that will `replace` this one. */
  async beginNext(reserve: DiskReserve | undefined): Promise<Manifest> {
    const { io, path } = this;
    const opening = io.open(tempPathOf(path), 'replace');
    return new Manifest(io, path, await opening.catch(() => createTemp(io, path, reserve)));
  }

  /** Renames this file over `old`. If this fails, `old` is still in use. Otherwise the caller must sync the folder. */
  async replace(old: Manifest, retry: RetryWrite | undefined, onReplaced: () => void): Promise<void> {
    await writeWithReserve(this.#openFile, this.#header, 0, retry);
    await this.sync();
    if (canMoveOpenFiles()) await this.io.rename(tempPathOf(this.path), this.path);
    else {
      old.close();
      try {
        this.io.renameNow(tempPathOf(this.path), this.path);
      } catch (cause) {
        old.#file = this.io.openNow(this.path, 'update');
        throw cause;
      }
    }
    this.#switchValuesToDisk();
    onReplaced();
    old.close();
  }

  get #openFile(): OpenFile {
    check(this.#file !== undefined, 'the catalog is not used after it is closed');
    return this.#file;
  }

  get #header(): Bytes {
    return encodeHeader({ salt: this.salt, syncedBytes: this.length });
  }

  bytesOf(value: Value): Bytes {
    return bytesOf(value, this.path, this.#read);
  }

  readonly #read = ({ offset, length }: Pick<LargeValue, 'offset' | 'length'>): Bytes => {
    const bytes = new Uint8Array(length);
    return length === 0 ? bytes : bytes.subarray(0, this.#openFile.readNow(bytes, 0, length, offset));
  };

  #writeNow(bytes: Bytes, offset: number, reserve: DiskReserve | undefined): void {
    const write = () => this.#openFile.writeNow(bytes, offset);
    try {
      write();
    } catch (cause) {
      if (reserve === undefined) throw cause;
      reserve.retryOptionalWrite(cause, bytes.length, write);
    }
  }

  /** Resolves when the changes are durable. */
  async commit(changes: readonly Page[], retry: RetryWrite | undefined): Promise<void> {
    await this.append(changes, retry);
    await this.sync();
    this.#switchValuesToDisk();
    // Update the header only now. If it shared the frames' sync, a power failure could keep the header and lose the
    // frames, and a torn write would look like corruption. The header needs no sync of its own, because a start also
    // reads the complete commits beyond the length in it.
    await writeFully(this.#openFile, this.#header, 0).catch((cause: unknown) => {
      if (!isDiskFull(cause)) throw cause;
    });
  }

  /** Like `commit`, for a store that is not open. */
  commitNow(changes: readonly Page[]): void {
    for (const frame of this.#framesOf(changes)) this.#openFile.writeNow(frame, this.length);
    this.#openFile.syncNow();
    this.#openFile.writeNow(this.#header, 0);
    this.#openFile.syncNow();
  }

  /** Appends the pages without syncing. `read` supplies the large values that are no longer in memory. */
  async append(pages: readonly Page[], retry: RetryWrite | undefined, read?: ReadLarge): Promise<void> {
    for (const frame of this.#framesOf(pages, read)) await writeWithReserve(this.#openFile, frame, this.length, retry);
  }

  async sync(): Promise<void> {
    await this.#openFile.sync();
    this.syncedBytes = this.length;
  }

  /** Yields the frames. The caller must write each one at `length` before requesting the next. */
  *#framesOf(pages: readonly Page[], read: ReadLarge = (large) => this.bytesOf(large)): Generator<Bytes> {
    const parts: Bytes[] = [];
    let size = frameHeaderBytes;
    for (const [number, { bytes, end, large }] of pages.entries()) {
      parts.push(bytes.subarray(0, end));
      if (large !== undefined) {
        parts.push(large.bytes ?? read(large, bytes.subarray(entryHeaderBytes, end)));
        this.#appendedValues.push([large, this.length + size + end]);
      }
      size += end + (large?.length ?? 0);
      const isLast = number === pages.length - 1;
      if (size < this.io.scaled(frameBytes) && !isLast) continue;
      yield sealFrame(
        concatBytes([new Uint8Array(frameHeaderBytes), ...parts.splice(0)]),
        this.length,
        this.salt,
        isLast,
      );
      this.length += size;
      size = frameHeaderBytes;
    }
  }

  /** Frees the memory of the large values that were appended. They are read from this file from now on. */
  #switchValuesToDisk(): void {
    for (const [large, offset] of this.#appendedValues.splice(0)) {
      large.bytes = undefined;
      large.offset = offset;
    }
  }

  /** Closes a file that was being created, and deletes it unless it has its final name. */
  discard(): void {
    this.close();
    try {
      this.io.removeNow(tempPathOf(this.path));
    } catch {
      // The next start deletes the leftover file.
    }
  }

  close(): void {
    this.#file?.closeNow();
    this.#file = undefined;
  }
}
