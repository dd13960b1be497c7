/**
 * The nodes of the v2 store on disk, and their values in memory. Each change is appended as a row to a large record, a
 * page. One record per node would make the catalog rewrite 4 KiB for each change.
 *
 *     page 7: /a=1  /b=1        page 8: /a=2  /c=1        page 9: /c removed
 *
 * Reading the pages in order gives the tree. While more than half of the journal is out of date, its oldest page is
 * dropped, and its live rows (here `/b`) are appended again. That also frees the memory of old values, so the garbage
 * collector never sees them.
 *
 * Rule: pages are dropped oldest first. So a node's removal row outlives its earlier rows. Rule: a row never changes,
 * so its value can still be read after its node has been updated.
 */
import { type Bytes, concatBytes, noBytes, uint64Bytes, uint64Of, utf8 } from '../base/bytes.js';
import { buckets } from '../mvcc/buckets.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { writeAscii } from '../wire/ascii.js';
import { Writer } from '../wire/proto/writer.js';
import { type Node, nodeBytes, noPage } from './node.js';
import { type Change, readLegacyRow, readRows, rowBytesMax, writeRow } from './page-rows.js';

/** A page's key is this prefix and its number. */
export const pagePrefix = utf8('n~');
/** All sizes in this file are in-memory estimates, as in `Node.bytes`. */
const pageBytesMax = 128 * 1024;
/** Each write moves up to this many live bytes plus twice the new bytes, so it stays short but keeps up with writes. */
const movedBytesMin = 1024 * 1024;
/** Pages are written one after another into buffers of this size. */
const bufferBytes = 256 * 1024;

interface Page {
  /** A node whose `page` is this ID has its latest row here. */
  readonly id: number;
  readonly nodes: Node[];
  bytes: number;
  /** Undefined until the page is written. */
  key: Bytes | undefined;
  /** What will be written, once the page is closed. */
  rows: Bytes;
}

export class Journal {
  readonly #values: ValueStore;
  readonly #out = new Writer(0);
  /** Oldest first. */
  #pages: Page[] = [];
  /** The page being appended to, and where it begins in `#out`. */
  #openPage: Page | undefined;
  #openAt = 0;
  #bytes = 0;
  /** `#bytes` after the last `write`. */
  #writtenBytes = 0;
  #lastId = noPage;
  /** The number in the key of the newest page. */
  #lastNumber = 0;

  constructor(values: ValueStore) {
    this.#values = values;
  }

  /** Clears the state in memory, but not the records. */
  clear(): void {
    this.#pages = [];
    this.#openPage = undefined;
    this.#bytes = 0;
    this.#writtenBytes = 0;
  }

  /**
   * Appends a row. After a removal, the caller must set `page` to `noPage` on the node and its descendants before the
   * next `write`.
   */
  append(change: Change): void {
    const page = this.#beginRow(rowBytesMax(change));
    writeRow(this.#out, change);
    this.#trackRow(page, change);
    if (page.bytes >= pageBytesMax) this.#closePage();
  }

  #beginRow(bytesMax: number): Page {
    const out = this.#out;
    if (out.at + bytesMax > out.bytes.length) {
      this.#closePage();
      out.bytes = new Uint8Array(Math.max(bytesMax, bufferBytes));
      out.reset();
    }
    if (this.#openPage === undefined) this.#openAt = out.at;
    writeAscii(out, this.#openPage === undefined ? '[' : ',');
    this.#openPage ??= this.#addPage(undefined);
    return this.#openPage;
  }

  #closePage(): void {
    if (this.#openPage === undefined) return;
    writeAscii(this.#out, ']');
    this.#openPage.rows = this.#out.bytes.subarray(this.#openAt, this.#out.at);
    this.#openPage = undefined;
  }

  /** Drops stale pages, then writes the remaining new ones. `liveBytes` is the size of all nodes. */
  write(liveBytes: number): void {
    this.#closePage();
    this.#dropOldest(2 * liveBytes, movedBytesMin + 2 * (this.#bytes - this.#writtenBytes));
    this.#closePage();
    this.#writtenBytes = this.#bytes;
    for (const page of this.#pages.slice(this.#pages.findLastIndex(({ key }) => key !== undefined) + 1)) {
      page.key = concatBytes([pagePrefix, uint64Bytes(++this.#lastNumber)]);
      this.#values.setRecord(buckets.v2, page.key, page.rows);
      page.rows = noBytes;
    }
  }

  #dropOldest(totalBytesMax: number, movedBytesMax: number): void {
    const count = this.#pages.length;
    let dropped = 0;
    for (let movedBytes = 0; dropped < count && this.#bytes > totalBytesMax && movedBytes < movedBytesMax; dropped++) {
      const { key, id, nodes, bytes } = this.#pages[dropped] as Page;
      for (const node of nodes) {
        if (node.page !== id) continue;
        this.append(node);
        movedBytes += node.bytes;
      }
      if (key !== undefined) this.#values.deleteRecord(buckets.v2, key);
      this.#bytes -= bytes;
    }
    this.#pages.splice(0, dropped);
  }

  /**
   * Reads the next record, and returns the number of its rows. `replay` applies a change to the tree, and returns the
   * tree's own node for it.
   */
  load(key: Bytes, value: Bytes, replay: (change: Change) => Change): number {
    const isPage = key[1] === pagePrefix[1];
    if (isPage) this.#lastNumber = uint64Of(key.subarray(pagePrefix.length));
    const rows = isPage ? readRows(value.slice()) : [readLegacyRow(key, value)];
    const page = this.#addPage(key.slice());
    for (const row of rows) this.#trackRow(page, replay(row));
    this.#writtenBytes = this.#bytes;
    return rows.length;
  }

  #addPage(key: Bytes | undefined): Page {
    const page = { id: ++this.#lastId, nodes: [], bytes: 0, key, rows: noBytes };
    this.#pages.push(page);
    return page;
  }

  #trackRow(page: Page, change: Change): void {
    const bytes = typeof change === 'string' ? nodeBytes(change, 0) : change.bytes;
    page.bytes += bytes;
    this.#bytes += bytes;
    if (typeof change === 'string') return;
    change.page = page.id;
    page.nodes.push(change);
  }
}
