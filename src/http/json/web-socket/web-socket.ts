/**
 * Serves a request over WebSocket. Each text message of the client is a part of the request's body, and each line of the
 * response is a text message.
 *
 * Browsers need this for watches, because they cannot send a request while they receive its response.
 */
import { type Bytes, noBytes, utf8 } from '../../../base/bytes.js';
import { Exchange, type Receiver, type Serve } from '../../exchange.js';
import { closeCode, FrameReader, type FrameSink, frameOf, opcode } from './frames.js';
import { authorizationOf, checkHandshake, handshakeHeaders } from './handshake.js';

const lineEnd = 0x0a;

export function overWebSocket(exchange: Exchange, serve: Serve): Receiver {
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
  }

  /** The gateway ends calls that wait. A client that has not sent its request yet could keep the server from stopping. */
  stopping(): void {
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
    // A request of one message is complete. In etcd, it would wait until the client closes the connection.
    if (this.#inner.isLongLived !== true) this.#inner.received?.();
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

/** The response, as messages. */
class MessageExchange extends Exchange {
  readonly #outer: Exchange;
  #isInMessage = false;
  #isClosed = false;
  /** The unwritten bytes of the frame that `beginChunk` began. No other frame may come between them. */
  #frameBytesLeft = 0;
  /** The pong for the last ping that arrived during that frame, or while the connection was not writable. */
  #pong: Bytes | undefined;

  constructor(outer: Exchange) {
    const { head, bodyBytesMax } = outer;
    const { origin, referer } = head.headers;
    const headers = { origin, referer, authorization: authorizationOf(head.headers) };
    super({ ...head, method: 'POST', headers }, bodyBytesMax);
    this.#outer = outer;
  }

  get ended(): boolean {
    return this.#isClosed || this.#outer.ended;
  }

  get writable(): boolean {
    return !this.ended && this.#outer.writable;
  }

  /** There is no status and no header in a message. */
  protected writeHead(): void {}

  /** The chunk is one line. It becomes one frame, as in etcd, because some clients parse each frame alone. */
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
    this.#pong = payload;
    if (this.writable) this.sendPong();
  }

  sendPong(): void {
    if (this.#pong === undefined || this.#frameBytesLeft > 0 || this.ended) return;
    this.#outer.write(frameOf(opcode.pong, true, this.#pong));
    this.#pong = undefined;
  }

  close(code: number, reason: string): void {
    if (this.ended) return;
    if (this.#frameBytesLeft > 0) return this.abort();
    this.#outer.write(frameOf(opcode.close, true, Uint8Array.of(code >> 8, code & 0xff, ...utf8(reason))));
    this.#isClosed = true;
    this.#outer.end();
  }

  /** A response of one line may be written in any number of parts. */
  #send(payload: Bytes, isFinal: boolean): void {
    if (this.ended) return;
    this.#outer.write(frameOf(this.#isInMessage ? opcode.continuation : opcode.text, isFinal, payload));
    this.#isInMessage = !isFinal;
  }
}

const withoutLineEnd = (bytes: Bytes) => (bytes.at(-1) === lineEnd ? bytes.subarray(0, -1) : bytes);
