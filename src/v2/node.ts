/** A file or a directory of the v2 store, and how clients see it. */
import { compareBytes, utf8 } from '../base/bytes.js';
import { jsonText, needsNoEscapes } from '../base/json.js';
import { timeText } from './time-text.js';

/** Nodes that expire before the year 2000 are kept for good when they are created. Source: etcd `minExpireTime`. */
const expiresMsMin = 946_684_800_000;
export const permanent = 0;
/** The directory of the users. Its name begins like a hidden one, and requests for it are refused. */
export const privateName = '_\0users';
export const privateRoot = `/${privateName}`;
export const isPrivate = (path: string): boolean =>
  path.startsWith(privateRoot) && (path[privateRoot.length] ?? '/') === '/';

/** Memory of a node in addition to its path and its value. */
const overheadBytes = 300;

export const nodeBytes = (path: string, value: string): number => overheadBytes + 2 * path.length + value.length;

/** `Node.page` of a node that is not in the journal, or no longer in the tree. */
export const noPage = 0;

/** What a request can change of a node. */
export interface Content {
  readonly created: number;
  readonly modified: number;
  /** Unix milliseconds, or `permanent`. */
  readonly expiresMs: number;
  /** Empty for a directory. */
  readonly value: string;
}

export class Node implements Content {
  /** `/a/b`; empty for the root. */
  readonly path: string;
  readonly children: Map<string, Node> | undefined;
  created = 0;
  modified = 0;
  expiresMs = permanent;
  value = '';
  /** The place in the heap of `Expiries`, or -1. */
  heapAt = -1;
  /** The page of the `Journal` that has its latest row. */
  page = noPage;
  /** Path and value become JSON at least three times, but are searched for special characters only once. */
  readonly #isPathPlain: boolean;
  #isValuePlain = true;

  constructor(path: string, isDirectory: boolean, content: Content) {
    this.path = path;
    this.children = isDirectory ? new Map() : undefined;
    this.#isPathPlain = needsNoEscapes(path);
    this.assign(content);
  }

  assign({ created, modified, expiresMs, value }: Content): void {
    this.created = created;
    this.modified = modified;
    this.expiresMs = expiresMs;
    this.value = value;
    this.#isValuePlain = needsNoEscapes(value);
  }

  get pathJson(): string {
    return this.#isPathPlain ? `"${this.path}"` : jsonText(this.path);
  }

  get valueJson(): string {
    return this.#isValuePlain ? `"${this.value}"` : jsonText(this.value);
  }

  get name(): string {
    return nameOf(this.path);
  }

  /** Listings leave out hidden nodes. */
  get isHidden(): boolean {
    return this.path.startsWith('_', this.path.lastIndexOf('/') + 1);
  }

  get bytes(): number {
    return nodeBytes(this.path, this.value);
  }
}

/**
 * Each directory has a record with its whole path. Without a limit, one long path would become gigabytes of records.
 */
export const levelsMax = 100;

/** Whether `path` is like `/a/b`, or empty for the root. All others are refused before they get into the log. */
export function isValidPath(path: string): boolean {
  if (path === '') return true;
  if (!path.startsWith('/') || path.endsWith('/') || path.includes('//')) return false;
  if (path.length <= 2 * levelsMax) return true;
  let levels = 0;
  for (let at = 0; at >= 0; at = path.indexOf('/', at + 1)) levels++;
  return levels <= levelsMax;
}

export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
export const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));
export const expiryAtCreation = (expiresMs: number): number => (expiresMs < expiresMsMin ? permanent : expiresMs);

/**
 * The first half of a node's JSON, before its children. This is written by hand, because a listing may have thousands of
 * nodes. What is empty is left out, except the value of a file. A node that is gone has neither value nor TTL.
 */
export function headText(node: Node, nowMs: number, isGone = false): string {
  if (node.path === '') return '{"dir":true';
  let json = `{"key":${node.pathJson}`;
  if (node.children !== undefined) json += ',"dir":true';
  else if (!isGone) json += `,"value":${node.valueJson}`;
  return node.expiresMs === permanent || isGone ? json : json + timesText(node.expiresMs, nowMs);
}

/** The time that is left is rounded up to seconds. */
function timesText(expiresMs: number, nowMs: number): string {
  const ttl = Math.ceil((expiresMs - nowMs) / 1000);
  return `,"expiration":"${timeText(expiresMs)}"${ttl === 0 ? '' : `,"ttl":${ttl}`}`;
}

/** The rest of a node's JSON. */
export function tailText({ created }: Node, modified: number): string {
  return `${modified === 0 ? '' : `,"modifiedIndex":${modified}`}${created === 0 ? '' : `,"createdIndex":${created}`}}`;
}

/** The node without its children. */
export const nodeText = (node: Node, nowMs: number): string => headText(node, nowMs) + tailText(node, node.modified);

const surrogate = /[\ud800-\udfff]/;

/** Orders by the bytes of the paths. JavaScript compares UTF-16, which differs from that beyond U+FFFF. */
export function byPath({ path: a }: Node, { path: b }: Node): number {
  if (a === b) return 0;
  if (!surrogate.test(a) && !surrogate.test(b)) return a < b ? -1 : 1;
  return compareBytes(utf8(a), utf8(b));
}
