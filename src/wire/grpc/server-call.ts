/**
 * The server side of one call. It implements `Call` for the method, and holds the transport's per-call state. A unary
 * reply is written in one piece: headers, message and trailers, with header blocks that are encoded once per
 * connection.
 */

import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Usage } from '../../base/metrics/usage.js';
import { errors } from '../errors.js';
import { type Header, RepeatedBlock } from '../http2/hpack-encoder.js';
import { chunkBytes } from '../http2/output.js';
import { errorCode, flag, frameHeaderBytes, frameType, writeFrameHeader } from '../http2/protocol.js';
import { copyBytes } from '../http2/sender.js';
import type { Span } from '../traces/span.js';
import { transitSizes } from '../transit/budget.js';
import { CallMemory, type CallTransport } from '../transit/call-memory.js';
import { MessageStream } from './message-receiver.js';
import { messagePrefixBytes, sendMessage, writePrefix } from './messages.js';
import type { NonGrpcExchange } from './non-grpc.js';
import { dummyCounters, type RequestHead } from './request-head.js';
import { retryableMethods } from './retryable-methods.js';
import type { ServerConnection } from './server-connection.js';
import { type Call, type CallObserver, type GrpcCode, grpcCode, grpcContentType, type Method } from './service.js';
import { encodeStatusText } from './status.js';

export const statusOk: Header = { name: ':status', value: '200' };

export class ServerCall extends MessageStream implements Call, CallTransport {
  path = '';
  deadlineMs = Number.POSITIVE_INFINITY;
  startedMs = 0;
  /** Length of the request message, for methods that take exactly one. */
  requestBytes = 0;
  /** Length of the response, if it is sent in parts. */
  responseBytes = 0;
  state: unknown = undefined;
  usage: Usage | undefined = undefined;
  observer: CallObserver | undefined = undefined;
  span: Span | undefined = undefined;
  isReadOnly = false;

  head: RequestHead | undefined = undefined;
  method: Method | undefined = undefined;
  counters = dummyCounters;
  headersSent = false;

  /** The exchange, if this is not a gRPC call. */
  nonGrpc: NonGrpcExchange | undefined = undefined;
  messages = 0;
  /** True once the client's half-close has been reported to the method. */
  inputFinished = false;
  /** The request message of a method that takes exactly one, kept until the client half-closes. */
  singleRequest: Bytes = noBytes;
  /** Undefined until the call needs the budget. */
  usedMemory: CallMemory | undefined = undefined;
  /** What the connection counts for the call itself and its request, until the stream closes. */
  countedBytes = 0;
  /** Bytes still to come of the message that `beginMessage` began. */
  unsentPartBytes = 0;

  constructor(
    id: number,
    readonly connection: ServerConnection,
  ) {
    super(id);
  }

  get peer(): string {
    return this.connection.info.peer;
  }

  get commonName(): string | undefined {
    return this.connection.info.commonName;
  }

  get cachedCaller(): unknown {
    return this.connection.client;
  }

  set cachedCaller(client: unknown) {
    this.connection.client = client;
  }

  get receivedMs(): number {
    return this.connection.http2.nowMs;
  }

  get roomBytes(): number {
    const { partBytes, tightPartBytes } = transitSizes;
    if (!this.connection.deps.transit.isTight) return partBytes;
    // The surplus stays queued, and so `drained` is called once the client reads on.
    return Math.min(partBytes, this.connection.http2.sender.readyBytes(this) + tightPartBytes);
  }

  get memory(): CallMemory {
    if (this.usedMemory !== undefined) return this.usedMemory;
    this.usedMemory = new CallMemory(this.connection.account, this);
    if (this.closed) this.usedMemory.close();
    return this.usedMemory;
  }

  get readProgress(): number | undefined {
    if (this.queuedBytes === 0) return undefined;
    // With an open window, the stream waits only for its turn among the other streams of a slow connection.
    return this.sendWindow > 0 ? this.connection.http2.sender.dequeuedMs : this.waitingSinceMs;
  }

  get writable(): boolean {
    return !this.ended && this.connection.http2.sender.writable(this);
  }

  get isInMessage(): boolean {
    const kind = this.method?.kind;
    return kind === 'unary' ? this.headersSent : kind === 'serverStream' && this.unsentPartBytes > 0;
  }

  metadata(name: string): string | undefined {
    const fields = this.head?.block.fields;
    if (fields === undefined) return undefined;
    for (const field of fields) if (field.name === name) return field.value;
    return undefined;
  }

  /** Sends a complete unary response, in one piece if the flow-control windows allow it. */
  reply(message: Bytes, start = 0, end = message.length): void {
    if (this.ended || !this.mayQueue(end - start)) return;
    this.connection.deps.slow?.reportEnd(this, message, start, end);
    this.observer?.replied(message, start, end);
    const { sender } = this.connection.http2;
    const length = end - start + messagePrefixBytes;
    if (this.headersSent || !sender.canSend(this, length) || this.head?.contentType !== grpcContentType) {
      this.write(message, start, end, false);
      return this.end();
    }
    this.connection.ended(this, grpcCode.ok);
    this.countSent(end - start);
    const headers = this.connection.okHeaders.bytes();
    this.writeHeaderFrame(headers, (frameType.headers << 8) | flag.endHeaders);
    const at = sender.output.reserve(frameHeaderBytes + length);
    const bytes = sender.output.bytes;
    const from = writePrefix(bytes, writeFrameHeader(bytes, at, length, frameType.data << 8, this.id), end - start);
    copyBytes(bytes, from, message, start, end);
    sender.output.length = from + end - start;
    sender.sent(this, length);
    this.writeHeaderFrame(
      this.connection.okTrailers.bytes(),
      (frameType.headers << 8) | flag.endHeaders | flag.endStream,
    );
    this.connection.http2.endWritten(this);
  }

  send(message: Bytes, start = 0, end = message.length, owned = false): void {
    if (!this.ended && this.mayQueue(end - start)) this.write(message, start, end, owned);
  }

  beginMessage(length: number): void {
    if (this.ended) return;
    if (this.method?.kind === 'unary') this.connection.deps.slow?.reportStage('started', this, length);
    this.responseBytes = length;
    this.unsentPartBytes = messagePrefixBytes + length;
    this.sendHeaders();
    this.countSent(length);
    const prefix = new Uint8Array(messagePrefixBytes);
    writePrefix(prefix, 0, length);
    this.connection.http2.sender.beginFrame(this);
    this.sendPart(prefix);
  }

  allocatePart(): Bytes {
    const { roomBytes } = this;
    return roomBytes === chunkBytes ? this.connection.http2.sender.output.pool.allocate() : new Uint8Array(roomBytes);
  }

  sendPart(part: Bytes): void {
    if (this.ended) return;
    const { sender } = this.connection.http2;
    if (part.length === chunkBytes && part.buffer.byteLength === chunkBytes) sender.enqueuePooled(this, part);
    else sender.enqueue(this, part);
    this.unsentPartBytes -= part.length;
    sender.pumpStream(this);
    // A short last part would otherwise keep a whole chunk for as long as its client does not read.
    if (this.queuedBytes > 0 && this.unsentPartBytes === 0 && part.buffer.byteLength === chunkBytes) this.copyQueued();
    this.connection.admission.updateAccount();
  }

  sendBorrowedPart(part: Bytes): void {
    if (this.ended) return;
    const { sender } = this.connection.http2;
    sender.enqueue(this, part);
    this.unsentPartBytes -= part.length;
    sender.pumpStream(this);
    sender.copyIfQueued(this, part);
    this.connection.admission.updateAccount();
  }

  copyQueued(): void {
    this.connection.http2.sender.copyQueued(this);
  }

  end(): void {
    if (this.ended) return;
    if (this.method?.kind === 'unary') this.connection.deps.slow?.reportStage('sent', this, this.responseBytes);
    this.sendHeaders();
    this.connection.ended(this, grpcCode.ok);
    this.connection.http2.sender.end(this, this.connection.okTrailers);
  }

  fail(code: GrpcCode, text: string): void {
    if (this.ended) return;
    // Clients would report a status in the middle of a stream's message as "unexpected EOF". After a reset they retry.
    if (this.unsentPartBytes > 0 && (this.method?.kind ?? 'unary') !== 'unary') return this.refuseStream();
    if (this.method?.kind === 'unary') this.connection.deps.slow?.reportEnd(this, noBytes, 0, 0, text);
    this.connection.ended(this, code, text);
    this.sendStatus(code, text);
  }

  /**
   * Replaces the unread response to a write with an error that says so. Returns false for any other call.
   *
   * A reset would not do. Go's client repeats a write whose stream is refused or canceled, and npm's etcd3 repeats one
   * after nearly every other reset. In the middle of a message, Go's client reports this status as "unexpected EOF",
   * which it does not retry.
   */
  dropWriteResponse(): boolean {
    if (this.nonGrpc !== undefined || this.isRepeatable || !this.headersSent) return false;
    if (this.localClosed) return true;
    const { code, text } = errors.responseExceedsMemory;
    this.connection.http2.sender.drop(this);
    if (this.ended) this.sendStatus(code, text);
    else this.fail(code, text);
    return true;
  }

  refuseStream(): void {
    if (this.ended) return;
    this.connection.ended(this, grpcCode.unavailable);
    this.connection.http2.reset(this, errorCode.refusedStream);
  }

  invite(): void {
    this.connection.invite(this);
  }

  giveWay(): void {
    this.connection.evict(this);
  }

  /** Whether the client may repeat the call, because it has changed nothing. */
  get isRepeatable(): boolean {
    if (this.nonGrpc !== undefined) return !this.inputFinished && !this.nonGrpc.hasResponded;
    return this.messages === 0 || this.isReadOnly || this.method?.kind !== 'unary' || retryableMethods.has(this.path);
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    if (!this.ended) this.connection.resume(this);
  }

  // These use `private`, because #private methods would add a hidden field to every call object.

  /** Fails the call if a message that was built without asking `memory` would have to wait where there is no room. */
  private mayQueue(bytes: number): boolean {
    if (
      bytes <= transitSizes.tightPartBytes ||
      bytes <= this.roomBytes ||
      this.memory.mayQueue(bytes, !this.isRepeatable)
    )
      return true;
    const { code, text } = this.isRepeatable ? errors.transitFull : errors.responseExceedsMemory;
    this.fail(code, text);
    if (this.method?.kind !== 'unary') this.connection.cancelLater(this);
    return false;
  }

  private sendStatus(code: GrpcCode, text: string): void {
    const { sender } = this.connection.http2;
    const headers: Header[] = [];
    if (!this.headersSent) {
      headers.push(statusOk, { name: 'content-type', value: this.head?.contentType ?? grpcContentType });
    }
    headers.push(
      { name: 'grpc-status', value: String(code), index: 'passing' },
      { name: 'grpc-message', value: encodeStatusText(text), index: 'passing' },
    );
    sender.end(this, new RepeatedBlock(sender.encoder, headers));
  }

  private write(message: Bytes, start: number, end: number, owned: boolean): void {
    this.sendHeaders();
    this.countSent(end - start);
    sendMessage(this.connection.http2.sender, this, message, start, end, owned, false);
    if (this.usedMemory !== undefined) {
      if (this.queuedBytes === 0) this.usedMemory.sent();
      else this.drainWanted = true;
    }
    this.connection.admission.updateAccount();
  }

  private countSent(bytes: number): void {
    const { counters, usage, connection } = this;
    counters.sent++;
    connection.deps.traffic.sentBytes += bytes;
    if (usage !== undefined) usage.sentBytes += bytes;
  }

  private writeHeaderFrame(block: Bytes, kind: number): void {
    const { output } = this.connection.http2.sender;
    const at = output.reserve(frameHeaderBytes + block.length);
    const payload = writeFrameHeader(output.bytes, at, block.length, kind, this.id);
    copyBytes(output.bytes, payload, block, 0, block.length);
    output.length = payload + block.length;
  }

  private sendHeaders(): void {
    if (this.headersSent) return;
    this.headersSent = true;
    // The method has responded, so a cancel is now free: it cannot be used to evade the stream limit.
    this.isCancelFree = true;
    const contentType = this.head?.contentType ?? grpcContentType;
    const { sender } = this.connection.http2;
    const block =
      contentType === grpcContentType
        ? this.connection.okHeaders.bytes()
        : sender.encoder.encode([statusOk, { name: 'content-type', value: contentType, index: 'passing' }]);
    sender.headers(this.id, block, false);
  }
}
