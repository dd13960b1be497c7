/**
 * The value store on disk: revisions in append-only value files, everything else in the catalog.
 *
 *     append -> block in memory, compressed when full -> [commit] -> value file, synced -> catalog, synced
 *
 * Reads are served from blocks in memory, from a cache of fixed size, or by one read of the file. Files are not
 * memory-mapped, so memory use stays constant. `components.ts` connects the components that commit and reclaim.
 *
 * Rule: revisions are appended in order, and each keeps its position until it is dropped.
 */

import { type Bytes, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import { cacheSizesMax } from '../../base/memory-plan.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import type { DiskSpace } from '../../base/storage/disk-space.js';
import type { BlockVisitor, CompressedValue, RecordVisitor, ValueStore, ValueVisitor } from '../../mvcc/value-store.js';
import { checksum } from '../checksum.js';
import type { Io } from '../io.js';
import { nodeIo } from '../node-io.js';
import { makeFolders } from '../os/make-folders.js';
import { canMoveOpenFiles } from '../platform.js';
import { Block } from './block.js';
import { blockHeaderBytes, rowHeaderBytes } from './block-format.js';
import type { BlockWriter } from './block-writer.js';
import type { CollectCallback } from './collector.js';
import { type ComponentOptions, openComponents, type StoreComponents, stopComponents } from './components.js';
import { freeBytesOf, HeldFiles } from './held-files.js';
import type { Manifest } from './manifest.js';
import { ScanReader } from './scan-reader.js';
import { StoredView } from './stored-view.js';
import { type ValueFile, valueFileOf } from './value-file.js';
import type { ValueFiles } from './value-files.js';

export interface StoredValuesOptions extends ComponentOptions {
  /** Default: the operating system. */
  readonly io?: Io;
  /** A new value file is started when the current one reaches this size. */
  readonly fileBytes?: number;
  /** Space is reclaimed more eagerly as the store approaches this size. */
  readonly quotaBytes?: number | undefined;
  /** Above this many buffered bytes, blocks are written without waiting for a commit. */
  readonly unwrittenBytesMax?: number;
  readonly cacheBytes?: number | undefined;
  readonly space?: DiskSpace;
  /** Records how long the phases of each commit take. */
  readonly counters?: DiskCounters;
}

/** Above this share of its quota, the store reclaims space early. */
const nearQuotaShare = 0.75;
export const defaultFileBytes = 64 << 20;
const fileBytesMin = 256 << 10;

export function openStoredValues(folder: string, options: StoredValuesOptions): StoredValues {
  makeFolders(folder, options.io);
  return new StoredValues(folder, options);
}

/** Resolves when everything that was written so far is durable. */
export function committed(values: ValueStore): Promise<void> {
  return new Promise((resolve) => values.commit(resolve));
}

/** The current value of a block. */
class PackedValue implements CompressedValue {
  constructor(private readonly block: Block) {}

  get length(): number {
    return this.block.valueLength;
  }

  checksum(): number {
    return this.block.checksum();
  }
}

export class StoredValues implements ValueStore {
  readonly io: Io;
  readonly space: DiskSpace | undefined;
  readonly checksum = checksum;
  /** The total size of the blocks finished since startup, without compression. Unlike `sizeBytes`, it never decreases. */
  appendedBytes = 0;
  appendedRows = 0;
  readonly #fileBytes: number;
  quotaBytes: number;
  readonly #unwrittenBytesMax: number;
  readonly #counters: DiskCounters;
  readonly #heldFiles: HeldFiles;
  readonly #openComponents: () => StoreComponents;
  #components: StoreComponents;
  /**
   * The old files, if `replace` could not open the new ones. `#heldFiles` owns them now, so `close` must skip them.
   * Closing a descriptor twice could close a socket or another file that has been given its number since.
   */
  #replaced: ValueFiles | undefined;
  #scanBuffer = noBytes;
  readonly #block = new Block();
  /** Number of rows in the value file before `#block`. */
  #rowsBefore = 0;
  /** Callbacks that close a replaced store's resources once no view is open. */
  #afterViews: (() => void)[] = [];

  constructor(folder: string, options: StoredValuesOptions) {
    const { io = nodeIo } = options;
    this.io = io;
    this.space = options.space;
    this.#counters = options.counters ?? new DiskCounters();
    this.quotaBytes = options.quotaBytes ?? Number.POSITIVE_INFINITY;
    // Space in the last file cannot be reclaimed, so keep that file small relative to the quota.
    this.#fileBytes = Math.min(
      options.fileBytes ?? io.scaled(defaultFileBytes),
      Math.max(fileBytesMin, this.quotaBytes / 16),
    );
    this.#unwrittenBytesMax = options.unwrittenBytesMax ?? Number.POSITIVE_INFINITY;
    const { cacheBytes = cacheSizesMax.valueBytes } = options;
    const freeBytes = () => options.reserve?.spareBytes() ?? freeBytesOf(folder, io);
    this.#heldFiles = new HeldFiles(freeBytes, () => io.nowMs(), this.#counters);
    this.#openComponents = () =>
      openComponents(options, cacheBytes, {
        io,
        folder,
        fileBytes: this.#fileBytes,
        heldFiles: this.#heldFiles,
        counters: this.#counters,
        freeBytes,
        appendedBytes: () => this.appendedBytes,
        isLive: (main, sub) => this.#findLive(main, sub),
        isNearQuota: () => this.#isNearQuota(),
      });
    this.#components = this.#openComponents();
    try {
      this.#prepareAppends();
    } catch (cause) {
      // The last block is damaged. Close the files, because the process keeps running while a repair quarantines them.
      this.#components.catalog.close();
      this.#components.valueFiles.close();
      throw cause;
    }
  }

  get #writer(): BlockWriter {
    return this.#components.appender.writer;
  }

  /**
   * Whether to reclaim space early, because etcd alerts compare the database size with the quota. Reclaiming under 10%
   * is not worth the copying, and gains nothing while a view holds the old files.
   */
  #isNearQuota(): boolean {
    const size = this.sizeBytes();
    if (size <= nearQuotaShare * this.quotaBytes || this.#heldFiles.hasViews) return false;
    return size - this.sizeInUseBytes() > Math.max(size, this.quotaBytes) / 10;
  }

  append(main: number, sub: number, tombstone: boolean, value: Bytes): void {
    const writer = this.#writer;
    const { lastMain, lastSub } = writer;
    const isAscending = main > lastMain || (main === lastMain && sub > lastSub);
    check(isAscending, 'revisions are appended in ascending order');
    if (!writer.fits(value.length)) {
      this.#finishBlock();
      if (this.unwrittenBytes > this.#unwrittenBytesMax) this.#components.changes.spill();
    }
    this.#components.appender.add(main, sub, tombstone, value);
  }

  get(main: number, sub: number): Bytes | undefined {
    return this.#findLive(main, sub) ? this.#block.value() : undefined;
  }

  /** Moves `#block` to a revision. Returns false if it is dropped, or the store never had it. */
  #findLive(main: number, sub: number): boolean {
    const valueFile = this.#locate(main, sub);
    if (valueFile === undefined || !this.#block.find(main, sub)) return false;
    return valueFile.droppedRows === 0 || !valueFile.isDropped(this.#rowsBefore + this.#block.position);
  }

  scan(main: number, sub: number, endMain: number, visit: ValueVisitor): void {
    const reader = this.#beginScan(main, sub);
    reader.visitRows(endMain, visit);
    this.#scanBuffer = reader.buffer;
  }

  scanPacked(
    main: number,
    sub: number,
    endMain: number,
    visit: ValueVisitor<Bytes | CompressedValue>,
    blocks?: BlockVisitor,
  ): void {
    const reader = this.#beginScan(main, sub, blocks);
    reader.visitRows(endMain, visit, new PackedValue(reader.block));
    this.#scanBuffer = reader.buffer;
  }

  #beginScan(main: number, sub: number, blocks?: BlockVisitor): ScanReader {
    const { valueFiles, changes } = this.#components;
    const reader = new ScanReader(valueFiles.all, changes.blocks, this.#writer);
    // A visitor may begin another scan, which then gets its own buffer.
    reader.buffer = this.#scanBuffer;
    this.#scanBuffer = noBytes;
    reader.takeBlock = blocks;
    reader.begin(main, sub);
    return reader;
  }

  drop(main: number, sub: number, _tombstone: boolean, length?: number): void {
    if (length !== undefined && this.#dropDense(main, sub, length)) return;
    const valueFile = this.#locate(main, sub);
    if (valueFile === undefined || !this.#block.find(main, sub)) return;
    const bytes = rowHeaderBytes + this.#block.valueLength;
    this.#components.changes.drop(valueFile, this.#rowsBefore + this.#block.position, bytes);
  }

  getRecord(bucket: string, key: Bytes): Bytes | undefined {
    return this.#components.catalog.get(bucket, key);
  }

  setRecord(bucket: string, key: Bytes, value: Bytes): void {
    this.#components.catalog.set(bucket, key, value);
  }

  deleteRecord(bucket: string, key: Bytes): void {
    this.#components.catalog.set(bucket, key, undefined);
  }

  scanRecords(bucket: string, visit: RecordVisitor, from = noBytes): void {
    this.#components.catalog.scan(bucket, from, visit);
  }

  view(onEvicted: () => void): StoredView {
    this.#finishBlock();
    const { catalog, valueFiles, changes } = this.#components;
    const view: StoredView = new StoredView({
      valueFiles: [...valueFiles.all],
      unwritten: changes.blocks,
      writer: this.#writer,
      catalogRecords: catalog.view(),
      nowMs: () => this.io.nowMs(),
      onClosed: () => {
        this.#heldFiles.removeView(view);
        if (!this.#heldFiles.hasViews) for (const close of this.#afterViews.splice(0)) close();
      },
    });
    this.#heldFiles.addView(view, onEvicted);
    return view;
  }

  shrinkBelow(bytes: number): boolean {
    const inUse = this.sizeInUseBytes();
    if (inUse >= bytes) return false;
    while (inUse + this.#heldFiles.bytes >= bytes) this.#heldFiles.evictOldest();
    return true;
  }

  commit(done: () => void): void {
    this.#finishBlock();
    const { catalog, changes, committer } = this.#components;
    committer.commit({ ...changes.seal(), records: catalog.seal(), done });
  }

  /** The value files, or undefined while the store is closing or being replaced. A replacement creates a new object. */
  get files(): ValueFiles | undefined {
    const { collector, valueFiles } = this.#components;
    return collector.isStopped ? undefined : valueFiles;
  }

  /** The catalog's open file. Undefined while the store is closing, or the store or that file is being replaced. */
  get manifest(): Manifest | undefined {
    const { catalog } = this.#components;
    return this.files === undefined || catalog.isSwitching ? undefined : catalog.manifest;
  }

  /** See `Catalog.rewrite`. */
  rewriteCatalog(failed: () => void): void {
    this.#components.catalog.rewrite(failed);
  }

  /** The number of open value files, including those that only views use. */
  get openFiles(): number {
    return this.#components.valueFiles.all.length + this.#heldFiles.count;
  }

  sizeBytes(): number {
    const { catalog, valueFiles } = this.#components;
    return catalog.sizeBytes + valueFiles.bytes + this.#heldFiles.bytes;
  }

  get diskBytes(): number {
    const { valueFiles, catalog } = this.#components;
    return valueFiles.all.reduce(
      (bytes, file) => bytes + file.writtenBytes,
      catalog.manifest.length + this.#counters.heldBytes,
    );
  }

  get backlogBytes(): number {
    return this.#components.collector.backlog.deadBytes;
  }

  /** The size of the dropped rows in files that also have live ones. Only a copy can free that space. */
  get sparseBytes(): number {
    const sparse = this.#components.valueFiles.all.filter((file) => file.droppedRows < file.rows);
    return sparse.reduce((bytes, file) => bytes + file.droppedBytes, 0);
  }

  /** The size of finished blocks that are not written yet. */
  get unwrittenBytes(): number {
    return this.#components.changes.bytes;
  }

  get memoryBytes(): number {
    const { valueFiles, catalog } = this.#components;
    return valueFiles.all.reduce((bytes, file) => bytes + file.memoryBytes, catalog.memoryBytes);
  }

  sizeInUseBytes(): number {
    // Do not derive this from `sizeBytes`, which still counts files that a copy is replacing.
    let total = this.#components.catalog.sizeBytes;
    for (const valueFile of this.#components.valueFiles.all) total += valueFile.plainBytes - valueFile.droppedBytes;
    return Math.round(total);
  }

  /** Returns the space of all dropped revisions to the file system, and erases their data, in the background. */
  defragment(done: CollectCallback): void {
    const { appender, collector } = this.#components;
    if (collector.isStopped) {
      // Another store is about to replace this one, so there is nothing to reclaim.
      collector.collectAll(done);
      return;
    }
    this.#finishBlock();
    try {
      appender.startOver();
    } catch (cause) {
      this.io.soon(() => done(errorText(cause)));
      return;
    }
    collector.collectAll(done);
    this.commit(() => {});
  }

  /** Closes the files once no commit is running. Changes that were not committed are lost. */
  async close(): Promise<void> {
    await stopComponents(this.#components);
    const { catalog, valueFiles } = this.#components;
    this.#heldFiles.closeViews();
    catalog.close();
    if (valueFiles !== this.#replaced) valueFiles.close();
  }

  /**
   * Switches to the contents that `swap` puts into the folder. Nothing else may use the store until the promise
   * settles. Open views keep showing the old contents, except on Windows, where they are lost.
   */
  async replace(swap: () => void): Promise<void> {
    await stopComponents(this.#components);
    const { catalog, valueFiles, collector } = this.#components;
    if (!canMoveOpenFiles()) this.#heldFiles.evictAll();
    this.#heldFiles.markUnlinked();
    this.#heldFiles.add(valueFiles.all, (valueFile) => valueFile.close());
    this.#replaced = valueFiles;
    if (this.#heldFiles.hasViews) this.#afterViews.push(() => catalog.close());
    else catalog.close();
    swap();
    this.#components = this.#openComponents();
    this.#replaced = undefined;
    this.#prepareAppends();
    // Complete pending defragmentations, because the old contents have been discarded.
    collector.finishRequests();
  }

  /** Prepares for appends at startup. They go to the last value file, and must follow its last revision. */
  #prepareAppends(): void {
    const { valueFiles, appender } = this.#components;
    const last = valueFiles.all.at(-1);
    if (last !== undefined && last.index.count > 0) {
      const block = last.index.count - 1;
      check(
        this.#locate(last.index.mainOf(block), last.index.subOf(block)) === last,
        'the last block is found by its first revision',
      );
      for (; this.#block.hasRow; this.#block.next()) {
        this.#writer.lastMain = this.#block.main;
        this.#writer.lastSub = this.#block.sub;
      }
    }
    appender.begin();
  }

  #finishBlock(): void {
    const writer = this.#writer;
    if (writer.isEmpty) return;
    this.appendedBytes += writer.length;
    this.appendedRows += writer.rows;
    this.#components.appender.finishBlock();
  }

  /** Opens `#block` on the only block that can contain (main, sub), at any row. Returns its value file. */
  #locate(main: number, sub: number): ValueFile | undefined {
    const { valueFiles, cache } = this.#components;
    const writer = this.#writer;
    const isInUnfinishedBlock =
      !writer.isEmpty && (main > writer.firstMain || (main === writer.firstMain && sub >= writer.firstSub));
    if (isInUnfinishedBlock) {
      this.#rowsBefore = valueFiles.last.rows;
      writer.open(this.#block);
      return valueFiles.last;
    }
    const valueFile = valueFileOf(valueFiles.all, main, sub);
    if (valueFile === undefined) return undefined;
    const block = valueFile.index.find(main, sub);
    this.#rowsBefore = valueFile.index.rowsBefore(block);
    cache.read(valueFile, block, this.#block);
    return valueFile;
  }

  /** Fast path: drops a row of a dense block without a read, because the revision gives the row's position. */
  #dropDense(main: number, sub: number, length: number): boolean {
    const { valueFiles, changes } = this.#components;
    const valueFile = valueFileOf(valueFiles.all, main, sub);
    if (valueFile === undefined || sub !== 0) return false;
    const { index } = valueFile;
    const block = index.find(main, sub);
    const position = main - index.mainOf(block);
    const rows = valueFile.rowsOf(block);
    if (!index.isDense(block) || position >= rows) return false;
    const bytes = rowHeaderBytes + length + blockHeaderBytes / rows;
    changes.drop(valueFile, index.rowsBefore(block) + position, bytes);
    return true;
  }
}
