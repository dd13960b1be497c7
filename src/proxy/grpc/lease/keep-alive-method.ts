/** The proxy's `LeaseKeepAlive`. It multiplexes all client streams onto a few upstream streams. */
import type { Bytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import type { EtcdError } from '../../../client/errors.js';
import { type RenewalWaiter, Renewer } from '../../../client/lease/renewer.js';
import { LeaseKeepAliveResponse } from '../../../gen/api.js';
import type { Call, Method } from '../../../wire/grpc/service.js';
import { LeaseKeepAliveRequest } from '../../../wire/messages/lease-keep-alive.js';
import { decodeFailure, streamDecodeError } from '../../../wire/proto/failure.js';
import { encode } from '../../../wire/proto/table-codec.js';
import { tokenOf } from '../identity.js';
import { PerTokenPool, type TokenState } from '../per-token-pool.js';

/**
 * A client is paused at this many pending leases or requests. Go's client resends all its pending requests in rounds,
 * so duplicates can be merged only if a full round is read.
 */
const leasesMax = 25_000;
const requestsMax = 8 * leasesMax;
/** Renewals in flight per lease. At three renewals per TTL, two suffice even if responses take half the TTL. */
const inFlightMax = 2;

/** The pending requests of one client for one lease. */
interface Requests {
  unsent: number;
  /** The renewals in flight, oldest first, and how many requests each one covers. */
  readonly sent: { readonly atMs: number; readonly count: number }[];
}

/**
 * One client's stream. Each request gets one response, from a renewal that was sent after it arrived. Requests for one
 * lease share a renewal if they arrive in the same turn, or while `inFlightMax` renewals are pending.
 */
class KeepAliveClient implements RenewalWaiter {
  readonly #requests = new Map<bigint, Requests>();
  /** The leases to renew at the end of this turn. */
  readonly #due = new Map<bigint, Requests>();
  #pendingRequests = 0;
  #isHalfClosed = false;
  readonly #call: Call;
  readonly #shared: SharedRenewals;

  constructor(call: Call, shared: SharedRenewals) {
    this.#call = call;
    this.#shared = shared;
    shared.clients++;
  }

  get isCanceled(): boolean {
    return this.#call.ended;
  }

  get #isFull(): boolean {
    return this.#requests.size >= leasesMax || this.#pendingRequests >= requestsMax;
  }

  renew(id: bigint): void {
    const requests = this.#requests.get(id) ?? { unsent: 0, sent: [] };
    if (requests.unsent++ === 0) {
      this.#requests.set(id, requests);
      this.#schedule(id, requests);
    }
    this.#pendingRequests++;
    if (this.#isFull) this.#call.pause();
  }

  #schedule(id: bigint, requests: Requests): void {
    if (requests.sent.length >= inFlightMax) return;
    if (this.#due.size === 0) setImmediate(() => this.#forward());
    this.#due.set(id, requests);
  }

  #forward(): void {
    const atMs = performance.now();
    for (const [id, requests] of this.isCanceled ? [] : this.#due) {
      requests.sent.push({ atMs, count: requests.unsent });
      requests.unsent = 0;
      this.#shared.renew(id, this);
    }
    this.#due.clear();
  }

  renewed(response: LeaseKeepAliveResponse, sentMs: number): void {
    const requests = this.#requests.get(response.ID);
    if (requests === undefined) return;
    const { sent, unsent } = requests;
    const bytes = encode(LeaseKeepAliveResponse, response);
    for (; sent[0] !== undefined && sent[0].atMs <= sentMs; sent.shift()) {
      this.#pendingRequests -= sent[0].count;
      for (let left = sent[0].count; left > 0 && !this.isCanceled; left--)
        this.#call.send(bytes, 0, bytes.length, true);
    }
    if (unsent > 0) this.#schedule(response.ID, requests);
    else if (sent.length === 0) this.#requests.delete(response.ID);
    this.updateFlow();
  }

  failed({ code, text }: EtcdError): void {
    this.fail(code, text);
  }

  fail(code: EtcdError['code'], text: string): void {
    if (this.#call.ended) return;
    this.#call.fail(code, text);
    this.releaseShared();
  }

  halfClose(): void {
    this.#isHalfClosed = true;
    this.updateFlow();
  }

  /** Applies backpressure: a client that does not read its responses is paused. */
  updateFlow(): void {
    if (this.#call.ended) return;
    if (this.#isHalfClosed && this.#pendingRequests === 0) {
      this.#call.end();
      this.releaseShared();
    } else if (!this.#call.writable) this.#call.pause();
    else if (!this.#isFull) this.#call.resume();
  }

  releaseShared(): void {
    this.#shared.clients--;
  }
}

export class KeepAliveProxy implements Method {
  readonly kind = 'bidi';
  readonly isLongLived = true;
  readonly #shared: PerTokenPool<SharedRenewals>;
  readonly #request = new LeaseKeepAliveRequest();

  constructor(caller: Caller) {
    this.#shared = new PerTokenPool(caller, (asUser) => new SharedRenewals(asUser));
  }

  open(call: Call): void {
    call.state = new KeepAliveClient(call, this.#shared.of(tokenOf(call)));
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const client = call.state;
    if (!(client instanceof KeepAliveClient)) return;
    const failure = this.#request.decode(bytes, start, end);
    if (failure === decodeFailure.none) return client.renew(this.#request.id);
    const { code, text } = streamDecodeError(failure);
    client.fail(code, text);
  }

  halfClosed(call: Call): void {
    if (call.state instanceof KeepAliveClient) call.state.halfClose();
  }

  canceled(call: Call): void {
    if (call.state instanceof KeepAliveClient) call.state.releaseShared();
  }

  drained(call: Call): void {
    if (call.state instanceof KeepAliveClient) call.state.updateFlow();
  }

  tick(nowMs: number): void {
    this.#shared.tick(nowMs);
  }

  close(): void {
    this.#shared.close();
  }
}

const streamsMax = 8;
/** How long idle upstream streams stay open. Many clients open a new stream for each renewal. */
const idleMs = 30_000;

/**
 * Spreads the renewals for one token over a small pool of streams. Each stream costs the cluster resources, but on a
 * single stream one slow renewal would delay all the others.
 */
class SharedRenewals implements TokenState {
  readonly #streams: readonly Renewer[];
  /** Number of streams that clients have open. */
  clients = 0;
  #usedMs = performance.now();
  isUnused = false;

  constructor(caller: Caller) {
    this.#streams = Array.from({ length: streamsMax }, () => new Renewer(caller));
  }

  renew(id: bigint, waiter: RenewalWaiter): void {
    this.#streams[Number(BigInt.asUintN(32, id) % BigInt(streamsMax))]?.renew(id, waiter);
  }

  tick(nowMs: number): void {
    if (this.clients > 0) this.#usedMs = nowMs;
    this.isUnused = nowMs - this.#usedMs > idleMs;
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
  }
}
