/** The proxy's `LeaseKeepAlive`. It multiplexes all client streams onto a few upstream streams. */
import type { Bytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import type { EtcdError } from '../../../client/errors.js';
import { type RenewalWaiter, Renewer } from '../../../client/lease/renewer.js';
import { LeaseKeepAliveResponse } from '../../../gen/api.js';
import type { Call, Method } from '../../../wire/grpc/service.js';
import { LeaseKeepAliveRequest } from '../../../wire/messages/lease-keep-alive.js';
import { decodeFailure, streamRefusal } from '../../../wire/proto/failure.js';
import { encode } from '../../../wire/proto/table-codec.js';
import { ByToken, type Shared } from '../by-token.js';
import { tokenOf } from '../identity.js';

/** A client is paused when it has more pending requests than this. */
const waitingMax = 1_000;

/** One client's stream. Each request gets one response: the first answer to a renewal that was sent after it arrived. */
class KeepAliveClient implements RenewalWaiter {
  /** When the unanswered requests for each lease arrived. */
  readonly #askedMs = new Map<bigint, number[]>();
  #waiting = 0;
  #isHalfClosed = false;
  readonly #call: Call;
  readonly #shared: SharedRenewals;

  constructor(call: Call, shared: SharedRenewals) {
    this.#call = call;
    this.#shared = shared;
    shared.clients++;
  }

  get hasLeft(): boolean {
    return this.#call.ended;
  }

  renew(id: bigint): void {
    if (++this.#waiting >= waitingMax) this.#call.pause();
    this.#askedMs.set(id, [...(this.#askedMs.get(id) ?? []), performance.now()]);
    this.#shared.renew(id, this);
  }

  renewed(response: LeaseKeepAliveResponse, sentMs: number): void {
    const askedMs = this.#askedMs.get(response.ID) ?? [];
    const bytes = encode(LeaseKeepAliveResponse, response);
    while (askedMs[0] !== undefined && askedMs[0] <= sentMs) {
      askedMs.shift();
      this.#waiting--;
      this.#call.send(bytes, 0, bytes.length, true);
    }
    if (askedMs.length === 0) this.#askedMs.delete(response.ID);
    this.advance();
  }

  failed({ code, text }: EtcdError): void {
    this.fail(code, text);
  }

  fail(code: EtcdError['code'], text: string): void {
    if (this.#call.ended) return;
    this.#call.fail(code, text);
    this.leave();
  }

  halfClose(): void {
    this.#isHalfClosed = true;
    this.advance();
  }

  /** Applies backpressure: a client that does not read its responses is paused. */
  advance(): void {
    if (this.#call.ended) return;
    if (this.#isHalfClosed && this.#waiting === 0) {
      this.#call.end();
      this.leave();
    } else if (!this.#call.writable) this.#call.pause();
    else if (this.#waiting < waitingMax) this.#call.resume();
  }

  leave(): void {
    this.#shared.clients--;
  }
}

export class JoiningKeepAliveMethod implements Method {
  readonly kind = 'bidi';
  readonly isLongLived = true;
  readonly #shared: ByToken<SharedRenewals>;
  readonly #request = new LeaseKeepAliveRequest();

  constructor(caller: Caller) {
    this.#shared = new ByToken(caller, (asUser) => new SharedRenewals(asUser));
  }

  open(call: Call): void {
    call.state = new KeepAliveClient(call, this.#shared.of(tokenOf(call)));
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const client = call.state;
    if (!(client instanceof KeepAliveClient)) return;
    const failure = this.#request.decode(bytes, start, end);
    if (failure === decodeFailure.none) return client.renew(this.#request.id);
    const { code, text } = streamRefusal(failure);
    client.fail(code, text);
  }

  halfClosed(call: Call): void {
    if (call.state instanceof KeepAliveClient) call.state.halfClose();
  }

  canceled(call: Call): void {
    if (call.state instanceof KeepAliveClient) call.state.leave();
  }

  drained(call: Call): void {
    if (call.state instanceof KeepAliveClient) call.state.advance();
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
class SharedRenewals implements Shared {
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
