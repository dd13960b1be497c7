/**
 * Builds one tree of a bbolt file from entries in key order. A node is written to its pages as soon as it is full, so
 * only one open node per level is held in memory.
 *
 *     level 2                [ a  m ]           the root, written last
 *     level 1        [ a  e ]   ...   [ m  p ]  filled as the leaves below are finished
 *     leaves      [a b c] [e f]  ...  [m n] [p]
 *
 * Without an `output`, it does a dry run that tracks only sizes, and assigns the same pages. The split rules follow
 * bbolt's `node.splitIndex` with a fill of 0.9, as in etcd's own `key` bucket.
 *
 * Invariant: every node except the last leaf holds at least two entries. bbolt reads a branch with one child, but panics
 * when it deletes below it. So the last node of a level joins the open branch above it, even if that is full.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { elementBytes, keyBytesMax, pageFlag, pageHeaderBytes } from './format.js';

const entriesMin = 2;
const fillPercent = 0.9;
/** Keys up to this length are copied by a loop, which is faster than a call. */
const shortBytes = 32;

/** Receives finished nodes in page order. */
export interface NodeOutput {
  /** Returns zeroed memory for a node of `pages` pages. */
  takePages(pages: number): Bytes;
}

class OpenNode {
  count = 0;
  sizeBytes = pageHeaderBytes;
  /** Number of finished nodes on this level. */
  finishedCount = 0;
  firstKeyBytes = 0;
  keySizes = new Uint32Array(64);
  valueSizes = new Uint32Array(64);
  /** The flags of each entry in a leaf, or its page in a branch. */
  flagsOrPages = new Float64Array(64);
  /** Keys and values, one after another. */
  data: Bytes = noBytes;
  dataBytes = 0;

  reserve(keyBytes: number, sizeBytes: number): void {
    if (this.count === 0) this.firstKeyBytes = keyBytes;
    this.#ensureElementCapacity();
    this.count++;
    this.sizeBytes += sizeBytes;
  }

  #ensureElementCapacity(): void {
    if (this.count < this.keySizes.length) return;
    const grow = <T extends Uint32Array | Float64Array>(array: T, into: T): T => {
      into.set(array);
      return into;
    };
    this.keySizes = grow(this.keySizes, new Uint32Array(2 * this.count));
    this.valueSizes = grow(this.valueSizes, new Uint32Array(2 * this.count));
    this.flagsOrPages = grow(this.flagsOrPages, new Float64Array(2 * this.count));
  }

  ensureCapacity(bytes: number): void {
    const neededBytes = this.dataBytes + bytes;
    if (neededBytes <= this.data.length) return;
    const larger = new Uint8Array(Math.max(neededBytes, 2 * this.data.length, 4096));
    larger.set(this.data.subarray(0, this.dataBytes));
    this.data = larger;
  }

  clear(): void {
    // Release a large buffer once it is mostly unused.
    if (this.data.length > Math.max(1 << 20, 4 * this.dataBytes)) this.data = noBytes;
    this.count = 0;
    this.sizeBytes = pageHeaderBytes;
    this.firstKeyBytes = 0;
    this.dataBytes = 0;
  }
}

export class TreeBuilder {
  readonly #pageBytes: number;
  readonly #threshold: number;
  readonly #output: NodeOutput | undefined;
  readonly #levels: OpenNode[] = [];
  #leaf: OpenNode;
  /** The next free page. */
  nextPage: number;

  constructor(pageBytes: number, firstPage: number, output: NodeOutput | undefined) {
    this.#pageBytes = pageBytes;
    this.#threshold = Math.floor(pageBytes * fillPercent);
    this.#output = output;
    this.nextPage = firstPage;
    this.#leaf = this.#level(0);
  }

  /** Adds an entry by its sizes only. */
  count(keyBytes: number, valueBytes: number): void {
    check(keyBytes > 0 && keyBytes <= keyBytesMax, 'a key of a bucket has 1 to 32768 bytes');
    const sizeBytes = elementBytes + keyBytes + valueBytes;
    this.#splitIfFull(0, this.#leaf, sizeBytes);
    this.#leaf.reserve(keyBytes, sizeBytes);
  }

  /** Adds an entry with its content. `flags` is `bucketFlag` for a bucket. */
  add(key: Bytes, value: Bytes, flags: number): void {
    const keyBytes = key.length;
    const valueBytes = value.length;
    this.count(keyBytes, valueBytes);
    const leaf = this.#leaf;
    const at = leaf.count - 1;
    leaf.keySizes[at] = keyBytes;
    leaf.valueSizes[at] = valueBytes;
    leaf.flagsOrPages[at] = flags;
    leaf.ensureCapacity(keyBytes + valueBytes);
    copyShort(key, keyBytes, leaf.data, leaf.dataBytes);
    leaf.data.set(value, leaf.dataBytes + keyBytes);
    leaf.dataBytes += keyBytes + valueBytes;
  }

  /** The size of the tree if it consists of a single leaf of at most `maxBytes`. Undefined otherwise. */
  inlineSizeBytes(maxBytes: number): number | undefined {
    const leaf = this.#leaf;
    return leaf.finishedCount === 0 && leaf.sizeBytes <= maxBytes ? leaf.sizeBytes : undefined;
  }

  /** Writes the only leaf into `page` instead of into pages of its own, and starts a new tree. */
  finishInline(page: Bytes): void {
    if (this.#output !== undefined) writeNode(page, 0, 0, this.#leaf, true);
    this.#leaf.clear();
  }

  /** Finishes all nodes, returns the root page, and starts a new tree. */
  finish(): number {
    for (let level = 0; ; level++) {
      const node = this.#level(level);
      if (node.finishedCount === 0) {
        const root = this.#finishNode(level, node);
        for (const each of this.#levels) each.finishedCount = 0;
        return root;
      }
      this.#flushNode(level, node, true);
    }
  }

  #level(level: number): OpenNode {
    const node = this.#levels[level];
    if (node !== undefined) return node;
    const added = new OpenNode();
    this.#levels.push(added);
    return added;
  }

  /** Starts a new node on a level if the open one has no space for the entry. */
  #splitIfFull(level: number, node: OpenNode, sizeBytes: number): void {
    if (node.count >= entriesMin && node.sizeBytes + sizeBytes > this.#threshold) this.#flushNode(level, node, false);
  }

  /** Finishes a node that is not the root, and adds it to the level above. */
  #flushNode(level: number, node: OpenNode, isLast: boolean): void {
    const keyBytes = node.firstKeyBytes;
    const firstKey = this.#output === undefined ? noBytes : node.data.slice(0, keyBytes);
    const page = this.#finishNode(level, node);
    const parent = this.#level(level + 1);
    if (!isLast) this.#splitIfFull(level + 1, parent, elementBytes + keyBytes);
    parent.reserve(keyBytes, elementBytes + keyBytes);
    if (this.#output === undefined) return;
    const at = parent.count - 1;
    parent.keySizes[at] = keyBytes;
    parent.valueSizes[at] = 0;
    parent.flagsOrPages[at] = page;
    parent.ensureCapacity(keyBytes);
    parent.data.set(firstKey, parent.dataBytes);
    parent.dataBytes += keyBytes;
  }

  #finishNode(level: number, node: OpenNode): number {
    const page = this.nextPage;
    const pages = Math.max(1, Math.ceil(node.sizeBytes / this.#pageBytes));
    if (this.#output !== undefined) writeNode(this.#output.takePages(pages), page, pages - 1, node, level === 0);
    this.nextPage += pages;
    node.finishedCount++;
    node.clear();
    return page;
  }
}

function writeNode(into: Bytes, page: number, overflow: number, node: OpenNode, isLeaf: boolean): void {
  const { count, keySizes, valueSizes, flagsOrPages } = node;
  const view = new DataView(into.buffer, into.byteOffset, into.length);
  setUint64(view, 0, page);
  view.setUint16(8, isLeaf ? pageFlag.leaf : pageFlag.branch, true);
  view.setUint16(10, count, true);
  view.setUint32(12, overflow, true);
  let at = pageHeaderBytes;
  let data = pageHeaderBytes + count * elementBytes;
  const dataStart = data;
  for (let i = 0; i < count; i++) {
    const keyBytes = keySizes[i] as number;
    const valueBytes = valueSizes[i] as number;
    if (isLeaf) {
      view.setUint32(at, flagsOrPages[i] as number, true);
      view.setUint32(at + 4, data - at, true);
      view.setUint32(at + 8, keyBytes, true);
      view.setUint32(at + 12, valueBytes, true);
    } else {
      view.setUint32(at, data - at, true);
      view.setUint32(at + 4, keyBytes, true);
      setUint64(view, at + 8, flagsOrPages[i] as number);
    }
    at += elementBytes;
    data += keyBytes + valueBytes;
  }
  into.set(node.data.subarray(0, node.dataBytes), dataStart);
}

function setUint64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % 0x1_0000_0000, true);
  view.setUint32(at + 4, Math.floor(value / 0x1_0000_0000), true);
}

function copyShort(from: Bytes, length: number, into: Bytes, at: number): void {
  if (length > shortBytes) into.set(from, at);
  else for (let i = 0; i < length; i++) into[at + i] = from[i] as number;
}
