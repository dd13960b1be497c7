/** A KV method behind the cache. Serializable reads use the cache, and all other requests invalidate it. */
import type { Bytes } from '../../../base/bytes.js';
import type { Call, Method } from '../../../wire/grpc/service.js';
import { RangeRequest } from '../../../wire/messages/kv-requests.js';
import { decodeFailure } from '../../../wire/proto/failure.js';
import type { SettledCallback } from '../forwarded-call.js';
import { tokenOf } from '../identity.js';
import type { Namespace } from '../namespace.js';
import { Span } from '../span.js';
import type { Entry, RangeCache, RawResponse } from './range-cache.js';
import { type KvPath, touchedSpans } from './touched-spans.js';

const range = '/etcdserverpb.KV/Range' satisfies KvPath;
const request = new RangeRequest();
/** A larger transaction clears the cache, because each range that it touches costs a pass over all entries. */
const invalidationsMax = 1000;

export interface CacheDeps {
  readonly cache: RangeCache;
  readonly namespace: Namespace | undefined;
}

export class CachedMethod implements Method {
  readonly kind = 'unary';
  readonly #path: KvPath;
  readonly #cache: RangeCache;
  readonly #namespace: Namespace | undefined;
  readonly #inner: Method;
  /** The pending cache entry of each forwarded read. */
  readonly #pending = new WeakMap<Call, Entry>();

  /** `forwarding` creates the method that forwards calls to the cluster. */
  constructor(path: KvPath, { cache, namespace }: CacheDeps, forwarding: (settled: SettledCallback) => Method) {
    this.#path = path;
    this.#cache = cache;
    this.#namespace = namespace;
    this.#inner = forwarding((call, sent, response) => this.#settled(call, sent, response));
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const isRead = this.#path === range && request.decode(bytes, start, end) === decodeFailure.none;
    if (isRead && request.serializable) {
      const name = `${tokenOf(call)}\n${latin1(bytes, start, end)}`;
      const cached = this.#cache.find(name, call.receivedMs);
      if (cached !== undefined) return call.reply(cached);
      this.#pending.set(call, this.#cache.addPending(name, this.#spanOf(request), call.receivedMs));
    }
    this.#inner.message(call, bytes, start, end);
  }

  /** The request's key range, including the namespace prefix. */
  #spanOf({ key, rangeEnd }: RangeRequest): Span {
    const own = { key: key.slice(), rangeEnd: rangeEnd.slice() };
    const sent = this.#namespace?.request(own) ?? own;
    return new Span(sent.key, sent.rangeEnd);
  }

  #settled(call: Call, sent: Bytes, response: RawResponse | undefined): void {
    const entry = this.#pending.get(call);
    if (entry !== undefined) return this.#cache.fill(entry, response);
    if (this.#cache.size === 0) return;
    const spans = touchedSpans(this.#path, sent);
    if (spans.length > invalidationsMax) this.#cache.clear();
    else for (const span of spans) this.#cache.invalidate(span);
  }

  canceled(call: Call): void {
    this.#inner.canceled?.(call);
  }

  drained(call: Call): void {
    this.#inner.drained?.(call);
  }
}

const latin1 = ({ buffer, byteOffset }: Bytes, start: number, end: number): string =>
  Buffer.from(buffer, byteOffset + start, end - start).toString('latin1');
