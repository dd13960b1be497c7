/** Reads and repairs the value files of a halted member, bypassing the page cache. */

import { basename, join } from 'node:path';
import { byteView } from '../../base/byte-view.js';
import { type Bytes, equalBytes, noBytes, uint64Of } from '../../base/bytes.js';
import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import type { Damage } from '../../member/ports/damage.js';
import { appliedKey, buckets, finishedCompactionKey } from '../../mvcc/buckets.js';
import type { DamagedBlock, ExaminedValues } from '../../repair/rebuild/examination.js';
import {
  compareRevisions,
  endOfRevisions,
  type RevisionRange,
  type Revisions,
  type Row,
  type RowPosition,
} from '../../repair/rebuild/revisions.js';
import { DamagedFile, damagedBytes } from '../damage.js';
import { withFileNow } from '../io.js';
import { nodeIo } from '../node-io.js';
import { makeDurableFolders } from '../os/make-folders.js';
import { codeOf } from '../platform.js';
import { Block } from '../values/block.js';
import { blockHeaderBytes, storedBytesAt } from '../values/block-format.js';
import { catalogIn } from '../values/catalog-entries.js';
import { type Dictionary, decodeDictionary, dictionaryIn, noDictionary } from '../values/dictionary.js';
import { type ListedFile, StoppedCatalog } from '../values/stopped-catalog.js';
import { valueFileName } from '../values/value-file.js';
import { rebuildBlock } from './damaged-block.js';
import { UncachedFile } from './direct-reader.js';
import { damageCodes } from './file-check.js';
import { replaceBlock } from './resized-block.js';

/** The limit on damaged blocks. This many take about 10 MB to track, and minutes to rewrite. */
const damagedBlocksMax = 32_768;
const windowBytes = 1 << 20;
/** The size limit of a block. It exceeds any request, so a larger length means that the header is damaged. */
const blockBytesLimit = 64 << 20;

interface BlockRef {
  readonly file: ListedFile;
  readonly number: number;
  readonly path: string;
  readonly offset: number;
  readonly end: number;
  readonly range: RevisionRange;
}

export class StoppedValues implements ExaminedValues {
  damage: Damage | undefined;
  damagedBlocks: DamagedBlock[] = [];
  applied = 0;
  compacted = 0;
  newest: Row | undefined;
  readonly #folder: string;
  readonly #backupFolder: string;
  /** The value files in revision order. Undefined if there is no readable catalog. */
  #files: readonly ListedFile[] | undefined;
  readonly #block = new Block();
  /** Locates each damaged block that has not been rewritten. */
  readonly #unrepaired = new Set<() => BlockRef>();
  #openFile: UncachedFile | undefined;
  #dictionary: { readonly file: ListedFile; readonly found: Dictionary | undefined } | undefined;
  /** True if a file has lost its compression dictionary, without which its blocks cannot be rebuilt. */
  #isDictionaryLost = false;

  /** Damaged blocks are saved in `backupFolder` before they are overwritten. */
  constructor(
    folder: string,
    backupFolder: string,
    private readonly io = nodeIo,
  ) {
    this.#folder = folder;
    this.#backupFolder = backupFolder;
  }

  /** Checks all files that are not in `intact`, and adds the undamaged ones to it. */
  async examine(reported: Damage, intact: Set<string>): Promise<void> {
    this.#readCatalog(reported);
    for (const file of this.#files ?? []) {
      const path = this.#pathOf(file);
      if (!intact.has(path) && (await this.#examineFile(file))) intact.add(path);
    }
    if (this.damagedBlocks.length > damagedBlocksMax || this.#isDictionaryLost) this.damagedBlocks = [];
    await this.#findNewest();
  }

  async #findNewest(): Promise<void> {
    const last = this.#files?.at(-1);
    // Start a few blocks from the end, because the last block may be damaged.
    const rows = last ? this.#rowsFromCatalog(firstRowOf(last, Math.max(0, last.index.count - 4))) : [];
    let bytes = 0;
    for (const row of this.#files === undefined ? this.#rowsWithoutCatalog() : rows) {
      if (row.sub === 0 && row.main > (this.newest?.main ?? 0)) this.newest = row;
      bytes = bytes < windowBytes ? bytes + row.value.length : await this.io.nextTurn().then(() => 0);
    }
  }

  revisions({ from, to }: RevisionRange): Revisions | undefined {
    const rows: Row[] = [];
    const result = (isComplete: boolean) => ({ rows, isComplete, revision: 0, compacted: 0 });
    let bytes = 0;
    for (const ref of this.#blocksFrom(from)) {
      if (compareRevisions(ref.range.from, to) >= 0) return result(true);
      const found = bytes < workSizes.repairPageBytes ? this.#rowsAt(ref) : undefined;
      if (found === undefined) break;
      for (const row of found) {
        if (compareRevisions(row, to) >= 0) return result(true);
        if (compareRevisions(row, from) >= 0) rows.push(row);
      }
      bytes += ref.end - ref.offset;
    }
    return result(false);
  }

  *pages(): Generator<readonly Row[]> {
    let page: Row[] = [];
    let bytes = 0;
    for (const row of this.#files === undefined ? this.#rowsWithoutCatalog() : this.#rowsFromCatalog()) {
      const last = page.at(-1);
      if (last !== undefined && (bytes >= workSizes.repairPageBytes / 2 || compareRevisions(last, row) >= 0)) {
        yield page;
        [page, bytes] = [[], 0];
      }
      page.push(row);
      bytes += row.value.length;
    }
    if (page.length > 0) yield page;
  }

  *#rowsFromCatalog(from: RowPosition = { main: 0, sub: 0 }): Generator<Row> {
    for (const ref of this.#blocksFrom(from)) yield* this.#rowsAt(ref)?.filter(({ isDropped }) => !isDropped) ?? [];
  }

  /**
   * Reads rows without the catalog. Each block header has the block's length, so a file is readable up to its first
   * damaged header.
   */
  *#rowsWithoutCatalog(): Generator<Row> {
    for (const name of tryIo(() => this.io.listNow(this.#folder)) ?? []) {
      const path = join(this.#folder, name);
      let dictionary: Dictionary = noDictionary;
      for (let offset = 0; name.endsWith('.values');) {
        const head = tryIo(() => this.#read({ path, offset, end: offset + blockHeaderBytes }));
        const length = head === undefined ? 0 : storedBytesAt(byteView(head).view, 0);
        if (length <= blockHeaderBytes || length > blockBytesLimit) break;
        const read = (end: number) => tryIo(() => this.#read({ path, offset, end })) ?? noBytes;
        if (offset === 0) dictionary = dictionaryIn(read(2 * length)) ?? noDictionary;
        const end = offset === 0 && dictionary !== noDictionary ? 2 * length : offset + length;
        yield* rowsIn(read(end), dictionary, []) ?? [];
        offset = end;
      }
    }
  }

  #readCatalog(reported: Damage): void {
    const path = catalogIn(this.#folder, this.io);
    try {
      // The catalog may be missing if the member's first start failed.
      if (reported.isReadError === true && !this.io.statNow(path)?.sizeBytes) return;
      let [applied, compacted] = [0, 0];
      const files = new StoppedCatalog(path, new UncachedFile(this.io, path, this.io.scaled(64 << 10))).verify(
        (bucket, key, value) => {
          if (bucket === buckets.meta && equalBytes(key, appliedKey)) applied = uint64Of(value);
          if (bucket === buckets.meta && equalBytes(key, finishedCompactionKey)) compacted = uint64Of(value);
        },
      );
      this.applied = applied;
      this.compacted = compacted;
      this.#files = files.filter(({ index }) => index.count > 0);
    } catch (cause) {
      this.#recordDamage(path, cause);
    }
  }

  async #examineFile(file: ListedFile): Promise<boolean> {
    const before = this.damagedBlocks.length;
    for (const copy of file.index.dictionaryCopies) {
      const locate = () => ({ ...this.#locate(file, 0), ...copy });
      if (this.#isIntact(locate())) continue;
      const bytes = this.#dictionaryOf(file)?.stored;
      this.#isDictionaryLost ||= bytes === undefined;
      if (bytes === undefined) return false;
      this.damagedBlocks.push({ ...this.#damagedBlock(locate), candidateFrom: () => ({ bytes, isProven: true }) });
    }
    for (let number = 0, unpackedBytes = windowBytes; number < file.index.count; number++) {
      if (this.damagedBlocks.length > damagedBlocksMax) return false;
      const ref = this.#locate(file, number);
      if (unpackedBytes >= windowBytes) unpackedBytes = await this.io.nextTurn().then(() => 0);
      if (!this.#isIntact(ref)) this.damagedBlocks.push(this.#damagedBlock(() => this.#locate(file, number)));
      unpackedBytes += Math.max(ref.end - ref.offset, this.#block.end - this.#block.start);
    }
    return this.damagedBlocks.length === before;
  }

  #isIntact(ref: BlockRef): boolean {
    try {
      const { file, offset, end } = ref;
      const stored = byteView(this.#read(ref));
      const isDictionary = offset < file.index.dictionaryBytes;
      if (
        isDictionary
          ? decodeDictionary(stored.bytes) !== undefined
          : this.#block.openStored(stored, 0, end - offset, this.#dictionaryOf(file))
      )
        return true;
      throw damagedBytes(ref.path, ref.offset, ref.end);
    } catch (cause) {
      this.#recordDamage(ref.path, cause);
      return false;
    }
  }

  /** Decodes an intact copy of the dictionary. Reads each copy separately, because one may be on a bad sector. */
  #dictionaryOf(file: ListedFile): Dictionary | undefined {
    if (file.index.dictionaryBytes === 0) return noDictionary;
    if (this.#dictionary?.file !== file) {
      const copies = file.index.dictionaryCopies.map((copy) =>
        decodeDictionary(tryIo(() => this.#read({ ...copy, path: this.#pathOf(file) })) ?? noBytes),
      );
      this.#dictionary = { file, found: copies.find((copy) => copy !== undefined) };
    }
    return this.#dictionary.found;
  }

  #recordDamage(path: string, cause: unknown): void {
    const code = cause instanceof Error && 'syscall' in cause ? codeOf(cause) : undefined;
    if (code !== undefined && !damageCodes.includes(code)) throw cause;
    const error = cause instanceof DamagedFile ? cause.what : errorText(cause);
    this.damage ??= { cause: 'values', path, error, isReadError: code !== undefined && code !== 'ENOENT' };
  }

  /** The block is located at each use, because the repair of another may move it to a new file. */
  #damagedBlock(locate: () => BlockRef): DamagedBlock {
    const { file, number, range } = locate();
    // A failed write is not retried. The files are replaced entirely instead.
    let isWritable = true;
    this.#unrepaired.add(locate);
    return {
      range,
      candidateFrom: (revisions) => {
        const ref = locate();
        const isPlain = file.index.dictionaryBytes === 0 && file.plainBytes === file.length;
        const dictionary = isPlain ? undefined : this.#dictionaryOf(file);
        const layout = { range, sizeBytes: ref.end - ref.offset, isDense: file.index.isDense(number), dictionary };
        return rebuildBlock({ ...layout, dropped: droppedFlagsOf(ref), onDisk: this.#readAgain(ref) }, revisions);
      },
      rewrite: (bytes) => {
        isWritable &&=
          tryIo(() => this.#rewrite(locate(), bytes)) === true && equalBytes(this.#readAgain(locate()), bytes);
        if (isWritable) this.#unrepaired.delete(locate);
        return isWritable;
      },
    };
  }

  /** Reads a block past all caches. Returns no bytes if that fails. */
  #readAgain({ path, offset, end }: BlockRef): Bytes {
    return tryIo(() => new UncachedFile(this.io, path, 0).read(offset, end - offset)) ?? noBytes;
  }

  #rewrite(ref: BlockRef, bytes: Bytes): true {
    const { io } = this;
    const { file, number, path, offset, end } = ref;
    const old = this.#readAgain(ref);
    const writeDurably = (to: string, content: Bytes, at: number) =>
      withFileNow(io, to, 'create', (target) => {
        target.writeNow(content, at);
        target.syncNow();
      });
    makeDurableFolders(this.#backupFolder, io);
    if (old.some((byte) => byte !== 0)) writeDurably(join(this.#backupFolder, `${basename(path)}.${offset}`), old, 0);
    this.#openFile = undefined;
    if (bytes.length === end - offset) {
      writeDurably(path, bytes, offset);
      io.syncFolderNow(this.#folder);
      return true;
    }
    const damaged = [...this.#unrepaired].map((locate) => locate()).filter((other) => other.file === file);
    const read = (from: number, to: number) => {
      const other = damaged.find((each) => each.offset === from);
      return other === undefined ? this.#read({ path, offset: from, end: to }) : this.#readAgain(other);
    };
    // Update the entry in place, because the other damaged blocks refer to it.
    Object.assign(file, replaceBlock(io, this.#folder, { file, number, bytes, read }));
    return true;
  }

  /** Yields the blocks, starting with the one that may contain `from`. */
  *#blocksFrom(from: RowPosition): Generator<BlockRef> {
    const files = this.#files ?? [];
    const first = files.findLastIndex((file) => compareRevisions(firstRowOf(file, 0), from) <= 0);
    for (const file of files.slice(Math.max(0, first))) {
      const begin = file === files[first] ? file.index.find(from.main, from.sub) : 0;
      for (let number = begin; number < file.index.count; number++) yield this.#locate(file, number);
    }
  }

  #locate(file: ListedFile, number: number): BlockRef {
    const { index, length } = file;
    const isLast = number + 1 === index.count;
    const next = isLast ? this.#files?.[this.#files.indexOf(file) + 1] : file;
    const range = {
      from: firstRowOf(file, number),
      to: next ? firstRowOf(next, isLast ? 0 : number + 1) : endOfRevisions,
    };
    const end = isLast ? length : index.offsetOf(number + 1);
    return { file, number, path: this.#pathOf(file), offset: index.offsetOf(number), end, range };
  }

  #pathOf({ number }: ListedFile): string {
    return join(this.#folder, valueFileName(number));
  }

  #rowsAt(ref: BlockRef): Row[] | undefined {
    return rowsIn(tryIo(() => this.#read(ref)) ?? noBytes, this.#dictionaryOf(ref.file), droppedFlagsOf(ref));
  }

  #read({ path, offset, end }: Pick<BlockRef, 'path' | 'offset' | 'end'>): Bytes {
    if (this.#openFile?.path !== path) this.#openFile = new UncachedFile(this.io, path, this.io.scaled(windowBytes));
    return this.#openFile.read(offset, end - offset);
  }
}

const firstRowOf = ({ index }: ListedFile, number: number): RowPosition => ({
  main: index.mainOf(number),
  sub: index.subOf(number),
});

/** A cache of per-row flags for each file, where 1 marks a dropped row. */
const droppedRows = new WeakMap<ListedFile, Uint8Array>();

function droppedFlagsOf({ file, number }: BlockRef): boolean[] {
  const { index, rows } = file;
  const flags = droppedRows.get(file) ?? new Uint8Array(rows);
  if (!droppedRows.has(file)) for (const row of file.dropped) flags[row] = 1;
  droppedRows.set(file, flags);
  const end = number + 1 < index.count ? index.rowsBefore(number + 1) : rows;
  return Array.from(flags.subarray(index.rowsBefore(number), end), Boolean);
}

function rowsIn(bytes: Bytes, dictionary: Dictionary | undefined, dropped: readonly boolean[]): Row[] | undefined {
  const block = new Block();
  if (!block.openStored(byteView(bytes), 0, bytes.length, dictionary)) return undefined;
  const rows: Row[] = [];
  for (; block.hasRow; block.next()) {
    const { main, sub, isTombstone, position } = block;
    rows.push({ main, sub, isTombstone, isDropped: dropped[position] === true, value: block.value().slice() });
  }
  return rows;
}

/** Runs `act`, and returns undefined on an I/O error. */
function tryIo<T>(act: () => T): T | undefined {
  try {
    return act();
  } catch (cause) {
    if (isBug(cause)) throw cause;
    return undefined;
  }
}
