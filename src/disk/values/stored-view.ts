/**
 * Stored values as they were at one moment. Value files only grow, and rows are only marked as dropped. A view
 * therefore copies just these marks and the list of files. The files are kept until the view is closed.
 */
import { noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { RecordVisitor, ValuesView, ValueVisitor } from '../../mvcc/value-store.js';
import { hasBit } from './block-index.js';
import type { BlockWriter } from './block-writer.js';
import type { RecordsView } from './catalog.js';
import { type DroppedRows, ScanReader } from './scan-reader.js';
import type { ValueFile } from './value-file.js';
import type { UnwrittenBlock } from './write-blocks.js';

export interface StoredViewDeps {
  readonly valueFiles: readonly ValueFile[];
  readonly unwritten: readonly UnwrittenBlock[];
  readonly writer: BlockWriter;
  /** What the catalog stores beside the rows, such as leases and members. */
  readonly catalogRecords: RecordsView;
  readonly onClosed: () => void;
  nowMs(): number;
}

export class StoredView implements ValuesView {
  readonly #deps: StoredViewDeps;
  readonly #reader: ScanReader;
  /** Each value file's row count and dropped rows when the view was opened. */
  readonly #rows = new Map<ValueFile, number>();
  readonly #dropped = new Map<ValueFile, DroppedRows & { readonly bits: Uint32Array }>();
  #recordsClosed = false;
  #closed = false;
  lastReadMs: number;

  constructor(deps: StoredViewDeps) {
    this.#deps = deps;
    this.lastReadMs = deps.nowMs();
    this.#reader = new ScanReader(
      deps.valueFiles,
      deps.unwritten,
      deps.writer,
      (file) => this.#dropped.get(file) as DroppedRows,
    );
    for (const valueFile of deps.valueFiles) {
      this.#rows.set(valueFile, valueFile.rows);
      const bits = valueFile.copyDroppedBits();
      this.#dropped.set(valueFile, {
        bits,
        droppedRows: valueFile.droppedRows,
        droppedWord: (word) => bits[word] ?? 0,
      });
    }
  }

  /** Whether the view includes the value file. */
  holds(valueFile: ValueFile): boolean {
    return this.#rows.has(valueFile);
  }

  droppedIn(valueFile: ValueFile): Uint32Array {
    return this.#dropped.get(valueFile)?.bits as Uint32Array;
  }

  /** Records activity for a caller that reads the files directly. Returns false if the view is closed. */
  markRead(): boolean {
    this.lastReadMs = this.#deps.nowMs();
    return !this.#closed;
  }

  scan(main: number, sub: number, endMain: number, visit: ValueVisitor, lengthsOnly = false): void {
    check(!this.#closed, 'a view is not read after it is closed');
    this.lastReadMs = this.#deps.nowMs();
    const reader = this.#reader;
    for (reader.begin(main, sub); reader.hasBlock; reader.nextBlock()) {
      const { block, valueFile, rowsBefore } = reader;
      const rows = this.#rows.get(valueFile) as number;
      const dropped = this.droppedIn(valueFile);
      for (; block.hasRow; block.next()) {
        const row = rowsBefore + block.position;
        const rowMain = block.main;
        if (row >= rows || rowMain >= endMain) return;
        if (hasBit(dropped, row)) {
          reader.skipRow();
          continue;
        }
        const value = lengthsOnly ? block.placeholder() : block.value();
        if (!visit(rowMain, block.sub, block.isTombstone, value, reader.takeSkippedBytes())) return;
      }
    }
  }

  scanRecords(bucket: string, visit: RecordVisitor, from = noBytes): void {
    this.#deps.catalogRecords.scan(bucket, from, visit);
  }

  closeRecords(): void {
    if (this.#recordsClosed) return;
    this.#recordsClosed = true;
    this.#deps.catalogRecords.close();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.closeRecords();
    this.#deps.onClosed();
  }
}
