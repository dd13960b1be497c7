/**
 * Exports a point-in-time view of the value files in chunks, for a member that is catching up. It includes the saved
 * index, and a catalog that lists only the files. Every block is checked as it is read, so damage does not spread.
 */
import { basename } from 'node:path';
import { byteView } from '../../base/byte-view.js';
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { damagedBytes } from '../damage.js';
import type { Io, OpenFile } from '../io.js';
import { isIntact } from '../values/block-format.js';
import { hasBit } from '../values/block-index.js';
import { entriesOfUpdate } from '../values/catalog.js';
import { updateOf, type ValueFileUpdate } from '../values/changes.js';
import { pageOf } from '../values/entry-table.js';
import { encodeHeader, frameHeaderBytes, headerBytes, sealFrame } from '../values/manifest-format.js';
import type { StoredValues } from '../values/stored-values.js';
import type { StoredView } from '../values/stored-view.js';
import { chunkBytes, takeChunkBuffer } from './chunk-buffers.js';

/** Databases below this size are sent in etcd's format, in a single request. */
const exportBytesMin = 32 << 20;

export interface Chunk {
  readonly name: string;
  readonly offset: number;
  /** The reader may release this buffer when it has sent the chunk. */
  readonly bytes: Bytes;
}

export class ExportedFiles {
  /** File lengths by name. The catalog's is 0, because it is generated while it is sent. */
  readonly lengths: Record<string, number> = { catalog: 0 };
  readonly #view: StoredView;
  readonly #updates: readonly ValueFileUpdate[];
  readonly #onReadError: (cause: unknown) => void;
  readonly #io: Io;
  #indexFile: OpenFile | undefined;
  #isClosed = false;

  /** Returns undefined for a small store. `onReadError` is called if a value file is damaged or cannot be read. */
  static of(values: StoredValues, indexPath: string, onReadError: (cause: unknown) => void): ExportedFiles | undefined {
    return values.files && values.sizeInUseBytes() >= values.io.scaled(exportBytesMin)
      ? new ExportedFiles(values, indexPath, onReadError)
      : undefined;
  }

  private constructor(values: StoredValues, indexPath: string, onReadError: (cause: unknown) => void) {
    this.#io = values.io;
    this.#onReadError = onReadError;
    this.#view = values.view(() => this.close());
    this.#view.closeRecords();
    this.#updates = (values.files?.all ?? [])
      .filter((file) => file.rows > file.droppedRows)
      .map((file) => updateOf(file, 0, []));
    for (const { valueFile, length } of this.#updates) this.lengths[basename(valueFile.path)] = length;
    try {
      this.#indexFile = values.io.openNow(indexPath, 'read');
      this.lengths.index = this.#indexFile.sizeNow();
    } catch {
      // Without a saved index, the receiver builds its own.
    }
  }

  async *chunks(): AsyncGenerator<Chunk> {
    let catalogBytes = headerBytes;
    for (const update of this.#updates) {
      yield* this.#chunksOf(update);
      const frame = sealFrame(this.#entriesOf(update), catalogBytes, 0, true);
      yield { name: 'catalog', offset: catalogBytes, bytes: frame };
      catalogBytes += frame.length;
    }
    yield { name: 'catalog', offset: 0, bytes: encodeHeader({ salt: 0, syncedBytes: catalogBytes }) };
    const { index: length = 0 } = this.lengths;
    for (let offset = 0; offset < length; offset += chunkBytes) {
      const bytes = takeChunkBuffer(Math.min(chunkBytes, length - offset)).fill(0);
      this.#checkOpen();
      // Ignore read errors, because the receiver validates the index and can rebuild it.
      await this.#indexFile?.read(bytes, offset).catch(() => {});
      this.#checkOpen();
      yield { name: 'index', offset, bytes };
    }
  }

  async *#chunksOf({ valueFile, blocks, length }: ValueFileUpdate): AsyncGenerator<Chunk> {
    const { index, path } = valueFile;
    for (this.#checkOpen(); valueFile.writtenBytes < length; this.#checkOpen()) await this.#io.sleep(20);
    for (let number = 0, offset = 0; number < blocks;) {
      const ranges = offset === 0 ? index.dictionaryCopies : [];
      do ranges.push({ offset: index.offsetOf(number), end: valueFile.endOf(number++) });
      while (number < blocks && valueFile.endOf(number) - offset <= this.#io.scaled(chunkBytes));
      const chunk = byteView(takeChunkBuffer(valueFile.endOf(number - 1) - offset));
      try {
        this.#checkOpen();
        // Zero the rest after a short read, because stale blocks in the pooled buffer would pass the checksum.
        chunk.bytes.fill(0, await valueFile.file.read(chunk.bytes, offset));
        this.#checkOpen();
        const bad = ranges.find((range) => !isIntact(chunk, range.offset - offset, range.end - offset));
        if (bad !== undefined) throw damagedBytes(path, bad.offset, bad.end);
      } catch (cause) {
        if (this.#isOpen) this.#onReadError(cause);
        throw cause;
      }
      // A block with one large value may exceed the size that the receiver accepts in a request.
      for (let at = 0; at < chunk.bytes.length; at += chunkBytes)
        yield { name: basename(path), offset: offset + at, bytes: chunk.bytes.subarray(at, at + chunkBytes) };
      offset += chunk.bytes.length;
    }
  }

  /** Encodes a file's catalog entries, leaving space for a frame header. */
  #entriesOf(update: ValueFileUpdate): Bytes {
    const bits = this.#view.droppedIn(update.valueFile);
    const dropped: number[] = [];
    for (let row = 0; row < 32 * bits.length; row++) if (hasBit(bits, row)) dropped.push(row);
    const entries = entriesOfUpdate({ ...update, dropped }, 0).map(([name, value]) => pageOf(name, value).bytes);
    return concatBytes([new Uint8Array(frameHeaderBytes), ...entries]);
  }

  get #isOpen(): boolean {
    return !this.#isClosed && this.#view.markRead();
  }

  /** Throws if the view is closed, because its descriptors may have been reused. */
  #checkOpen(): void {
    if (!this.#isOpen) throw new Error('the snapshot was aborted to free disk space');
  }

  close(): void {
    this.#isClosed = true;
    this.#view.close();
    this.#indexFile?.closeNow();
    this.#indexFile = undefined;
  }
}
