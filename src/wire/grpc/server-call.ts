/**
 * The server side of one call. It implements `Call` for the method, and holds the transport's per-call state. A unary
 * reply is written in one piece: headers, message and trailers, with header blocks that are encoded once per
 * connection.
 */

import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Usage } from '../../base/metrics/usage.js';
import { type Header, RepeatedBlock } from '../http2/hpack-encoder.js';
import { chunkBytes } from '../http2/output.js';
import { errorCode, flag, frameHeaderBytes, frameType, writeFrameHeader } from '../http2/protocol.js';
import { copyBytes } from '../http2/sender.js';
import type { Span } from '../traces/span.js';
import { MessageStream } from './message-receiver.js';
import { messagePrefixBytes, sendMessage, writePrefix } from './messages.js';
import type { NonGrpcExchange } from './non-grpc.js';
import { dummyCounters, grpcContentType, type RequestHead } from './request-head.js';
import type { ServerConnection } from './server-connection.js';
import { type Call, type CallObserver, type GrpcCode, grpcCode, type Method } from './service.js';
import { encodeStatusText } from './status.js';

export const statusOk: Header = { name: ':status', value: '200' };

export class ServerCall extends MessageStream implements Call {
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

  get waitsForReader(): boolean {
    return this.connection.backlog.waitsForReader;
  }

  get isBackedUp(): boolean {
    return this.connection.backlog.isBackedUp;
  }

  get writable(): boolean {
    return !this.ended && this.connection.http2.sender.writable(this);
  }

  get isInMessage(): boolean {
    return this.method?.kind === 'unary' && this.headersSent;
  }

  metadata(name: string): string | undefined {
    const fields = this.head?.block.fields;
    if (fields === undefined) return undefined;
    for (const field of fields) if (field.name === name) return field.value;
    return undefined;
  }

  /** Sends a complete unary response, in one piece if the flow-control windows allow it. */
  reply(message: Bytes, start = 0, end = message.length): void {
    if (this.ended) return;
    this.connection.deps.slow?.reportEnd(this, message, start, end);
    this.observer?.replied(message, start, end);
    const { sender } = this.connection.http2;
    const length = end - start + messagePrefixBytes;
    if (this.headersSent || !sender.canSend(this, length) || this.head?.contentType !== grpcContentType) {
      this.send(message, start, end, false);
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
    if (this.ended) return;
    this.sendHeaders();
    this.countSent(end - start);
    sendMessage(this.connection.http2.sender, this, message, start, end, owned, false);
  }

  beginMessage(length: number): void {
    if (this.ended) return;
    if (this.method?.kind === 'unary') this.connection.deps.slow?.reportStage('started', this, length);
    this.responseBytes = length;
    this.sendHeaders();
    this.countSent(length);
    const prefix = new Uint8Array(messagePrefixBytes);
    writePrefix(prefix, 0, length);
    this.connection.http2.sender.beginFrame(this);
    this.sendPart(prefix);
  }

  allocatePart(): Bytes {
    return this.connection.http2.sender.output.pool.allocate();
  }

  sendPart(part: Bytes): void {
    if (this.ended) return;
    const { sender } = this.connection.http2;
    if (part.length === chunkBytes && part.buffer.byteLength === chunkBytes) sender.enqueuePooled(this, part);
    else sender.enqueue(this, part);
    sender.pumpStream(this);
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
    const { sender } = this.connection.http2;
    const headers: Header[] = [];
    if (!this.headersSent) {
      headers.push(statusOk, { name: 'content-type', value: this.head?.contentType ?? grpcContentType });
    }
    headers.push(
      { name: 'grpc-status', value: String(code), index: 'passing' },
      { name: 'grpc-message', value: encodeStatusText(text), index: 'passing' },
    );
    if (this.method?.kind === 'unary') this.connection.deps.slow?.reportEnd(this, noBytes, 0, 0, text);
    this.connection.ended(this, code, text);
    sender.end(this, new RepeatedBlock(sender.encoder, headers));
  }

  refuseStream(): void {
    if (this.ended) return;
    this.connection.ended(this, grpcCode.unavailable);
    this.connection.http2.reset(this, errorCode.refusedStream);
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

  private countSent(bytes: number): void {
    const { counters, usage, connection } = this;
    counters.sent++;
    connection.deps.traffic.sentBytes += bytes;
    connection.backlog.usage = usage;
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
