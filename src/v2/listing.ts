/** Streams a read's response in chunks. Register it with `Listings` if the store may change between chunks. */
import { type Bytes, noBytes } from '../base/bytes.js';
import { AsciiLiteral, writeAscii } from '../wire/ascii.js';
import { Writer } from '../wire/proto/writer.js';
import type { Listings } from './listings.js';
import type { Content, Node } from './node.js';
import { writeAfterValue, writeBeforeValue, writeHead, writeNode, writeTail } from './node-json.js';

/** How much of a directory is listed. */
export interface ListOptions {
  /** All levels below it, instead of one. */
  readonly recursive: boolean;
  readonly sorted: boolean;
}

/** The point in time that a listing shows. */
export interface ReadPoint {
  readonly listings: Listings;
  readonly index: number;
  readonly nowMs: number;
}

/** A directory whose children are being written. */
interface OpenDirectory {
  readonly content: Content;
  readonly children: readonly Node[];
  next: number;
}

const typicalNodeBytes = 128;
const out = new Writer();
const beforeNode = new AsciiLiteral('{"action":"get","node":');

export class Listing {
  readonly path: string;
  readonly #options: ListOptions;
  readonly #readPoint: ReadPoint;
  readonly #open: OpenDirectory[] = [];
  /** The requested node, until its output starts. */
  #top: Node | undefined;
  /** The file whose value is too long for one chunk, and the part of the value that is left. */
  #file: Content | undefined;
  #rest = noBytes;

  constructor(node: Node, scope: ListOptions, readPoint: ReadPoint) {
    this.path = node.path;
    this.#options = scope;
    this.#readPoint = readPoint;
    this.#top = node;
  }

  get index(): number {
    return this.#readPoint.index;
  }

  get isComplete(): boolean {
    return this.#top === undefined && this.#file === undefined && this.#open.length === 0;
  }

  /** Writes up to `max` more nodes, or fewer if they are large. All listings reuse the returned buffer. */
  take(max: number): Bytes {
    const bytesMax = max * typicalNodeBytes;
    out.reset();
    if (this.#top !== undefined) {
      beforeNode.writeTo(out);
      this.#begin(this.#top, true, bytesMax);
      this.#top = undefined;
    }
    for (let left = max; left > 0 && out.at < bytesMax; left--) {
      if (this.#file !== undefined) {
        this.#continueValue(this.#file, bytesMax - out.at);
        continue;
      }
      const last = this.#open.at(-1);
      if (last === undefined) break;
      const child = last.children[last.next];
      if (child === undefined) this.#end(last);
      else {
        if (last.next++ > 0) writeAscii(out, ',');
        this.#begin(child, this.#options.recursive, bytesMax);
      }
    }
    if (this.isComplete) writeAscii(out, '}\n');
    return out.bytes.subarray(0, out.at);
  }

  #begin(node: Node, isListed: boolean, bytesMax: number): void {
    const { listings, index, nowMs } = this.#readPoint;
    const content = listings.contentAt(node, index);
    const { bytes, start, end } = content.value;
    if (end - start > bytesMax) {
      writeBeforeValue(out, node);
      this.#file = content;
      this.#rest = bytes.subarray(start, end);
      return;
    }
    const hasChildren = isListed && node.children !== undefined;
    const children = hasChildren ? listings.childrenAt(node, index).list(this.#options.sorted) : [];
    if (children.length === 0) return writeNode(out, node, content, nowMs);
    writeHead(out, node, content, nowMs);
    writeAscii(out, ',"nodes":[');
    this.#open.push({ content, children, next: 0 });
  }

  #continueValue(file: Content, freeBytes: number): void {
    const length = Math.min(freeBytes, this.#rest.length);
    out.raw(this.#rest, 0, length);
    this.#rest = length === this.#rest.length ? noBytes : this.#rest.subarray(length);
    if (this.#rest.length > 0) return;
    writeAfterValue(out, file, this.#readPoint.nowMs);
    writeTail(out, file);
    this.#file = undefined;
  }

  #end({ content }: OpenDirectory): void {
    writeAscii(out, ']');
    writeTail(out, content);
    this.#open.pop();
  }
}
