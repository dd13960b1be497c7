/**
 * Writes a bbolt file from front to back in one stream. The caller passes all entries twice, in the same order.
 *
 *     const plan = new BoltPlan();      plan.begin(name); plan.count(...)...    sizes only: file length and root page
 *     const writer = new BoltWriter(plan.end());
 *     writer.begin(name); writer.add(key, value)...; writer.end();              pages, in file order
 *
 * Buckets must be ordered by name, and entries by key. As in bbolt, a bucket of up to a quarter page is inline.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { bucketFlag, bucketHeaderBytes, writeMeta } from './format.js';
import { type NodeOutput, TreeBuilder } from './tree-builder.js';

export const defaultPageBytes = 4096;
const metaPages = 2;
/** The newest meta page has an even transaction id and is the first page, as bbolt would have written it. */
const txid = 2n;

export interface BoltLayout {
  readonly pageBytes: number;
  readonly pages: number;
  readonly root: number;
  readonly sizeBytes: number;
}

interface Bucket {
  readonly name: Bytes;
  /** The bucket's value in the tree of buckets. */
  readonly value: Bytes;
}

/** Tracks the open bucket and the finished ones. Used by both `BoltPlan` and `BoltWriter`. */
class BucketsBuilder {
  readonly tree: TreeBuilder;
  readonly #inlineBytesMax: number;
  readonly #done: Bucket[] = [];
  #openName: Bytes | undefined;

  constructor(pageBytes: number, output: NodeOutput | undefined) {
    this.tree = new TreeBuilder(pageBytes, metaPages, output);
    this.#inlineBytesMax = pageBytes / 4;
  }

  begin(name: Bytes): void {
    this.finishOpen();
    this.#openName = name;
  }

  finishOpen(): void {
    const name = this.#openName;
    if (name === undefined) return;
    this.#openName = undefined;
    const inlineBytes = this.tree.inlineSizeBytes(this.#inlineBytesMax);
    const value = new Uint8Array(bucketHeaderBytes + (inlineBytes ?? 0));
    if (inlineBytes !== undefined) this.tree.finishInline(value.subarray(bucketHeaderBytes));
    else new DataView(value.buffer).setBigUint64(0, BigInt(this.tree.finish()), true);
    this.#done.push({ name, value });
  }

  /** Adds all buckets to the root tree, and returns its page. */
  finish(addToRoot: (bucket: Bucket) => void): number {
    this.finishOpen();
    for (const bucket of this.#done) addToRoot(bucket);
    return this.tree.finish();
  }
}

export class BoltPlan {
  readonly #buckets: BucketsBuilder;
  readonly #pageBytes: number;

  constructor(pageBytes = defaultPageBytes) {
    this.#pageBytes = pageBytes;
    this.#buckets = new BucketsBuilder(pageBytes, undefined);
  }

  begin(name: Bytes): void {
    this.#buckets.begin(name);
  }

  count(keyBytes: number, valueBytes: number): void {
    this.#buckets.tree.count(keyBytes, valueBytes);
  }

  end(): BoltLayout {
    const { tree } = this.#buckets;
    const root = this.#buckets.finish(({ name, value }) => tree.count(name.length, value.length));
    return { pageBytes: this.#pageBytes, pages: tree.nextPage, root, sizeBytes: tree.nextPage * this.#pageBytes };
  }
}

export class BoltWriter implements NodeOutput {
  readonly #layout: BoltLayout;
  readonly #buckets: BucketsBuilder;
  readonly #pieceBytes: number;
  #piece: Bytes = noBytes;
  #used = 0;
  readonly #readyPieces: Bytes[] = [];
  /** Bytes that `take` can return now. */
  readyBytes = 0;

  /** `pieceBytes` is the maximum size of a piece from `take`. It must be a multiple of the page size. */
  constructor(layout: BoltLayout, pieceBytes = 64 * 1024) {
    this.#layout = layout;
    this.#pieceBytes = Math.max(pieceBytes, metaPages * layout.pageBytes);
    this.#buckets = new BucketsBuilder(layout.pageBytes, this);
    const { pageBytes, root, pages } = layout;
    for (const id of [0, 1])
      writeMeta(this.takePages(1), id, { pageBytes, root, highWater: pages, txid: txid - BigInt(id) });
  }

  begin(name: Bytes): void {
    this.#buckets.begin(name);
  }

  add(key: Bytes, value: Bytes): void {
    this.#buckets.tree.add(key, value, 0);
  }

  end(): void {
    const { tree } = this.#buckets;
    const root = this.#buckets.finish(({ name, value }) => tree.add(name, value, bucketFlag));
    const { pages } = this.#layout;
    check(root === this.#layout.root && tree.nextPage === pages, 'a file is written as it was planned');
    this.#seal();
  }

  /** Returns the next piece of the file, which then belongs to the caller. Undefined if no piece is ready. */
  take(): Bytes | undefined {
    const piece = this.#readyPieces.shift();
    if (piece !== undefined) this.readyBytes -= piece.length;
    return piece;
  }

  takePages(pages: number): Bytes {
    const bytes = pages * this.#layout.pageBytes;
    if (this.#used + bytes > this.#piece.length) {
      this.#seal();
      this.#piece = new Uint8Array(Math.max(bytes, this.#pieceBytes));
    }
    const taken = this.#piece.subarray(this.#used, this.#used + bytes);
    this.#used += bytes;
    return taken;
  }

  #seal(): void {
    if (this.#used === 0) return;
    // A node of large values is split, because a reader encodes and buffers each piece in full.
    for (let at = 0; at < this.#used; at += this.#pieceBytes)
      this.#readyPieces.push(this.#piece.subarray(at, Math.min(this.#used, at + this.#pieceBytes)));
    this.readyBytes += this.#used;
    this.#piece = noBytes;
    this.#used = 0;
  }
}
