/**
 * Snapshot isolation for listings, however slowly their clients read. Writes never wait: before a listed node changes,
 * its old version is copied here, and shared by all listings.
 *
 *     listings at index    10        20   25          oldest first
 *     versions of a node   ──── a ──────┤── b ──┤     `a` is kept for 10 and 20, and `b` for 25
 *
 * A version belongs to the newest listing that may need it. When that one ends, the next older one inherits it.
 */
import { emptyString } from './json-bytes.js';
import { byPath, type Content, type Node } from './node.js';

/** If old versions take more memory than this, listings whose clients have stopped reading are aborted. */
export const retainedBytesHigh = 32 << 20;
/** If they take more than this, the oldest listings are aborted, even if their clients read. */
export const retainedBytesMax = 128 << 20;
/** The memory of one child: a slot in each of the two arrays of `Children`. */
const childBytes = 16;
/** Listings share one `Children` object for directories with more children than this. */
const sharedChildrenMin = 100;

/** The children of a directory that a listing shows, at one moment. */
export class Children {
  readonly #all: readonly Node[];
  #sorted: readonly Node[] | undefined;

  constructor({ children }: Node) {
    this.#all = [...(children?.values() ?? [])].filter(({ isHidden }) => !isHidden);
  }

  list(sorted: boolean): readonly Node[] {
    if (!sorted) return this.#all;
    this.#sorted ??= this.#all.toSorted(byPath);
    return this.#sorted;
  }
}

/** An old version of a node, for listings whose index is from `since` to `until`. */
interface Version {
  readonly node: Node;
  readonly since: number;
  readonly until: number;
  readonly content: Content;
  readonly children: Children | undefined;
  readonly bytes: number;
}

/** A listing that takes more than one turn. */
export interface OpenListing {
  /** The index of the store when it began. */
  readonly index: number;
  readonly path: string;
  /** Called when the listing has been closed because it cannot be completed. */
  abort(): void;
}

export class Listings {
  /** Oldest first, each with the versions that belong to it. */
  readonly #open: { readonly listing: OpenListing; readonly versions: Version[] }[] = [];
  /** For each node, oldest first. */
  readonly #versions = new Map<Node, Version[]>();
  /** Large directories that have not changed since a listing entered them. */
  readonly #shared = new Map<Node, Children>();
  /** The memory of all versions, roughly. */
  retainedBytes = 0;

  /** Registers a listing. The store must not have changed since the listing began. */
  open(listing: OpenListing): void {
    this.#open.push({ listing, versions: [] });
  }

  /** Does nothing if the listing is closed already. */
  close(listing: OpenListing): void {
    const at = this.#open.findIndex((open) => open.listing === listing);
    if (at < 0) return;
    const [closed] = this.#open.splice(at, 1);
    const older = this.#open[at - 1];
    for (const version of closed?.versions ?? []) {
      if (older !== undefined && older.listing.index >= version.since) older.versions.push(version);
      else this.#drop(version);
    }
    if (this.#open.length === 0) this.#shared.clear();
  }

  /** Called when the store is replaced. */
  abortAll(): void {
    while (this.#open.length > 0) this.#abortOldest();
  }

  contentAt(node: Node, index: number): Content {
    return this.#versionAt(node, index)?.content ?? node.content;
  }

  childrenAt(directory: Node, index: number): Children {
    const cached = this.#versionAt(directory, index)?.children ?? this.#shared.get(directory);
    if (cached !== undefined) return cached;
    const children = new Children(directory);
    const isShared = this.#open.length > 0 && (directory.children?.size ?? 0) > sharedChildrenMin;
    if (isShared) this.#shared.set(directory, children);
    return children;
  }

  /** Must be called before the content or the children of a node change. */
  beforeChange(node: Node): void {
    const newest = this.#open.at(-1);
    if (newest === undefined) return;
    const shared = this.#shared.get(node);
    this.#shared.delete(node);
    const versions = this.#versions.get(node) ?? [];
    const since = Math.max(node.created, (versions.at(-1)?.until ?? -1) + 1);
    const until = newest.listing.index;
    if (since > until || !this.#isListed(node, since)) return;
    const children = node.children && (shared ?? new Children(node));
    const bytes = node.bytes + childBytes * (node.children?.size ?? 0);
    const version = { node, since, until, content: copyOf(node.content), children, bytes };
    versions.push(version);
    this.#versions.set(node, versions);
    newest.versions.push(version);
    this.retainedBytes += bytes;
    while (this.retainedBytes > retainedBytesMax) this.#abortOldest();
  }

  /** Must be called when a node leaves the tree. Listings may still refer to it, so its value is released. */
  onRemove(node: Node): void {
    if (this.#open.length === 0) return;
    this.beforeChange(node);
    node.assign({ ...node.content, value: emptyString });
  }

  #isListed({ path }: Node, since: number): boolean {
    const contains = (top: string) => path.startsWith(top) && (path[top.length] ?? '/') === '/';
    return this.#open.some(({ listing }) => listing.index >= since && contains(listing.path));
  }

  #versionAt(node: Node, index: number): Version | undefined {
    return this.#versions.size === 0 ? undefined : this.#versions.get(node)?.find(({ until }) => until >= index);
  }

  #drop(version: Version): void {
    const others = this.#versions.get(version.node)?.filter((other) => other !== version) ?? [];
    if (others.length === 0) this.#versions.delete(version.node);
    else this.#versions.set(version.node, others);
    this.retainedBytes -= version.bytes;
  }

  #abortOldest(): void {
    const oldest = this.#open[0]?.listing;
    if (oldest === undefined) return;
    this.close(oldest);
    oldest.abort();
  }
}

/** Copies the value, because a reference to it would keep its entire journal page in memory. */
function copyOf(content: Content): Content {
  const { bytes, start, end } = content.value;
  return { ...content, value: { bytes: bytes.slice(start, end), start: 0, end: end - start } };
}
