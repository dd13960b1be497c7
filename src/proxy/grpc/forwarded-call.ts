/**
 * One call forwarded by the proxy. Requests and responses pass through as raw bytes.
 *
 * If its member fails, a call is retried provided that it is read-only or cannot have taken effect. Slow reads are
 * hedged to a second member, and the first response wins. Backpressure in both directions keeps memory use low, however
 * large the messages are.
 */

import type { Bytes } from '../../base/bytes.js';
import { Slab } from '../../base/collections/slab.js';
import type { CallSettings } from '../../client/channel/call.js';
import type { Dispatcher } from '../../client/channel/dispatcher.js';
import type { Link } from '../../client/channel/link.js';
import { RequestCall } from '../../client/channel/request-call.js';
import { canHedge, mayHaveApplied, retryDecisionOf } from '../../client/channel/retry-policy.js';
import type { EtcdError } from '../../client/errors.js';
import { type ApiError, errors } from '../../wire/errors.js';
import type { CallHead, ClientCall } from '../../wire/grpc/client.js';
import { retryableMethods } from '../../wire/grpc/retryable-methods.js';
import { type Call as ClientSide, type GrpcCode, grpcCode, type Method } from '../../wire/grpc/service.js';
import type { RawResponse } from './cache/range-cache.js';
import type { MessageRewriter } from './message-rewriter.js';
import { extraWindowBytes, upstreamLimits } from './upstream.js';

/** Holds responses until their status arrives, which is usually immediately. */
const responseSlab = new Slab();
/** The large response that each attempt is receiving, if a mapping needs it complete. */
const partialResponses = new WeakMap<ClientCall, Bytes>();
/** Retries stop after this time. */
const retryTimeoutMs = 10_000;

export interface Route {
  readonly kind: Method['kind'];
  /** True if the call may block indefinitely. */
  readonly isLongLived: boolean;
  /** Rewrites requests and responses. */
  readonly mapping: MessageRewriter | undefined;
  readonly receivedBytesMax: number;
  /** Forwards a read again, after it has waited for the memory of its response. */
  readonly repeat: (client: ClientSide, request: Bytes) => void;
  /**
   * Called when a unary call ends, before the client gets the result. The response is undefined if the call failed or
   * the response was large.
   */
  readonly settled?: SettledCallback | undefined;
}

/** Receives the outcome of a unary call. `request` is the message as it was sent to the cluster. */
export type SettledCallback = (client: ClientSide, request: Bytes, response: RawResponse | undefined) => void;

export class ForwardedCall extends RequestCall {
  override readonly isStream: boolean;
  readonly #client: ClientSide;
  readonly #route: Route;
  readonly #startedMs: number;
  #response: RawResponse | undefined = undefined;
  /** True once the client has received data. The call cannot be retried after that. */
  #hasResponded = false;
  /** More parts of a large message will follow. */
  #isInMessage = false;
  /** What the call holds in the budget for bytes in transit. */
  #heldBytes = 0;

  constructor(dispatcher: Dispatcher, settings: CallSettings, client: ClientSide, route: Route, request: Bytes) {
    super(dispatcher, settings, request);
    this.#client = client;
    this.#route = route;
    this.#startedMs = dispatcher.nowMs();
    this.isStream = route.kind !== 'unary';
  }

  // To the cluster

  protected override attempt({ connection }: Link, head: CallHead): void {
    this.current = connection?.call(head, this.request, this, 0);
  }

  /** Called when the client disconnects or cancels. */
  cancelByClient(): void {
    if (this.isDone) return;
    this.finish();
    this.cancelAttempts();
    if (!this.#hasResponded) this.dispatcher.onAbandoned(this);
  }

  /** Called when the client resumes reading. */
  resumeReading(): void {
    this.current?.resume();
  }

  // From the cluster

  override get expectsPromptReply(): boolean {
    return !this.#route.isLongLived && !this.#hasResponded && this.#response === undefined;
  }

  /** Keeps the first attempt that responds, and cancels the others, including one that has yet to begin. */
  #selectWinner(call: ClientCall): void {
    if (this.earlierAttempts.length === 0 || !this.expectsPromptReply) return;
    const others = this.earlierAttempts.concat(this.current ?? []).filter((other) => other !== call);
    this.earlierAttempts = others;
    this.current = call;
    for (const other of others) other.cancel();
    this.dispatcher.cancelRetry(this);
  }

  override message(call: ClientCall, bytes: Bytes, start: number, end: number): void {
    if (this.isDone) return;
    this.#selectWinner(call);
    if (this.#failIfTooLarge(end - start)) return;
    const { mapping, kind } = this.#route;
    const response =
      mapping === undefined ? responseSlab.copy(bytes, start, end) : mapping.response(bytes.subarray(start, end));
    if (kind === 'unary') {
      this.dispatcher.received(this, response);
      this.#response = { bytes: response, source: call.connection.http2 };
      return;
    }
    this.#hasResponded = true;
    this.#client.send(response);
    if (!this.#client.writable && !this.#hold(upstreamLimits.streamWindowBytes)) return;
    this.#pauseIfBlocked();
  }

  part(call: ClientCall, bytes: Bytes, start: number, end: number): void {
    if (this.isDone) return;
    if (this.#route.mapping !== undefined) return this.#collect(call, bytes.subarray(start, end));
    this.#selectWinner(call);
    if (!this.#isInMessage) {
      const lengthBytes = call.partBytesLeft + end - start;
      if (this.#failIfTooLarge(lengthBytes) || !this.#holdWindow(call, lengthBytes)) return;
      this.#client.beginMessage(lengthBytes);
      this.#hasResponded = true;
    }
    this.#isInMessage = call.partBytesLeft > 0;
    this.#client.sendPart(bytes.slice(start, end));
    this.#pauseIfBlocked();
  }

  /** Reassembles a large response. Doing so in the connection would use up its window loans and delay large events. */
  #collect(call: ClientCall, part: Bytes): void {
    let response = partialResponses.get(call);
    if (response === undefined) {
      const lengthBytes = part.length + call.partBytesLeft;
      // The response exists as it arrived, rewritten, and queued.
      if (this.#failIfTooLarge(lengthBytes) || !this.#hold(3 * lengthBytes)) return;
      response = new Uint8Array(lengthBytes);
      partialResponses.set(call, response);
      if (!this.#hasResponded) call.connection.http2.grantOwed(call, extraWindowBytes);
    }
    response.set(part, response.length - call.partBytesLeft - part.length);
    if (call.partBytesLeft > 0) return;
    partialResponses.delete(call);
    this.message(call, response, 0, response.length);
  }

  /** Gets memory for what the member may send ahead of a slow client. The window is widened if there is plenty. */
  #holdWindow(call: ClientCall, lengthBytes: number): boolean {
    const { streamWindowBytes } = upstreamLimits;
    // A JSON stream collects each message, because it must know the length of its line.
    const isCollected = this.isStream && this.#client.refuseStream === undefined;
    if (isCollected) return this.#hold(streamWindowBytes + 2 * lengthBytes);
    if (!this.isStream && lengthBytes <= streamWindowBytes) return this.#hold(lengthBytes);
    const wideBytes = streamWindowBytes + extraWindowBytes;
    if (this.#hasResponded || !this.#client.memory.fitsPool(wideBytes)) return this.#hold(streamWindowBytes);
    call.connection.http2.grantOwed(call, extraWindowBytes);
    return this.#hold(wideBytes);
  }

  /** Returns false if there is no room. A read is then repeated when it is its turn, and any other call fails. */
  #hold(bytes: number): boolean {
    const client = this.#client;
    if (bytes <= this.#heldBytes) return true;
    const isRepeatable = !this.#hasResponded && canHedge(this.settings.traits.path, this.request);
    const repeat = () => queueMicrotask(() => client.ended || this.#route.repeat(client, this.request));
    this.#heldBytes = bytes;
    if (isRepeatable ? client.memory.reserve(bytes, repeat) : client.memory.hold(bytes)) return true;
    this.finish();
    this.cancelAttempts();
    if (isRepeatable) return false;
    this.#settle();
    const { code, text } = this.isStream ? errors.transitFull : errors.responseExceedsMemory;
    client.fail(code, text);
    return false;
  }

  #failIfTooLarge(length: number): boolean {
    const { receivedBytesMax, mapping } = this.#route;
    const max = Math.min(receivedBytesMax, mapping?.responseBytesMax ?? receivedBytesMax);
    if (length <= max) return false;
    const text = `grpc: received message larger than max (${length} vs. ${max})`;
    const { current } = this;
    this.fail(this.errorOf(grpcCode.resourceExhausted, text));
    current?.cancel();
    return true;
  }

  #pauseIfBlocked(): void {
    if (!this.#client.writable) this.current?.pause();
  }

  override ended(call: ClientCall, code: GrpcCode, text: string): void {
    if (this.isDone || this.earlierAttempts.includes(call)) return;
    if (code !== grpcCode.ok) return this.#attemptFailed(call, code, text);
    this.finish();
    this.#settle();
    if (this.#hasResponded || this.isStream) this.#client.end();
    else if (this.#response !== undefined) this.#client.reply(this.#response.bytes);
    else this.#client.fail(grpcCode.internal, 'the server ended the call without a response');
  }

  #attemptFailed(call: ClientCall, code: GrpcCode, text: string): void {
    const error = this.errorOf(code, text);
    const failure = { code, text, isUnprocessed: call.isUnprocessed };
    if (mayHaveApplied(failure)) this.dispatcher.onAbandoned(this);
    const hasTime = this.dispatcher.nowMs() - this.#startedMs < retryTimeoutMs;
    if (this.#hasResponded || !hasTime) return this.fail(error);
    this.#response = undefined;
    this.dispatcher.failed(this, retryDecisionOf(this.settings.traits.path, this.request, failure), error);
  }

  #settle(): void {
    this.#route.settled?.(this.#client, this.request, this.#response);
  }

  protected override failed(error: EtcdError): void {
    const { code, text } = this.#clientErrorOf(error);
    this.#response = undefined;
    this.#settle();
    // The rest of the response is lost, so only the client can repeat the read.
    const isTruncated = this.#isInMessage && !this.isStream && code === grpcCode.unavailable;
    if (isTruncated && this.#client.refuseStream !== undefined && canHedge(this.settings.traits.path, this.request))
      this.#client.refuseStream();
    else this.#client.fail(code, text);
  }

  /** Maps `Unavailable` on a write, which no client retries, to `DeadlineExceeded` (Go) or "no leader" (ours). */
  #clientErrorOf(error: EtcdError): ApiError {
    if (!error.is('unreachable') || this.isStream || retryableMethods.has(this.settings.traits.path)) return error;
    return this.settings.needsLeader ? errors.noLeader : { code: grpcCode.deadlineExceeded, text: error.text };
  }

  protected override aborted(): void {}
}
