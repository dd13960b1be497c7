/**
 * gRPC over HTTP/2, client side. It reports events through callbacks and creates no promise per call.
 *
 *     const connection = new ClientConnection({ pool, nowMs, wake });
 *     const put = new CallHead('/etcdserverpb.KV/Put', '127.0.0.1:2379');
 *     connection.call(put, request, events);                 // unary: sends one message and ends the client's side
 *     const watch = connection.open(watchHead, events);      // streaming: watch.send(...), watch.halfClose()
 *
 * `events.message` is called for each response message, and then `events.ended` exactly once. One events object can
 * serve many calls, and `call.state` holds what belongs to a single call. For the socket, see `client/connection.ts`.
 */
import { type Bytes, concatBytes, text } from '../../base/bytes.js';
import { Connection } from '../http2/connection.js';
import type { HeaderBlock } from '../http2/hpack-decoder.js';
import { type Header, RepeatedBlock } from '../http2/hpack-encoder.js';
import { type ConnectionLimits, connectionDefaults } from '../http2/limits.js';
import type { ChunkPool } from '../http2/output.js';
import { errorCode } from '../http2/protocol.js';
import type { StreamEvents } from '../http2/stream-events.js';
import type { Lane } from '../transit/lane.js';
import { CallDeadlines } from './call-deadlines.js';
import { CallHead, ClientCall, type ClientEvents } from './client-call.js';
import { InboxPool } from './inbox.js';
import { MessageReceiver, type MessageSink, type ReceiverLimits } from './message-receiver.js';
import { sendMessage } from './messages.js';
import { ResponseHead, statusOfReset } from './response-head.js';
import { type GrpcCode, grpcCode } from './service.js';
import { encodeTimeout } from './status.js';

export interface ClientLimits extends ConnectionLimits, ReceiverLimits {
  /**
   * Creates the connection's lane, which limits the total size of the messages, each larger than its window, that may be
   * arriving at once. Default: no limit. The caller creates it, so that other clients do not load its code.
   */
  readonly newLoanLane?: () => Lane;
  /** The total size of the open streams' windows. They are halved and doubled to stay below it. */
  readonly windowsBytesMax: number;
}

export const clientDefaults: ClientLimits = {
  ...connectionDefaults,
  messageBytesMax: 0x7fff_ffff,
  windowsBytesMax: Number.POSITIVE_INFINITY,
  streamWindowBytes: 1_048_576,
  keepalive: { ...connectionDefaults.keepalive, intervalMs: Number.POSITIVE_INFINITY },
};

export interface ClientHost {
  readonly pool: ChunkPool;
  readonly nowMs: number;
  /** Called when the output queue becomes non-empty. */
  readonly wake: () => void;
  /** Called on GOAWAY. Further calls need a new connection. */
  readonly goAwayReceived?: (reason: string) => void;
  /** Called on the server's SETTINGS frame, which shows that it is alive and speaks HTTP/2. */
  readonly ready?: () => void;
}

const streamWindowBytesMin = 4096;

/** Shared by all connections, which bounds the spare buffers of a process. */
const inboxes = new InboxPool();

export class ClientConnection implements StreamEvents<ClientCall>, MessageSink<ClientCall> {
  readonly http2: Connection<ClientCall>;
  readonly #host: ClientHost;
  readonly #limits: ClientLimits;
  readonly #receiver: MessageReceiver<ClientCall>;
  /** The encoded headers of each `CallHead`. Weak, because heads are replaced whenever the auth token changes. */
  readonly #blocks = new WeakMap<CallHead, RepeatedBlock>();
  /** Calls that wait until the server allows another stream. */
  #waiting: ClientCall[] = [];
  readonly #deadlines = new CallDeadlines();
  readonly #largeMessages: Lane | undefined;

  constructor(host: ClientHost, options: Partial<ClientLimits> = {}) {
    this.#host = host;
    this.#limits = { ...clientDefaults, ...options };
    this.http2 = new Connection('client', this.#limits, this, host);
    // Larger steps save copies, but would multiply the memory that small windows are meant to bound.
    const growth = Number.isFinite(this.#limits.windowsBytesMax) ? 2 : 8;
    this.#receiver = new MessageReceiver(this.http2, this.#limits, this, inboxes, growth);
    this.#largeMessages = this.#limits.newLoanLane?.();
  }

  receive(chunk: Bytes, nowMs: number): void {
    this.http2.receive(chunk, nowMs);
  }

  takeOutput(): Bytes[] {
    return this.http2.sender.output.take();
  }

  tick(nowMs: number): void {
    this.http2.tick(nowMs);
    // Leave a margin, so that a steady number of calls does not change the windows back and forth.
    if (4 * this.#windowsBytes <= this.#limits.windowsBytesMax) this.#scaleWindows(2);
    if (this.#deadlines.isDue(nowMs)) this.#expireCalls(nowMs);
  }

  /** Number of calls that are open or waiting. */
  get calls(): number {
    return this.http2.streams + this.#waiting.length;
  }

  /** Bytes of incomplete messages, and of messages that a paused call has not consumed. */
  get heldBytes(): number {
    return this.#receiver.heldBytes;
  }

  /** Starts a unary or server-streaming call, and copies `message`. A `timeoutMs` of 0 means no deadline. */
  call(head: CallHead, message: Bytes, events: ClientEvents, timeoutMs = head.timeoutMs): ClientCall {
    const call = new ClientCall(this, head, events, timeoutMs);
    if (this.#openStream(call)) {
      sendMessage(this.http2.sender, call, message, 0, message.length, false, true);
      if (call.queuedBytes === 0) this.#onEndSent(call);
    } else if (!call.ended) {
      call.pendingMessages = [message.slice()];
      call.pendingHalfClose = true;
    }
    return call;
  }

  /** Starts a streaming call. The caller sends its messages afterwards. */
  open(head: CallHead, events: ClientEvents, timeoutMs = head.timeoutMs): ClientCall {
    const call = new ClientCall(this, head, events, timeoutMs);
    this.#openStream(call);
    return call;
  }

  /** Opens the call's stream if that is possible now. Returns false if the call has to wait or has already ended. */
  #openStream(call: ClientCall): boolean {
    const { http2 } = this;
    if (!http2.open) {
      this.#finish(call, grpcCode.unavailable, http2.failure === '' ? 'connection is draining' : http2.failure);
      return false;
    }
    if (call.timeoutMs > 0 && call.deadlineMs === Number.POSITIVE_INFINITY) {
      this.#deadlines.set(call, http2.nowMs + call.timeoutMs);
    }
    if (http2.streams >= http2.peer.streamsMax) {
      this.#waiting.push(call);
      return false;
    }
    if (this.#windowsBytes > this.#limits.windowsBytesMax) this.#scaleWindows(1 / 2);
    call.id = http2.nextId();
    http2.opened(call);
    http2.sender.headers(call.id, this.#encodeHeaders(call), false);
    return true;
  }

  get #windowsBytes(): number {
    return this.http2.streams * this.http2.streamWindowBytes;
  }

  #scaleWindows(factor: number): void {
    const { http2 } = this;
    const { streamWindowBytes, connectionWindowBytes } = this.#limits;
    const bytes = Math.min(
      streamWindowBytes,
      Math.max(streamWindowBytesMin, Math.ceil(factor * http2.streamWindowBytes)),
    );
    if (http2.setWindows(bytes, connectionWindowBytes)) for (const call of http2.all()) this.#receiver.lend(call);
  }

  #encodeHeaders(call: ClientCall): Bytes {
    let block = this.#blocks.get(call.head);
    if (block === undefined) {
      block = new RepeatedBlock(this.http2.sender.encoder, call.head.headers);
      this.#blocks.set(call.head, block);
    }
    if (call.timeoutMs === 0 || call.head.timeoutMs > 0) return block.bytes();
    const timeout: Header = { name: 'grpc-timeout', value: encodeTimeout(call.timeoutMs), index: 'passing' };
    return concatBytes([block.bytes(), this.http2.sender.encoder.encode([timeout])]);
  }

  #onEndSent(call: ClientCall): void {
    if (!call.closed) this.http2.endWritten(call);
  }

  send(call: ClientCall, message: Bytes, start: number, end: number, owned: boolean): void {
    if (call.id === 0) call.pendingMessages.push(owned ? message.subarray(start, end) : message.slice(start, end));
    else sendMessage(this.http2.sender, call, message, start, end, owned, false);
  }

  halfClose(call: ClientCall): void {
    if (call.id === 0) call.pendingHalfClose = true;
    else this.http2.sender.end(call, 'data');
  }

  cancel(call: ClientCall): void {
    this.#abort(call, grpcCode.canceled, 'context canceled');
  }

  #abort(call: ClientCall, code: GrpcCode, reason: string): void {
    if (call.id === 0) this.#waiting = this.#waiting.filter((other) => other !== call);
    else this.http2.reset(call, errorCode.cancel);
    this.#finish(call, code, reason);
  }

  resume(call: ClientCall): void {
    this.#receiver.resume(call);
    if (call.remoteClosed) this.#finishInput(call);
  }

  // Responses

  /** Servers open no streams. */
  accept(): undefined {}

  headers(call: ClientCall, block: HeaderBlock, ended: boolean) {
    if (call.ended) return;
    const head = ResponseHead.of(block);
    if (!call.hasHeaders) {
      call.hasHeaders = true;
      call.headers = block;
      if (head.error !== undefined) {
        if (!ended) this.http2.reset(call, errorCode.cancel);
        return this.#finish(call, head.error.code, head.error.text);
      }
      if (!ended) return;
    }
    call.trailers = block;
    call.status = head;
    this.#finishInput(call);
  }

  data(call: ClientCall, bytes: Bytes, start: number, end: number, ended: boolean) {
    if (call.ended) return;
    this.#receiver.data(call, bytes, start, end);
    if (ended) this.#finishInput(call);
  }

  mayComplete(call: ClientCall, length: number): boolean {
    if (this.#largeMessages === undefined) return true;
    call.claim ??= this.#largeMessages.reserve(call, length, {
      granted: () => this.#receiver.lend(call),
      progress: () => undefined,
      giveWay() {},
    });
    return call.claim.isGranted;
  }

  #releaseClaim(call: ClientCall): void {
    const { claim } = call;
    call.claim = undefined;
    claim?.release();
  }

  message(call: ClientCall, format: number, bytes: Bytes, start: number, end: number): void {
    if (call.claim !== undefined) this.#releaseClaim(call);
    if (format === 0) call.events.message(call, bytes, start, end);
    else this.#abort(call, grpcCode.internal, `grpc: received unexpected payload format ${format}`);
  }

  part(call: ClientCall, bytes: Bytes, start: number, end: number): void {
    call.events.part?.(call, bytes, start, end);
  }

  tooLarge(call: ClientCall, length: number): void {
    const reason = `grpc: received message larger than max (${length} vs. ${this.#limits.messageBytesMax})`;
    this.#abort(call, grpcCode.resourceExhausted, reason);
  }

  /** Ends the call after the server's END_STREAM. For a paused call, this happens on resume. */
  #finishInput(call: ClientCall) {
    if (call.ended || call.paused) return;
    if (call.inbox !== undefined || call.partBytesLeft > 0) {
      return this.#finish(call, grpcCode.internal, 'unexpected EOF');
    }
    const { status } = call;
    if (status === undefined) {
      return this.#finish(call, grpcCode.internal, 'server closed the stream without sending trailers');
    }
    this.#finish(call, status.code, status.message);
  }

  #finish(call: ClientCall, code: GrpcCode, reason: string): void {
    if (call.ended) return;
    call.ended = true;
    this.#receiver.drop(call);
    this.#releaseClaim(call);
    // The response is complete, so the server does not need the rest of the request.
    if (call.id !== 0 && !call.localClosed && call.remoteClosed) this.http2.reset(call, errorCode.cancel);
    call.events.ended(call, code, reason);
    if (this.#waiting.length > 0) this.#openWaiting();
  }

  aborted(call: ClientCall, code: number): void {
    // The response is complete, and the server does not want the rest of the request (RFC 9113, 8.1). A paused call
    // reads the remaining messages when it resumes.
    if (code === errorCode.noError && call.status !== undefined && call.paused) return;
    const status = statusOfReset(code);
    call.refused = code === errorCode.refusedStream;
    // The server tracks the same deadline, and may cancel the call first.
    const isExpired = code === errorCode.cancel && call.deadlineMs <= this.http2.nowMs;
    if (this.http2.failure !== '') this.#finish(call, grpcCode.unavailable, this.http2.failure);
    else if (isExpired) this.#finish(call, grpcCode.deadlineExceeded, 'context deadline exceeded');
    else this.#finish(call, status.code, status.text);
  }

  drained(call: ClientCall): void {
    if (!call.ended) call.events.drained?.(call);
  }

  #openWaiting(): void {
    while (this.#waiting.length > 0 && this.http2.open && this.http2.streams < this.http2.peer.streamsMax) {
      const call = this.#waiting.shift() as ClientCall;
      const { pendingMessages, pendingHalfClose } = call;
      call.pendingMessages = [];
      if (!this.#openStream(call)) continue;
      for (const message of pendingMessages) this.send(call, message, 0, message.length, true);
      if (pendingHalfClose) this.halfClose(call);
    }
  }

  settingsReceived(): void {
    this.#host.ready?.();
    this.#openWaiting();
  }

  goAwayReceived(_lastId: number, code: number, debug: Bytes): void {
    const reason = debug.length === 0 ? `GOAWAY with code ${code}` : text(debug);
    this.#failWaiting(reason);
    this.#host.goAwayReceived?.(reason);
  }

  #failWaiting(reason: string): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const call of waiting) this.#finish(call, grpcCode.unavailable, reason);
  }

  #expireCalls(nowMs: number): void {
    for (const call of this.#deadlines.expired([...this.http2.all(), ...this.#waiting], nowMs))
      if (!call.ended) this.#abort(call, grpcCode.deadlineExceeded, 'context deadline exceeded');
  }

  /** Called when the socket has closed. */
  lost(): void {
    this.http2.lost();
    this.#failWaiting(this.http2.failure);
  }

  /** Closes the connection after the calls in flight have ended. */
  drain(): void {
    this.http2.drain('');
    this.#failWaiting('connection is closing');
  }
}

export type { ClientEvents };
export { CallHead, ClientCall };
