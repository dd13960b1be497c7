/** One page of an LMDB file. Each field is checked against the page, and the page against the file. */
import type { Bytes } from '../../../base/bytes.js';
import type { DatabaseSource } from '../../../formats/database-source.js';
import { LmdbError, type Meta, nodeFlag, nodeHeaderBytes, pageFlag, pageHeaderBytes } from './format.js';

/** A file as of one transaction. */
export interface PageSource {
  readonly source: DatabaseSource;
  readonly meta: Meta;
}

/** What a leaf holds in place of a large value: first page 8 | txid 8 | pages 8. */
const overflowNodeBytes = 24;

/** A branch or a leaf. It owns its bytes. */
export class LmdbPage {
  readonly bytes: Bytes;
  readonly count: number;
  /** The transaction that has written the page. */
  readonly txid: bigint;
  /** The size of the nodes. LMDB leaves no gaps between them, so it equals `filledBytes`. */
  readonly nodeBytes: number = 0;
  readonly filledBytes: number;
  readonly #file: PageSource;
  readonly #view: DataView;

  constructor(
    file: PageSource,
    readonly id: number,
    readonly isLeaf: boolean,
  ) {
    this.#file = file;
    this.#view = readPage(file, id, isLeaf ? pageFlag.leaf : pageFlag.branch);
    this.bytes = new Uint8Array(this.#view.buffer);
    this.txid = this.#view.getBigUint64(8, true);
    const { length } = this.bytes;
    const lower = this.#view.getUint16(20, true);
    const upper = this.#view.getUint16(22, true);
    if (lower % 2 !== 0 || lower > upper || pageHeaderBytes + upper > length)
      throw new LmdbError(id, 'its free space has no valid bounds');
    if (lower === 0) throw new LmdbError(id, 'is empty');
    this.count = lower / 2;
    this.filledBytes = length - pageHeaderBytes - upper;
    for (let i = 0; i < this.count; i++) {
      const start = this.#start(i);
      if (start < pageHeaderBytes + upper || start + nodeHeaderBytes > length)
        throw new LmdbError(id, 'an entry outside of it');
      if (this.end(i) > length) throw new LmdbError(id, 'an entry that does not fit');
      this.nodeBytes += this.sizeOf(i);
    }
  }

  #start(i: number): number {
    return pageHeaderBytes + this.#view.getUint16(pageHeaderBytes + 2 * i, true);
  }

  keyStart(i: number): number {
    return this.#start(i) + nodeHeaderBytes;
  }

  /** The offset where the key ends and the value begins. */
  keyEnd(i: number): number {
    return this.keyStart(i) + this.#view.getUint16(this.#start(i) + 6, true);
  }

  end(i: number): number {
    if (!this.isLeaf) return this.keyEnd(i);
    return this.keyEnd(i) + ((this.flags(i) & nodeFlag.overflow) !== 0 ? overflowNodeBytes : this.valueBytes(i));
  }

  /** The size of node `i`, padded to an even length. */
  sizeOf(i: number): number {
    return (this.end(i) - this.#start(i) + 1) & ~1;
  }

  key(i: number): Bytes {
    return this.bytes.subarray(this.keyStart(i), this.keyEnd(i));
  }

  flags(i: number): number {
    return this.#view.getUint16(this.#start(i) + 4, true);
  }

  valueBytes(i: number): number {
    return this.#view.getUint32(this.#start(i), true);
  }

  /** In a branch, size and flags together are the id of the child. */
  child(i: number): number {
    return this.valueBytes(i) + this.flags(i) * 0x1_0000_0000;
  }

  /** Returns the value of node `i`. If it is stored on overflow pages, `onOverflow` receives their range. */
  value(i: number, onOverflow?: (first: number, pages: number) => void): Bytes {
    const [flags, at, length] = [this.flags(i), this.keyEnd(i), this.valueBytes(i)];
    if (flags === 0) return this.bytes.subarray(at, at + length);
    if (flags !== nodeFlag.overflow) throw new LmdbError(this.id, `an entry of unknown kind ${flags}`);
    const { source, meta } = this.#file;
    const first = Number(this.#view.getBigUint64(at, true));
    const pages = Math.ceil((pageHeaderBytes + length) / meta.pageBytes);
    if (first + pages - 1 > meta.lastPage) throw new LmdbError(this.id, `a value on the missing page ${first}`);
    const found = readPage(this.#file, first, pageFlag.overflow).getUint32(20, true);
    // A value that is written twice in a transaction keeps its pages, even if it has become shorter.
    if (found < pages || first + found - 1 > meta.lastPage)
      throw new LmdbError(first, `spans ${found} pages, not ${pages}`);
    const start = first * meta.pageBytes + pageHeaderBytes;
    if (start + length > source.sizeBytes) throw new LmdbError(first, 'its value ends beyond the end of the file');
    onOverflow?.(first, found);
    return source.read(start, length).slice();
  }
}

function readPage({ source, meta }: PageSource, id: number, kind: number): DataView<ArrayBuffer> {
  const { pageBytes, lastPage, txid } = meta;
  if (id < 2 || id > lastPage) throw new LmdbError(id, `does not exist: the last page is ${lastPage}`);
  if ((id + 1) * pageBytes > source.sizeBytes) throw new LmdbError(id, 'is beyond the end of the file');
  const view = new DataView(new Uint8Array(source.read(id * pageBytes, pageBytes)).buffer);
  if (view.getBigUint64(0, true) !== BigInt(id))
    throw new LmdbError(id, `says that it is page ${view.getBigUint64(0, true)}`);
  const flags = view.getUint16(18, true);
  if (flags !== kind) throw new LmdbError(id, `is of kind ${flags}, not ${kind}`);
  if (view.getBigUint64(8, true) > txid) throw new LmdbError(id, 'is newer than the file');
  return view;
}
