/**
 * Receives a request that consists of one message, and calls the method once the request is complete.
 *
 * As in etcd, only the first JSON value of a body counts, and an empty body is an empty message.
 */

import { type Bytes, concatBytes } from '../../base/bytes.js';
import { fullPlan } from '../../member/config/memory-plan.js';
import type { ApiError } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import type { Exchange, Receiver } from '../exchange.js';
import { GatewayCall } from './call.js';
import type { Endpoint } from './endpoint.js';
import type { GatewayHead } from './head.js';
import { JsonScanner, skipSpaces } from './json-scanner.js';
import { refuse, tooLarge } from './refusal.js';
import { RequestJson } from './request-json.js';

const shortBytes = 65_536;
/**
 * Many clients read nothing before they have sent the whole body, so the rest of one that is too long is discarded
 * before it is refused. If the rest is longer than this, it is refused at once.
 */
export const discardedBytesMax = 64 << 20;

const scanner = new JsonScanner();
const json = new RequestJson();

export class OneRequest implements Receiver {
  readonly #exchange: Exchange;
  readonly #head: GatewayHead;
  readonly #endpoint: Endpoint;
  #pieces: Bytes[] = [];
  #heldBytes = 0;
  #receivedBytes = 0;
  /** The rest of the body is discarded. */
  #isCut = false;
  #isHandled = false;
  #call: GatewayCall | undefined;

  constructor(exchange: Exchange, head: GatewayHead) {
    this.#exchange = exchange;
    this.#head = head;
    this.#endpoint = head.endpoint;
  }

  /** What exceeds the limits is discarded. */
  data(bytes: Bytes, start: number, end: number): void {
    if (this.#isHandled) return;
    this.#receivedBytes += end - start;
    if (!this.#isCut) {
      this.#pieces.push(bytes.slice(start, end));
      this.#hold(end - start);
      this.#isCut = this.#holdsTooMuch;
    }
    if (this.#bodyBytes > this.#exchange.bodyBytesMax + discardedBytesMax) this.received();
  }

  get #bodyBytes(): number {
    return Math.max(this.#receivedBytes, this.#exchange.announcedBytes);
  }

  get #holdsTooMuch(): boolean {
    const { bodyBytesMax } = this.#exchange;
    if (this.#heldBytes <= shortBytes) return this.#heldBytes > bodyBytesMax;
    const { heldBytes, options } = this.#endpoint.state;
    if (this.#bodyBytes > bodyBytesMax) return true;
    const isFull = heldBytes > (options.incompleteBytesMax ?? fullPlan.incompleteJsonBytes);
    if (isFull) options.verdicts?.record('connectionMemory');
    return isFull;
  }

  whole(bytes: Bytes, start: number, end: number): void {
    const { request, state } = this.#endpoint;
    if (json.quick(request, bytes, start, end) && json.out.at <= state.options.messageBytesMax) return this.#begin();
    this.data(bytes, start, end);
    this.received();
  }

  received(): void {
    if (this.#isHandled) return;
    this.#isHandled = true;
    const isCut = this.#isCut || this.#bodyBytes > this.#receivedBytes;
    const [first, ...rest] = this.#pieces;
    const body = first !== undefined && rest.length === 0 ? first : concatBytes(this.#pieces);
    this.#release();
    const refusal = this.#read(body, isCut);
    if (refusal === undefined) this.#begin();
    else refuse(this.#exchange, refusal);
  }

  drained(): void {
    this.#call?.drained();
  }

  brokenOff(reason: string): void {
    this.#release();
    refuse(this.#exchange, invalid(reason));
  }

  halfClosed(): void {
    this.#call?.halfClosed();
  }

  gone(byServer?: boolean): void {
    this.#release();
    this.#call?.cancel(byServer);
  }

  /** Converts the request. Returns why it is refused. */
  #read(body: Bytes, isCut: boolean): ApiError | undefined {
    const { request, state } = this.#endpoint;
    const { messageBytesMax } = state.options;
    scanner.reset();
    const found = scanner.scan(body, 0, body.length);
    if (scanner.fault !== undefined) return invalid(scanner.fault);
    const isWhole = found !== undefined || scanner.finish();
    if (!isWhole && isCut) return tooLarge(this.#bodyBytes, messageBytesMax);
    if (!isWhole && scanner.begun) return invalid('unexpected EOF');
    if (!isWhole) return json.empty();
    if (!json.convert(request, body, skipSpaces(body, 0), found ?? body.length)) return invalid(json.fault);
    return json.out.at > messageBytesMax ? tooLarge(json.out.at, messageBytesMax) : undefined;
  }

  #begin(): void {
    const call = new GatewayCall(this.#exchange, this.#head, this.#endpoint.method);
    this.#call = call;
    call.open();
    if (!call.ended) call.deliver(json.out.bytes, json.out.at);
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes;
    this.#endpoint.state.heldBytes += bytes;
  }

  #release(): void {
    this.#hold(-this.#heldBytes);
    this.#pieces = [];
  }
}

const invalid = (text: string): ApiError => ({ code: grpcCode.invalidArgument, text });
