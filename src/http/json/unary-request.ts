/**
 * Receives a request that consists of one message, and calls the method once the request is complete.
 *
 * As in etcd, only the first JSON value of a body counts, and an empty body is an empty message.
 */

import { type Bytes, concatBytes } from '../../base/bytes.js';
import type { ApiError } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import type { Exchange, Receiver } from '../exchange.js';
import { GatewayCall } from './call.js';
import type { Endpoint } from './endpoint.js';
import { sendError, tooLarge } from './error-response.js';
import type { GatewayHead } from './head.js';
import { JsonScanner, skipSpaces } from './json-scanner.js';
import { RequestJson } from './request-json.js';

const smallBodyBytesMax = 65_536;
/**
 * Many clients read nothing until they have sent their body, so an oversized body is drained before it is rejected. If
 * the excess is longer than this, it is rejected at once.
 */
export const discardedBytesMax = 64 << 20;

const scanner = new JsonScanner();
const json = new RequestJson();

export class UnaryRequest implements Receiver {
  readonly #exchange: Exchange;
  readonly #head: GatewayHead;
  readonly #endpoint: Endpoint;
  #pieces: Bytes[] = [];
  #bufferedBytes = 0;
  #receivedBytes = 0;
  /** True once a limit is exceeded. The rest of the body is then discarded. */
  #isTruncated = false;
  #isHandled = false;
  #call: GatewayCall | undefined;

  constructor(exchange: Exchange, head: GatewayHead) {
    this.#exchange = exchange;
    this.#head = head;
    this.#endpoint = head.endpoint;
  }

  /** Buffers a chunk of the body, or discards it once a limit is exceeded. */
  data(bytes: Bytes, start: number, end: number): void {
    if (this.#isHandled) return;
    this.#receivedBytes += end - start;
    if (!this.#isTruncated) {
      this.#bufferedBytes += end - start;
      this.#isTruncated = this.#exceedsLimit;
      if (this.#isIncomplete && !this.#exchange.buffering(this.#bufferedBytes)) return;
      this.#pieces.push(bytes.slice(start, end));
    }
    if (this.#bodyBytes > this.#exchange.bodyBytesMax + discardedBytesMax) this.received();
  }

  /** A body that has arrived at once needs no turn, and one that is too long needs no more memory. */
  get #isIncomplete(): boolean {
    return this.#receivedBytes !== this.#exchange.contentLength && !this.#isTruncated;
  }

  get #bodyBytes(): number {
    return Math.max(this.#receivedBytes, this.#exchange.contentLength);
  }

  get #exceedsLimit(): boolean {
    const { bodyBytesMax } = this.#exchange;
    if (this.#bufferedBytes <= smallBodyBytesMax) return this.#bufferedBytes > bodyBytesMax;
    return this.#bodyBytes > bodyBytesMax;
  }

  fullBody(bytes: Bytes, start: number, end: number): void {
    const { request, state } = this.#endpoint;
    if (json.quick(request, bytes, start, end) && json.out.at <= state.options.messageBytesMax)
      return this.#startCall();
    this.data(bytes, start, end);
    this.received();
  }

  received(): void {
    if (this.#isHandled) return;
    this.#isHandled = true;
    const isTruncated = this.#isTruncated || this.#bodyBytes > this.#receivedBytes;
    const [first, ...rest] = this.#pieces;
    const body = first !== undefined && rest.length === 0 ? first : concatBytes(this.#pieces);
    this.#release();
    const error = this.#read(body, isTruncated);
    if (error === undefined) this.#startCall();
    else sendError(this.#exchange, error);
  }

  drained(): void {
    this.#call?.drained();
  }

  bodyFailed(reason: string): void {
    this.#release();
    sendError(this.#exchange, invalid(reason));
  }

  halfClosed(): void {
    this.#call?.halfClosed();
  }

  canceled(byServer?: boolean): void {
    this.#isHandled = true;
    this.#release();
    this.#call?.cancel(byServer);
  }

  /** Converts the request, or returns the error. */
  #read(body: Bytes, isTruncated: boolean): ApiError | undefined {
    const { request, state } = this.#endpoint;
    const { messageBytesMax } = state.options;
    scanner.reset();
    const valueEnd = scanner.scan(body, 0, body.length);
    if (scanner.error !== undefined) return invalid(scanner.error);
    const isComplete = valueEnd !== undefined || scanner.finish();
    if (!isComplete && isTruncated) return tooLarge(this.#bodyBytes, messageBytesMax);
    if (!isComplete && scanner.hasStarted) return invalid('unexpected EOF');
    if (!isComplete) return json.setEmpty();
    if (!json.convert(request, body, skipSpaces(body, 0), valueEnd ?? body.length)) return invalid(json.error);
    return json.out.at > messageBytesMax ? tooLarge(json.out.at, messageBytesMax) : undefined;
  }

  #startCall(): void {
    const call = new GatewayCall(this.#exchange, this.#head, this.#endpoint.method);
    this.#call = call;
    call.open();
    if (!call.ended) call.deliver(json.out.bytes, json.out.at);
  }

  #release(): void {
    this.#pieces = [];
  }
}

const invalid = (text: string): ApiError => ({ code: grpcCode.invalidArgument, text });
