/**
 * Receives a stream of requests: one JSON object after the other, with or without spaces between them.
 *
 * As in etcd, the end of the body only half-closes the stream. An invalid request also half-closes it, and gets no
 * response.
 */
import type { Bytes } from '../../base/bytes.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Exchange, Receiver } from '../exchange.js';
import { GatewayCall } from './call.js';
import type { Endpoint } from './endpoint.js';
import { tooLarge } from './error-response.js';
import type { GatewayHead } from './head.js';
import { JsonScanner, skipSpaces } from './json-scanner.js';
import { RequestJson } from './request-json.js';

const keptBytesMax = 2048;
const json = new RequestJson();

export class RequestStream implements Receiver {
  readonly isLongLived = true;
  readonly #endpoint: Endpoint;
  readonly #exchange: Exchange;
  readonly #call: GatewayCall;
  readonly #bytesMax: number;
  readonly #scanner = new JsonScanner();
  /** What the client has sent. The next request begins at `#start`, and the scanner has read up to `#scanned`. */
  #input = new Writer(256);
  #start = 0;
  #scanned = 0;
  /** True once the client has half-closed the stream or sent an invalid request. */
  #isInputEnded = false;
  #isClosed = false;
  #isDelivering = false;

  constructor(exchange: Exchange, head: GatewayHead) {
    const { endpoint } = head;
    this.#endpoint = endpoint;
    this.#exchange = exchange;
    this.#bytesMax = exchange.bodyBytesMax;
    this.#call = new GatewayCall(exchange, head, endpoint.method);
    this.#call.onResume = () => this.#deliver();
    this.#call.open();
  }

  data(bytes: Bytes, start: number, end: number): void {
    if (this.#isInputEnded || this.#call.ended) return;
    this.#input.raw(bytes, start, end);
    this.#deliver();
  }

  received(): void {
    if (this.#isInputEnded) return;
    this.#isInputEnded = true;
    this.#deliver();
  }

  drained(): void {
    this.#call.drained();
  }

  halfClosed(): void {
    this.#call.halfClosed();
  }

  canceled(): void {
    this.#call.cancel();
  }

  get hasEnded(): boolean {
    return this.#call.ended;
  }

  /** Delivers a message after the client's last one, unless the method still has responses to send. */
  deliverIfCaughtUp(message: Bytes): void {
    const call = this.#call;
    if (this.#isClosed && !call.paused && call.method.isBehind?.(call) !== true) call.deliver(message, message.length);
  }

  /** Delivers the complete requests, until the method pauses. */
  #deliver(): void {
    const call = this.#call;
    // The method may pause and resume while it handles a request.
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    while (!call.paused && !call.ended && this.#deliverNext());
    this.#isDelivering = false;
    this.#discardDelivered();
    if (!call.ended) this.#exchange.buffering(this.#input.at);
    if (!this.#isInputEnded || this.#isClosed || call.paused || call.ended) return;
    this.#isClosed = true;
    call.method.halfClosed?.(call);
  }

  /** Returns false if there is no complete request. */
  #deliverNext(): boolean {
    const scanner = this.#scanner;
    const { bytes, at } = this.#input;
    const { request, state } = this.#endpoint;
    const { messageBytesMax } = state.options;
    const end = scanner.scan(bytes, this.#scanned, at);
    this.#scanned = end ?? at;
    if (end === undefined) {
      if (scanner.error !== undefined) this.#isInputEnded = true;
      else if (at - this.#start > this.#bytesMax) this.#call.abandon(tooLarge(at - this.#start, messageBytesMax));
      return false;
    }
    const start = skipSpaces(bytes, this.#start);
    this.#start = end;
    scanner.reset();
    if (!json.convert(request, bytes, start, end)) {
      this.#isInputEnded = true;
      return false;
    }
    if (json.out.at > messageBytesMax) this.#call.abandon(tooLarge(json.out.at, messageBytesMax));
    else this.#call.deliver(json.out.bytes, json.out.at);
    return true;
  }

  #discardDelivered(): void {
    const input = this.#input;
    if (this.#start === 0) return;
    input.bytes.copyWithin(0, this.#start, input.at);
    input.at -= this.#start;
    this.#scanned -= this.#start;
    this.#start = 0;
    // A stream may last for days, so it must not keep the buffer of its largest request.
    if (input.bytes.length <= 2 * Math.max(input.at, keptBytesMax)) return;
    this.#input = new Writer(256);
    this.#input.raw(input.bytes, 0, input.at);
  }
}
