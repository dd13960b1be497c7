/**
 * One call forwarded by the proxy. Requests and responses pass through as raw bytes.
 *
 * If its member fails, a call is retried provided that it is read-only or cannot have taken effect. Slow reads are
 * hedged to a second member, and the first response wins. Backpressure in both directions keeps memory use low, however
 * large the messages are.
 */

import { type Bytes, noBytes } from '../../base/bytes.js';
import { Slab } from '../../base/collections/slab.js';
import type { CallSettings } from '../../client/channel/call.js';
import type { Dispatcher } from '../../client/channel/dispatcher.js';
import type { Link } from '../../client/channel/link.js';
import { RequestCall } from '../../client/channel/request-call.js';
import { canHedge, isUnsafeToRetry, mayHaveApplied, retryDecisionOf } from '../../client/channel/retry-policy.js';
import type { EtcdError } from '../../client/errors.js';
import { type ApiError, errors } from '../../wire/errors.js';
import type { CallHead, ClientCall } from '../../wire/grpc/client.js';
import { retryableMethods } from '../../wire/grpc/retryable-methods.js';
import { type Call as ClientSide, type GrpcCode, grpcCode, type Method } from '../../wire/grpc/service.js';
import { transitSizes } from '../../wire/transit/budget.js';
import type { RawResponse } from './cache/range-cache.js';
import type { Slot } from './call-slots.js';
import type { MessageRewriter } from './message-rewriter.js';
import { extraWindowBytes } from './upstream.js';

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
  /** See `CallSlots`. */
  slot: Slot | undefined = undefined;
  readonly #client: ClientSide;
  readonly #route: Route;
  readonly #startedMs: number;
  #response: RawResponse | undefined = undefined;
  /** True once the client has received data. The call cannot be retried after that. */
  #hasResponded = false;
  /** More parts of a large message will follow. */
  #isInMessage = false;
  /** True while a message that must be collected waits for its memory. */
  #isWaiting = false;
  /** What has been added to the window of the member's stream. */
  #extraWindowBytes = 0;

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
    this.slot?.release();
    this.cancelAttempts();
    if (!this.#hasResponded) this.dispatcher.onAbandoned(this);
  }

  /** Called when the client resumes reading. */
  resumeReading(): void {
    if (this.#isWaiting) return;
    this.#client.memory.countInput(0);
    this.#releaseMessage();
    this.current?.resume();
  }

  // From the cluster

  override get expectsPromptReply(): boolean {
    return !this.#route.isLongLived && !this.#hasResponded && !this.#isWaiting && this.#response === undefined;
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
    // A large message can arrive whole while its stream is paused. It must wait for its memory like any other.
    if (this.isStream && end - start > transitSizes.smallBytes) this.part(call, bytes, start, end);
    else this.#forward(call, bytes, start, end);
  }

  #forward(call: ClientCall, bytes: Bytes, start: number, end: number): void {
    if (this.isDone) return;
    this.#selectWinner(call);
    if (!this.#acceptMessage(end - start)) return;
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
    this.#pauseIfBlocked();
  }

  part(call: ClientCall, bytes: Bytes, start: number, end: number): void {
    if (this.isDone) return;
    const isMapped = this.#route.mapping !== undefined;
    if (!isMapped) this.#selectWinner(call);
    const part = bytes.subarray(start, end);
    const isFirst = isMapped ? !partialResponses.has(call) : !this.#isInMessage;
    if (isFirst && !this.#mayBegin(call, part)) return;
    if (isMapped) this.#collect(call, part);
    else this.#passOn(call, part);
  }

  /** Returns false if the message that begins with `part` is too large, or has to wait for memory. */
  #mayBegin(call: ClientCall, part: Bytes): boolean {
    const lengthBytes = part.length + call.partBytesLeft;
    this.#isWaiting = false;
    if (!this.#acceptMessage(lengthBytes)) return false;
    const { memory, refuseStream } = this.#client;
    // A JSON stream collects each message too, because it must know the length of its line.
    const isCollected = this.#route.mapping !== undefined || (this.isStream && refuseStream === undefined);
    if (!isCollected) return true;
    let kept = noBytes;
    // A collected message exists as it arrived, rewritten, and queued.
    if (memory.reserve(3 * lengthBytes, () => queueMicrotask(() => this.#continue(call, kept)))) {
      if (!this.#hasResponded) this.#grant(call, Math.min(call.partBytesLeft, extraWindowBytes));
      return true;
    }
    kept = part.slice();
    this.#selectWinner(call);
    this.#isWaiting = true;
    this.#pause(call);
    return false;
  }

  #continue(call: ClientCall, firstPart: Bytes): void {
    if (this.isDone || call.ended) return;
    this.part(call, firstPart, 0, firstPart.length);
    if (this.#client.writable) this.resumeReading();
  }

  /** Without this, a large response takes hundreds of round trips once many calls have made the windows small. */
  #widenWindow(call: ClientCall): void {
    const { memory } = this.#client;
    const bytes = this.isStream ? extraWindowBytes : Math.min(call.partBytesLeft, extraWindowBytes);
    const isWorthClaim = !this.isStream && bytes > transitSizes.mediumBytes;
    if ((isWorthClaim || memory.fitsPool(bytes)) && memory.hold(bytes)) this.#grant(call, bytes);
  }

  #grant(call: ClientCall, bytes: number): void {
    this.#extraWindowBytes = bytes;
    if (!call.remoteClosed) call.connection.http2.grantOwed(call, bytes);
  }

  #passOn(call: ClientCall, part: Bytes): void {
    if (this.#extraWindowBytes === 0 && !(this.isStream && this.#hasResponded)) this.#widenWindow(call);
    if (!this.#isInMessage) this.#client.beginMessage(part.length + call.partBytesLeft);
    this.#hasResponded = true;
    this.#isInMessage = call.partBytesLeft > 0;
    this.#client.sendBorrowedPart(part);
    this.#pauseIfBlocked();
  }

  /** Reassembles a large response. Doing so in the connection would use up its window loans and delay large events. */
  #collect(call: ClientCall, part: Bytes): void {
    const response = partialResponses.get(call) ?? new Uint8Array(part.length + call.partBytesLeft);
    partialResponses.set(call, response);
    response.set(part, response.length - call.partBytesLeft - part.length);
    if (call.partBytesLeft > 0) return;
    partialResponses.delete(call);
    this.#forward(call, response, 0, response.length);
    // Only the copy that is queued for the client lasts.
    if (!this.isStream) this.#client.memory.hold(response.length, true);
  }

  /** Returns false if it has failed the call, because the message that begins is too large. */
  #acceptMessage(length: number): boolean {
    const { receivedBytesMax, mapping } = this.#route;
    // Only a response of this size can be dropped for its memory, so smaller ones save decoding the request.
    if (length > transitSizes.tightPartBytes && !this.#isWrite) this.#client.isReadOnly = true;
    const max = Math.min(receivedBytesMax, mapping?.responseBytesMax ?? receivedBytesMax);
    if (length <= max) return true;
    // etcd's proxy has `--max-recv-bytes` too, so that limit keeps gRPC's error, even for a write.
    const { code, text } =
      length <= receivedBytesMax && this.#isWrite
        ? errors.responseExceedsMemory
        : { code: grpcCode.resourceExhausted, text: `grpc: received message larger than max (${length} vs. ${max})` };
    const { current } = this;
    this.fail(this.errorOf(code, text));
    current?.cancel();
    return false;
  }

  get #isWrite(): boolean {
    return !this.isStream && isUnsafeToRetry(this.settings.traits.path, this.request);
  }

  #pauseIfBlocked(): void {
    if (this.#client.writable) this.#releaseMessage();
    else if (this.current !== undefined) this.#pause(this.current);
  }

  /** A stream may be idle for days, so it must not keep the memory of its last message. */
  #releaseMessage(): void {
    const isInMessage = this.#isInMessage || (this.current !== undefined && partialResponses.has(this.current));
    if (this.isStream && !isInMessage) this.#client.memory.hold(0);
  }

  /** The member goes on until it has used up the stream's window. */
  #pause(call: ClientCall): void {
    call.pause();
    this.slot?.release(false);
    this.#client.memory.countInput(
      call.connection.http2.streamWindowBytes + (this.isStream ? this.#extraWindowBytes : 0),
    );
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
    this.#isWaiting = false;
    const failure = { code, text, isUnprocessed: call.isUnprocessed };
    if (mayHaveApplied(failure)) this.dispatcher.onAbandoned(this);
    const hasTime = this.dispatcher.nowMs() - this.#startedMs < retryTimeoutMs;
    if (this.#hasResponded || !hasTime) return this.fail(error);
    this.#response = undefined;
    this.dispatcher.failed(this, retryDecisionOf(this.settings.traits.path, this.request, failure), error);
  }

  #settle(): void {
    const bytes = this.request.length + (this.#response?.bytes.length ?? 0);
    this.slot?.release(!this.#hasResponded && bytes <= transitSizes.smallBytes);
    this.#route.settled?.(this.#client, this.request, this.#response);
  }

  protected override failed(error: EtcdError): void {
    const { code, text } = this.#clientErrorOf(error);
    this.#response = undefined;
    this.#settle();
    // The rest of the response is lost, so only the client can repeat the read.
    const isTruncated = this.#isInMessage && code === grpcCode.unavailable;
    const isRepeatable = isTruncated && (this.isStream || canHedge(this.settings.traits.path, this.request));
    if (isRepeatable && this.#client.refuseStream !== undefined) this.#client.refuseStream();
    else this.#client.fail(code, text);
  }

  /**
   * Gives a write the error that makes clients repeat it exactly if that is safe. Go's client repeats a write after
   * `DeadlineExceeded` and `Canceled`, and ours after "no leader". Neither does after `Unavailable`.
   */
  #clientErrorOf(error: EtcdError): ApiError {
    // A member of 0.9.0 drops the response to an applied write with a code that clients retry, or cancels its stream.
    if (error.is('responseExceedsMemory')) return errors.responseExceedsMemory;
    if (error.code === grpcCode.canceled && this.#isWrite)
      return this.#hasResponded ? errors.responseExceedsMemory : { code: grpcCode.unavailable, text: error.text };
    if (!error.is('unreachable') || this.isStream || retryableMethods.has(this.settings.traits.path)) return error;
    return this.settings.needsLeader ? errors.noLeader : { code: grpcCode.deadlineExceeded, text: error.text };
  }

  protected override aborted(): void {
    this.slot?.release();
  }
}
