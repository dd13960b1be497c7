/**
 * Reads the catalog of a running member. LMDB only writes it, because LMDB maps the file into memory and trusts its
 * pages: a damaged one would end the process, or hide entries. Here, damage is thrown as a `DamagedFile`.
 *
 * Rule: before LMDB gets a transaction, the pages that it will change have been read and checked here.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { type Bytes, concatBytes, equalBytes, text } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { faultText } from '../../base/fault.js';
import {
  LmdbFault,
  type Meta,
  metaBytes,
  metaFault,
  pageHeaderBytes,
  readMeta,
  readTree,
  type Tree,
  treeBytes,
} from '../../wire/lmdb/format.js';
import { LmdbPage, type PageSource } from '../../wire/lmdb/page.js';
import { checkNewestFreePages, type EntryCheck, type ScanVisitor, TreeReader } from '../../wire/lmdb/tree-reader.js';
import { DamagedFile } from '../damage.js';
import { codeOf } from '../platform.js';
import { damageCodes } from '../scrub/file-check.js';
import { withDescriptor } from '../spare-descriptors.js';
import type { CatalogPages } from './catalog-room.js';
import { checkEntry } from './catalog-sums.js';

export type TreeName = 'records' | 'segments';

/** The tree of free pages is larger only while a view keeps old pages, and after a large deletion. */
const freeListBytesMax = 64 << 10;
const metaPages = 2;

/** The open file. It stays readable when its folder is replaced. */
export class CatalogFile {
  /** Reads find the end by themselves. */
  readonly sizeBytes = Number.POSITIVE_INFINITY;
  readonly #buffer = new Uint8Array(16 << 10);
  #descriptor: number | undefined;

  constructor(readonly path: string) {
    this.#descriptor = withDescriptor(() => openSync(path, 'r'));
  }

  read(offset: number, length: number): Bytes {
    check(this.#descriptor !== undefined, 'a closed catalog is not read');
    const bytes = length <= this.#buffer.length ? this.#buffer.subarray(0, length) : new Uint8Array(length);
    try {
      for (let at = 0, read = 0; at < length; at += read) {
        read = readSync(this.#descriptor, bytes, at, length - at, offset + at);
        if (read === 0) throw new DamagedFile(this.path, `the catalog ends before byte ${offset + length}`);
      }
      return bytes;
    } catch (cause) {
      if (!(cause instanceof Error) || !damageCodes.includes(codeOf(cause))) throw cause;
      throw new DamagedFile(this.path, `byte ${offset} cannot be read: ${faultText(cause)}`, { cause });
    }
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}

/**
 * The catalog as of its last transaction. It must be created while none is running. Its pages stay as they are during the
 * next transaction, and for as long as a read transaction that began by then is open.
 */
export class CatalogReader {
  readonly pages: CatalogPages;
  readonly #file: CatalogFile;
  readonly #source: PageSource;
  readonly #trees: Readonly<Record<TreeName, Tree>>;
  /** The two meta pages and the main tree, as LMDB has left them. */
  readonly #head: Bytes;
  /** Those of the lookups for the next transaction. */
  #writers: Partial<Record<TreeName, TreeReader>> = {};
  readonly #checkEntry: EntryCheck;

  constructor(file: CatalogFile) {
    this.#file = file;
    this.#checkEntry = (bytes, start, keyEnd, end) => checkEntry(file.path, bytes, { start, keyEnd, end });
    const { meta, main, head } = this.#checked(() => readHead(file));
    this.#source = { source: file, meta };
    this.#head = head;
    this.#trees = this.#checked(() => ({ records: treeIn(main, 'records'), segments: treeIn(main, 'segments') }));
    const trees = [meta.main, meta.free, ...Object.values(this.#trees)];
    const used = trees.reduce((sum, tree) => sum + tree.branchPages + tree.leafPages + tree.overflowPages, metaPages);
    const { pageBytes, lastPage } = meta;
    this.pages = { pageBytes, usedBytes: used * pageBytes, endBytes: (lastPage + 1) * pageBytes };
  }

  /** Values are returned with their checksums, which have been checked. */
  get(tree: TreeName, key: Uint8Array): Bytes | undefined {
    return this.#checked(() => this.#readerOf(tree).get(key));
  }

  /** Visits the entries in [from, to). */
  scan(tree: TreeName, from: Uint8Array, to: Uint8Array, visit: ScanVisitor): void {
    this.#checked(() => this.#readerOf(tree).scan(from, to, visit));
  }

  /** Like `get`, for an entry that the next transaction replaces or removes. */
  getForWrite(tree: TreeName, key: Uint8Array, isRemoval: boolean): Bytes | undefined {
    this.#writers[tree] ??= this.#readerOf(tree);
    return this.#checked(() => this.#writers[tree]?.get(key, isRemoval));
  }

  /** Checks the pages that every transaction changes. */
  checkForWrite(): void {
    this.#writers = {};
    this.checkHead();
    this.#checked(() => checkNewestFreePages(this.#source, freeListBytesMax));
  }

  /** Checks the pages at which every transaction begins, also one that only reads. None may be running. */
  checkHead(): void {
    if (!equalBytes(this.#checked(() => readHead(this.#file)).head, this.#head))
      throw new DamagedFile(this.#file.path, 'the first pages of the catalog have changed since its last commit');
  }

  #readerOf(tree: TreeName): TreeReader {
    return new TreeReader(this.#source, this.#trees[tree], this.#checkEntry);
  }

  #checked<T>(read: () => T): T {
    try {
      return read();
    } catch (cause) {
      if (!(cause instanceof LmdbFault)) throw cause;
      throw new DamagedFile(this.#file.path, `the catalog is damaged: ${cause.message}`, { cause });
    }
  }
}

function readHead(source: CatalogFile): { meta: Meta; main: LmdbPage; head: Bytes } {
  const metaPage = (id: number, offset: number) => {
    const bytes = source.read(offset, pageHeaderBytes + metaBytes).slice();
    const fault = metaFault(bytes, id);
    if (fault !== undefined) throw new LmdbFault(id, fault);
    return { bytes, meta: readMeta(bytes.subarray(pageHeaderBytes)) };
  };
  const first = metaPage(0, 0);
  const second = metaPage(1, first.meta.pageBytes);
  // If LMDB goes back to an older transaction when it opens the file, it rewrites both pages.
  const { meta } = first.meta.txid > second.meta.txid ? first : second;
  if (meta.pageBytes !== first.meta.pageBytes) throw new LmdbFault(1, `has pages of ${meta.pageBytes} bytes`);
  const main = new LmdbPage({ source, meta }, meta.main.root ?? 0, true);
  const nodes = main.bytes.subarray(main.bytes.length - main.filledBytes);
  const offsets = main.bytes.subarray(0, pageHeaderBytes + 2 * main.count);
  return { meta, main, head: concatBytes([first.bytes, second.bytes, offsets, nodes]) };
}

function treeIn(main: LmdbPage, name: TreeName): Tree {
  for (let i = 0; i < main.count; i++)
    if (text(main.key(i)) === `${name}\0` && main.valueBytes(i) === treeBytes)
      return readTree(main.bytes, main.keyEnd(i));
  throw new LmdbFault(main.id, `lacks the tree ${name}`);
}
