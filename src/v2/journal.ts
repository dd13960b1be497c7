/**
 * The nodes of the v2 store on disk. All changes since the last commit are appended as a few large records, the pages.
 * A record for each node would make the catalog rewrite 4 KiB for each change.
 *
 *     page 7: /a=1  /b=1        page 8: /a=2  /c=1        page 9: /c removed
 *
 * Reading the pages in order gives the tree. While more than half of the journal is out of date, its oldest page is
 * dropped, and what still counts of it (here `/b`) is appended again.
 *
 * Rule: pages are dropped oldest first. So the removal of a node is kept for as long as any row of that node.
 */
import { type Bytes, concatBytes, text, uint64Bytes, uint64Of, utf8 } from '../base/bytes.js';
import { jsonText } from '../base/json.js';
import { buckets } from '../mvcc/buckets.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { Node, nodeBytes, noPage, permanent } from './node.js';

/** The key of a page is this and its number. */
export const pageMark = utf8('n~');
/** Sizes here are those of `Node.bytes`. */
const pageBytesMax = 128 * 1024;
/** One commit moves this much, in addition to twice what has changed. So it stays short, and still keeps up. */
const movedBytesMin = 1024 * 1024;
/** `Node.page` of a node that waits for the next commit. */
const nextPage = -1;

/** A node, or the path of one that was removed with everything in it. */
export type Change = Node | string;
/** A `Change` in a page, which is a JSON array of them. A directory has no value. */
type Row = [path: string, created: number, modified: number, expiresMs: number, value?: string] | string;

interface Page {
  readonly key: Bytes;
  /** The page has the latest row of those nodes whose `page` is this. */
  readonly id: number;
  readonly nodes: Node[];
  bytes: number;
}

export class Journal {
  readonly #values: ValueStore;
  #changes: Change[] = [];
  /** Oldest first. */
  #pages: Page[] = [];
  #bytes = 0;
  #lastId = noPage;
  /** The number in the key of the newest page. */
  #lastNumber = 0;

  constructor(values: ValueStore) {
    this.#values = values;
  }

  /** Forgets everything, but leaves the records. */
  clear(): void {
    this.#changes = [];
    this.#pages = [];
    this.#bytes = 0;
  }

  changed(node: Node): void {
    if (node.page !== nextPage) this.#changes.push(node);
    node.page = nextPage;
  }

  /** The caller sets `page` of the node, and of all in it, to `noPage` before the next `write`. */
  removed({ path }: Node): void {
    this.#changes.push(path);
  }

  /** `liveBytes` is the size of all nodes. */
  write(liveBytes: number): void {
    const before = this.#bytes;
    this.#append();
    this.#dropOldest(2 * liveBytes, movedBytesMin + 2 * (this.#bytes - before));
    this.#append();
  }

  #append(): void {
    const changes = this.#changes.filter((change) => typeof change === 'string' || change.page === nextPage);
    this.#changes = [];
    for (let at = 0; at < changes.length; ) {
      const page = this.#addPage(concatBytes([pageMark, uint64Bytes(++this.#lastNumber)]));
      const rows: string[] = [];
      while (at < changes.length && page.bytes < pageBytesMax) {
        const change = changes[at++] as Change;
        this.#count(page, change);
        rows.push(rowText(change));
      }
      this.#values.setRecord(buckets.v2, page.key, utf8(`[${rows.join()}]`));
    }
  }

  #dropOldest(keptBytesMax: number, movedBytesMax: number): void {
    let dropped = 0;
    let movedBytes = 0;
    for (const { key, id, nodes, bytes } of this.#pages) {
      if (this.#bytes + movedBytes <= keptBytesMax || movedBytes >= movedBytesMax) break;
      for (const node of nodes) {
        if (node.page !== id) continue;
        this.changed(node);
        movedBytes += node.bytes;
      }
      this.#values.deleteRecord(buckets.v2, key);
      this.#bytes -= bytes;
      dropped++;
    }
    this.#pages.splice(0, dropped);
  }

  /**
   * Reads the next record, and returns the number of its rows. `replay` applies a change to the tree, and returns it as
   * the tree has it.
   */
  load(key: Bytes, value: Bytes, replay: (change: Change) => Change): number {
    const isPage = key[1] === pageMark[1];
    if (isPage) this.#lastNumber = uint64Of(key.subarray(pageMark.length));
    const rows = isPage ? (JSON.parse(text(value)) as Row[]) : [singleRow(key, value)];
    const page = this.#addPage(key.slice());
    for (const row of rows) this.#count(page, replay(changeOf(row)));
    return rows.length;
  }

  #addPage(key: Bytes): Page {
    const page = { key, id: ++this.#lastId, nodes: [], bytes: 0 };
    this.#pages.push(page);
    return page;
  }

  #count(page: Page, change: Change): void {
    const bytes = typeof change === 'string' ? nodeBytes(change, '') : change.bytes;
    page.bytes += bytes;
    this.#bytes += bytes;
    if (typeof change === 'string') return;
    change.page = page.id;
    page.nodes.push(change);
  }
}

function rowText(change: Change): string {
  if (typeof change === 'string') return jsonText(change);
  const { pathJson, created, modified, expiresMs, children } = change;
  return `[${pathJson},${created},${modified},${expiresMs}${children === undefined ? `,${change.valueJson}]` : ']'}`;
}

function changeOf(row: Row): Change {
  if (typeof row === 'string') return row;
  const [path, created, modified, expiresMs, value] = row;
  return new Node(path, value === undefined, { created, modified, expiresMs, value: value ?? '' });
}

/** Earlier versions wrote a record for each node, under "n" and its path. These come before all pages. */
function singleRow(key: Bytes, json: Bytes): Row {
  type Single = { created: number; modified: number; expires?: number; value?: string };
  const { created, modified, expires = permanent, value } = JSON.parse(text(json)) as Single;
  const path = text(key.subarray(1));
  return value === undefined ? [path, created, modified, expires] : [path, created, modified, expires, value];
}
