/**
 * Caches responses to serializable reads.
 *
 * An entry is invalidated when the proxy sees a write, a linearizable read or a watch event for one of its keys. A
 * response that is in flight at that time is not cached. Entries also expire after a second, because writes can bypass
 * the proxy, and when their connection closes, because the next one may reach a restored cluster.
 */
import type { Bytes } from '../../../base/bytes.js';
import type { Span } from '../span.js';
import { SpanIndex } from '../span-index.js';

const entriesMax = 2048;
/** Larger responses cost more to cache than to fetch again. */
const responseBytesMax = 16_384;
const ttlMs = 1_000;

/** A response from the cluster. */
export interface RawResponse {
  readonly bytes: Bytes;
  /** The connection that delivered the response. */
  readonly source: { readonly open: boolean };
}

export interface Entry {
  readonly name: string;
  readonly span: Span;
  /** Undefined while the request is in flight. */
  response: RawResponse | undefined;
  requestedMs: number;
}

export class RangeCache {
  hits = 0;
  misses = 0;
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry>();
  readonly #bySpan = new SpanIndex<Entry>();

  get size(): number {
    return this.#entries.size;
  }

  /** Looks up a cached response. `name` identifies both the user and the request. */
  find(name: string, nowMs: number): Bytes | undefined {
    const entry = this.#entries.get(name);
    if (entry?.response?.source.open !== true || nowMs - entry.requestedMs > ttlMs) {
      this.misses++;
      return undefined;
    }
    this.hits++;
    this.#entries.delete(name);
    this.#entries.set(name, entry);
    return entry.response.bytes;
  }

  /** Adds a pending entry for a request that is being forwarded. */
  addPending(name: string, span: Span, nowMs: number): Entry {
    const existing = this.#entries.get(name);
    if (existing !== undefined) this.#drop(existing);
    const entry: Entry = { name, span, response: undefined, requestedMs: nowMs };
    this.#entries.set(name, entry);
    this.#bySpan.add(entry);
    if (this.#entries.size > entriesMax)
      for (const oldest of this.#entries.values()) return this.#drop(oldest) ?? entry;
    return entry;
  }

  fill(entry: Entry, response: RawResponse | undefined): void {
    if (this.#entries.get(entry.name) !== entry) return;
    if (response === undefined || response.bytes.length > responseBytesMax) this.#drop(entry);
    else entry.response = { bytes: response.bytes.slice(), source: response.source };
  }

  /** Drops the entries that overlap `span`. */
  invalidate(span: Span): void {
    if (this.#entries.size === 0) return;
    if (span.isOneKey) for (const entry of this.#bySpan.containing(span.key)) this.#drop(entry);
    else for (const entry of this.#entries.values()) if (entry.span.overlaps(span)) this.#drop(entry);
  }

  clear(): void {
    for (const entry of this.#entries.values()) this.#drop(entry);
  }

  #drop(entry: Entry): undefined {
    this.#entries.delete(entry.name);
    this.#bySpan.delete(entry);
  }
}
