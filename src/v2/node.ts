/** A file or a directory of the v2 store. */
import { compareBytes, noBytes, utf8 } from '../base/bytes.js';
import type { Writer } from '../wire/proto/writer.js';
import { type Escaped, unescapeJson } from './json-bytes.js';

/** A node created with an expiry before the year 2000 is permanent. Source: etcd `minExpireTime`. */
const expiresMsMin = 946_684_800_000;
export const noExpiry = 0;
/** The internal directory for v2 users and roles. It is hidden from listings, and requests for it are rejected. */
export const privateName = '_\0users';
export const privateRoot = `/${privateName}`;
export const isPrivate = (path: string): boolean =>
  path.startsWith(privateRoot) && (path[privateRoot.length] ?? '/') === '/';

/** Memory of a node in addition to its path and its value. */
const overheadBytes = 300;

export const nodeBytes = (path: string, valueBytes: number): number => overheadBytes + 2 * path.length + valueBytes;

/** `Node.page` of a node that is not in the journal, or no longer in the tree. */
export const noPage = 0;

/** The mutable fields of a node. */
export interface Content {
  readonly created: number;
  readonly modified: number;
  /** Unix milliseconds, or `noExpiry`. */
  readonly expiresMs: number;
  /** Empty for a directory. */
  readonly value: Escaped;
}

export class Node {
  /** `/a/b`; empty for the root. */
  readonly path: string;
  readonly children: Map<string, Node> | undefined;
  created = 0;
  modified = 0;
  expiresMs = noExpiry;
  /** The position in the heap of `ExpiryHeap`, or -1. */
  heapIndex = -1;
  /** The page of the `Journal` that has its latest row. */
  page = noPage;
  /** The value's location in that row. Inlined, as an object per write would become old-generation garbage. */
  #valueBuffer = noBytes;
  #valueStart = 0;
  valueBytes = 0;

  constructor(path: string, isDirectory: boolean, content: Content) {
    this.path = path;
    this.children = isDirectory ? new Map() : undefined;
    this.assign(content);
  }

  /** Sets the content. The value is not copied, so its buffer must stay valid until `moveValue`. */
  assign({ created, modified, expiresMs, value }: Content): void {
    this.created = created;
    this.modified = modified;
    this.expiresMs = expiresMs;
    this.#valueBuffer = value.bytes;
    this.#valueStart = value.start;
    this.valueBytes = value.end - value.start;
  }

  /** Copies the value to `out`, and points the node at the copy. */
  moveValue(out: Writer): void {
    out.raw(this.#valueBuffer, this.#valueStart, this.#valueStart + this.valueBytes);
    this.#valueBuffer = out.bytes;
    this.#valueStart = out.at - this.valueBytes;
  }

  get value(): Escaped {
    return { bytes: this.#valueBuffer, start: this.#valueStart, end: this.#valueStart + this.valueBytes };
  }

  get valueText(): string {
    return unescapeJson(this.value);
  }

  /** A copy of the current content, which later changes do not affect. */
  get content(): Content {
    return { created: this.created, modified: this.modified, expiresMs: this.expiresMs, value: this.value };
  }

  get name(): string {
    return nameOf(this.path);
  }

  /** Listings leave out hidden nodes. */
  get isHidden(): boolean {
    return this.path.startsWith('_', this.path.lastIndexOf('/') + 1);
  }

  get bytes(): number {
    return nodeBytes(this.path, this.valueBytes);
  }
}

/** The depth limit. Each directory's row has its full path, so one deep path could otherwise take gigabytes. */
export const levelsMax = 100;

const malformed = /^[^/]|\/\/|\/$/;

/** Whether `path` is like `/a/b`, or empty for the root. Other paths are rejected before they are proposed. */
export function isValidPath(path: string): boolean {
  if (path === '') return true;
  if (malformed.test(path)) return false;
  if (path.length <= 2 * levelsMax) return true;
  let levels = 0;
  for (let at = 0; at >= 0; at = path.indexOf('/', at + 1)) levels++;
  return levels <= levelsMax;
}

export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
export const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));
export const expiryAtCreation = (expiresMs: number): number => (expiresMs < expiresMsMin ? noExpiry : expiresMs);

const surrogate = /[\ud800-\udfff]/;

/** Orders by the bytes of the paths. JavaScript compares UTF-16, which differs from that beyond U+FFFF. */
export function byPath({ path: a }: Node, { path: b }: Node): number {
  if (a === b) return 0;
  if (!surrogate.test(a) && !surrogate.test(b)) return a < b ? -1 : 1;
  return compareBytes(utf8(a), utf8(b));
}
