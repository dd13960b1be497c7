/**
 * Serves a request over WebSocket. Each text message of the client is a part of the request's body, and each line of the
 * response is a text message.
 *
 * Browsers need this for watches, because they cannot send a request while they receive its response.
 */
import { type Bytes, noBytes, utf8 } from '../../../base/bytes.js';
import type { CallMemory } from '../../../wire/transit/call-memory.js';
import { Exchange, type Receiver, type Serve } from '../../exchange.js';
import { closeCode, FrameReader, type FrameSink, frameOf, opcode } from './frames.js';
import { authorizationOf, checkHandshake, handshakeHeaders } from './handshake.js';

const lineEnd = 0x0a;

export function serveWebSocket(exchange: Exchange, serve: Serve): Receiver {
  const error = checkHandshake(exchange.head);
  if (error !== undefined) return { received: () => exchange.respond(error) };
  exchange.begin(101, handshakeHeaders(exchange.head.headers));
  return new WebSocketReceiver(exchange, serve);
}

class WebSocketReceiver implements Receiver, FrameSink {
  readonly isLongLived = true;
  readonly #frames: FrameReader;
  readonly #exchange: MessageExchange;
  readonly #inner: Receiver;
  #hasRequest = false;

  constructor(exchange: Exchange, serve: Serve) {
    this.#frames = new FrameReader(this, exchange.bodyBytesMax);
    this.#exchange = new MessageExchange(exchange);
    this.#inner = serve(this.#exchange);
    // The endpoint reads no body.
    if (this.#inner.data === undefined) this.#inner.received?.();
  }

  data(bytes: Bytes, start: number, end: number): void {
    this.#frames.add(bytes, start, end);
    this.#exchange.setFrameBytes(this.#frames.bufferedBytes);
  }

  /** Closes the socket if no request has arrived, so it cannot block shutdown. The gateway ends calls in flight. */
  onShutdown(): void {
    if (!this.#hasRequest) this.closed(closeCode.goingAway, '');
  }

  drained(): void {
    this.#exchange.sendPong();
    this.#inner.drained?.();
  }

  canceled(byServer?: boolean): void {
    this.#inner.canceled?.(byServer);
  }

  message(bytes: Bytes, start: number, end: number): void {
    if (this.#exchange.ended) return;
    this.#hasRequest = true;
    this.#inner.data?.(bytes, start, end);
    // A unary request is complete after one message. etcd would wait until the client closes the connection.
    if (this.#inner.isLongLived === true) return;
    this.#exchange.buffering(0);
    this.#inner.received?.();
  }

  ping(payload: Bytes): void {
    this.#exchange.pong(payload);
  }

  closed(code: number, reason: string): void {
    const wasEnded = this.#exchange.ended;
    this.#exchange.close(code, reason);
    if (!wasEnded) this.#inner.canceled?.();
  }
}

/** An `Exchange` that sends the response as WebSocket messages. */
class MessageExchange extends Exchange {
  readonly #outer: Exchange;
  #isInMessage = false;
  #isClosed = false;
  /** Bytes left to write of the frame that `beginChunk` began. No other frame may be interleaved. */
  #frameBytesLeft = 0;
  /** The pong for the last ping that arrived during that frame, or while the connection was not writable. */
  #pendingPong: Bytes | undefined;
  /** What the endpoint holds of a request. */
  #requestBytes = 0;

  constructor(outer: Exchange) {
    const { head, bodyBytesMax } = outer;
    const { origin, referer, 'grpc-timeout': timeout } = head.headers;
    const headers = { origin, referer, 'grpc-timeout': timeout, authorization: authorizationOf(head.headers) };
    super({ ...head, method: 'POST', headers }, bodyBytesMax);
    this.#outer = outer;
  }

  get ended(): boolean {
    return this.#isClosed || this.#outer.ended;
  }

  get writable(): boolean {
    return !this.ended && this.#outer.writable;
  }

  override get roomBytes(): number {
    return this.#outer.roomBytes;
  }

  override get memory(): CallMemory {
    return this.#outer.memory;
  }

  /** The endpoint is called only from within `FrameReader.add`, so `setFrameBytes` follows. */
  override buffering(bytes: number): boolean {
    this.#requestBytes = bytes;
    return true;
  }

  setFrameBytes(bytes: number): void {
    if (!this.ended) this.#outer.buffering(this.#requestBytes + bytes);
  }

  /** Does nothing, because a WebSocket message has no status or headers. */
  protected writeHead(): void {}

  /** Starts a single frame for one response line, as etcd does, because some clients parse each frame alone. */
  override beginChunk(lengthBytes: number): void {
    if (this.ended) return;
    this.#frameBytesLeft = lengthBytes - 1;
    this.#outer.write(frameOf(opcode.text, true, noBytes, this.#frameBytesLeft));
  }

  write(bytes: Bytes): void {
    if (this.#frameBytesLeft === 0) return this.#send(withoutLineEnd(bytes), bytes.at(-1) === lineEnd);
    const payload = withoutLineEnd(bytes);
    this.#frameBytesLeft -= payload.length;
    this.#outer.write(payload);
    this.sendPong();
  }

  end(last: Bytes = noBytes): void {
    if (this.ended) return;
    if (last.length > 0 || this.#isInMessage) this.#send(withoutLineEnd(last), true);
    this.close(closeCode.normal, '');
  }

  abort(): void {
    this.#outer.abort();
  }

  pause(): void {
    this.#outer.pause();
  }

  resume(): void {
    this.#outer.resume();
  }

  pong(payload: Bytes): void {
    this.#pendingPong = payload;
    if (this.writable) this.sendPong();
  }

  sendPong(): void {
    if (this.#pendingPong === undefined || this.#frameBytesLeft > 0 || this.ended) return;
    this.#outer.write(frameOf(opcode.pong, true, this.#pendingPong));
    this.#pendingPong = undefined;
  }

  close(code: number, reason: string): void {
    if (this.ended) return;
    if (this.#frameBytesLeft > 0) return this.abort();
    this.#outer.write(frameOf(opcode.close, true, Uint8Array.of(code >> 8, code & 0xff, ...utf8(reason))));
    this.#isClosed = true;
    this.#outer.end();
  }

  /** Sends one frame of a message. A response line may span any number of frames. */
  #send(payload: Bytes, isFinal: boolean): void {
    if (this.ended) return;
    this.#outer.write(frameOf(this.#isInMessage ? opcode.continuation : opcode.text, isFinal, payload));
    this.#isInMessage = !isFinal;
  }
}

const withoutLineEnd = (bytes: Bytes) => (bytes.at(-1) === lineEnd ? bytes.subarray(0, -1) : bytes);
