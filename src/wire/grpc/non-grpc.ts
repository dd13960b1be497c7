/**
 * HTTP/2 requests that are not gRPC. On a TLS port, every HTTP client that offers `h2` arrives here.
 *
 * Both directions are streamed, because the JSON gateway needs it: the request body arrives in pieces, and the response
 * may be started, written and ended in different turns.
 */
import type { Bytes } from '../../base/bytes.js';
import type { ConnectionInfo } from '../connection-info.js';
import { nameKind } from '../http2/header-field.js';
import { type Header, RepeatedBlock } from '../http2/hpack-encoder.js';
import { errorCode, windowBytesDefault } from '../http2/protocol.js';
import type { CallMemory } from '../transit/call-memory.js';
import type { ServerCall } from './server-call.js';
import type { ServerConnection } from './server-connection.js';
import { grpcCode } from './service.js';

/** Serves all non-gRPC requests. Per-request data goes in `exchange.state`. */
export interface NonGrpcHandler {
  request(exchange: NonGrpcExchange): void;
  /** A piece of the body in `bytes[start, end)`. Copy what must outlive this callback. */
  data(exchange: NonGrpcExchange, bytes: Bytes, start: number, end: number): void;
  /** The request is complete. */
  requestEnded(exchange: NonGrpcExchange): void;
  /** The client went away before the response ended. */
  aborted(exchange: NonGrpcExchange, byServer?: boolean): void;
  /** `exchange.writable` is true again. */
  drained?(exchange: NonGrpcExchange): void;
}

export class NonGrpcExchange {
  state: unknown = undefined;
  readonly #call: ServerCall;
  readonly #connection: ServerConnection;
  #headersSent = false;
  #ungrantedBytes = 0;

  constructor(connection: ServerConnection, call: ServerCall) {
    this.#connection = connection;
    this.#call = call;
  }

  get method(): string {
    return this.#call.head?.httpMethod ?? '';
  }

  /** The path with its query, as the client sent it. */
  get path(): string {
    return this.#call.path;
  }

  get connection(): { readonly info: ConnectionInfo } {
    return this.#connection;
  }

  /** All headers in order, with `:authority` as `host`. */
  headers(): readonly (readonly [string, string])[] {
    const headers: [string, string][] = [];
    for (const { kind, name, value } of this.#call.head?.block.fields ?? []) {
      if (kind === nameKind.authority) headers.push(['host', value]);
      else if (!name.startsWith(':')) headers.push([name, value]);
    }
    return headers;
  }

  get ended(): boolean {
    return this.#call.ended;
  }

  /** False while too much is queued for the client. `NonGrpcHandler.drained` reports when it is true again. */
  get writable(): boolean {
    return this.#call.writable;
  }

  get hasResponded(): boolean {
    return this.#headersSent;
  }

  get roomBytes(): number {
    return this.#call.roomBytes;
  }

  get memory(): CallMemory {
    return this.#call.memory;
  }

  /** See `Exchange.buffering`. */
  buffering(bytes: number, expectedBytes: number): boolean {
    const call = this.#call;
    this.#connection.admission.countRequest(call, bytes);
    if (expectedBytes === 0) call.usedMemory?.requestDone();
    else if (!call.memory.expect(expectedBytes)) return this.#connection.admission.mayWait(call);
    this.invite();
    return true;
  }

  /** Reopens the window. A claimed body gets a full one, or it would arrive a few kilobytes per round trip. */
  invite(): void {
    const call = this.#call;
    this.consumed(0);
    const lackingBytes = windowBytesDefault / 2 - call.receiveWindow - call.owedBytes - this.#ungrantedBytes;
    const isClaimed = (call.usedMemory?.invitedBytes ?? 0) > 0;
    if (isClaimed && lackingBytes > 0) this.#connection.http2.grantOwed(call, lackingBytes + windowBytesDefault / 2);
  }

  begin(status: number, headers: readonly (readonly [string, string])[]): void {
    if (this.ended || this.#headersSent) return;
    this.#headersSent = true;
    const { sender } = this.#connection.http2;
    const all: Header[] = [{ name: ':status', value: String(status), index: 'passing' }];
    for (const [name, value] of headers) all.push({ name: name.toLowerCase(), value, index: 'passing' });
    sender.headers(this.#call.id, new RepeatedBlock(sender.encoder, all).bytes(), false);
  }

  /** Queues a chunk of the body. It is not copied, so the caller must not modify it afterwards. */
  write(bytes: Bytes): void {
    if (this.ended) return;
    this.#connection.http2.sender.enqueue(this.#call, bytes);
    this.#connection.http2.sender.pumpStream(this.#call);
    this.#connection.admission.updateAccount();
  }

  end(): void {
    if (this.ended) return;
    this.#connection.ended(this.#call, grpcCode.ok);
    this.#connection.http2.sender.end(this.#call, 'data');
  }

  /** Ends the response early, so that the client sees that it is incomplete. */
  abort(): void {
    if (this.ended) return;
    this.#connection.ended(this.#call, grpcCode.canceled);
    this.#connection.http2.reset(this.#call, errorCode.internalError);
  }

  /** Stops sending window updates to the client until `resume`. */
  pause(): void {
    this.#call.pause();
  }

  resume(): void {
    this.#call.resume();
    this.consumed(0);
  }

  /** Returns flow-control credit for `length` bytes of the body. While the body must wait, the credit accumulates. */
  consumed(length: number): void {
    this.#ungrantedBytes += length;
    if (this.#call.paused || this.#ungrantedBytes === 0 || this.#call.usedMemory?.awaitsInvitation) return;
    this.#connection.http2.consumed(this.#call, this.#ungrantedBytes);
    this.#ungrantedBytes = 0;
  }
}
