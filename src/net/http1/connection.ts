/**
 * An HTTP/1 connection: parses requests, and sends each turn's responses in one write.
 *
 * Requests are served one at a time. Pipelined requests are buffered, and the socket is paused if the buffer grows too
 * large. No new request starts while too much output is waiting for the client.
 *
 * Invariant: the next request never starts re-entrantly from a response, because endpoints reuse their buffers.
 */

import { performance } from 'node:perf_hooks';
import type { Duplex } from 'node:stream';
import { type Bytes, noBytes, plainBytes } from '../../base/bytes.js';
import { errorResponse, type HttpHead, parseTarget } from '../../http/message.js';
import type { Http1Client } from '../../rpc/clients/connections.js';
import type { ConnectionInfo } from '../../wire/connection-info.js';
import { headTooLarge, parseRequestHead, type RequestHead, withRequestLine } from '../../wire/http1/request-head.js';
import { findTargetEnd, matchMethod, requestLineEnd } from '../../wire/http1/request-line.js';
import { defaultSendLimits } from '../../wire/http2/limits.js';
import type { Writer } from '../../wire/proto/writer.js';
import { Account, callBytes, transitSizes } from '../../wire/transit/budget.js';
import type { CallMemory } from '../../wire/transit/call-memory.js';
import type { PacedInput } from '../../wire/transit/paced-input.js';
import { hasPeerClosed } from '../http2-socket.js';
import { readPaced } from '../paced-socket.js';
import { SocketLink } from '../socket-link.js';
import type { Flushable } from '../turn.js';
import { TurnMemory } from '../turn-memory.js';
import { CachedHead } from './cached-head.js';
import { type ExchangeConnection, Http1Exchange } from './exchange.js';
import { Http1Output } from './output.js';
import type { ResponseHeadCache } from './response-head.js';
import type { Http1Deps } from './server.js';

const headBytesMax = 64 * 1024;
/** Request heads up to this size are cached, because most clients repeat them. */
const cachedHeadBytesMax = 1024;
/** The limit on input that is buffered while a response is in progress. */
const bufferedBytesMax = 64 * 1024;
/** What a paused socket holds of a request that waits: in the kernel, and in Node's stream. */
const pausedSocketBytes = 128 * 1024;
/** Body chunks larger than this are sent without copying. */
const copiedBytesMax = 8 * 1024;
/** The delay between `end` and `destroy`. Destroying a socket while the client still sends would lose the response. */
const lingerMs = 1000;

/** When the server stops, a client that is sending a request has this long to complete it. */
const closeGraceMs = 500;

const lineFeed = 0x0a;
const carriageReturn = 0x0d;

const timeoutResponse = errorResponse(408, 'Request Timeout', { Connection: 'close' });
const emptyBuffer: Buffer = Buffer.alloc(0);

/** What the connection is waiting for. Every state except `response` has a timeout. */
type Phase = 'request' | 'head' | 'body' | 'response' | 'end';

export class Http1Connection implements Flushable, ExchangeConnection, Http1Client {
  readonly responseHeads: ResponseHeadCache;
  readonly account: Account | undefined;
  readonly link: SocketLink;
  readonly openedMs = performance.now();
  agent = '';
  readonly #deps: Http1Deps;
  readonly #memory: TurnMemory;
  readonly #output: Http1Output;
  readonly #paced: PacedInput<Buffer> | undefined;
  #isRetired = false;
  #exchange: Http1Exchange | undefined;
  #phase: Phase = 'request';
  #sinceMs: number;
  /** When the latest input arrived. */
  #lastReceivedMs = 0;
  /** Buffered input that cannot be processed yet. */
  #input = emptyBuffer;
  #isReading = false;
  /** True if reading is deferred to the end of this turn. */
  #hasDeferredRequest = false;
  #lastHead: CachedHead | undefined;
  /** The memory of the latest head, if that is long. */
  #headBytes = 0;
  #isDirty = false;
  /** Whether an endpoint or a request may be waiting for the output to drain. */
  #wasFull = false;
  /** The memory of the last response, until the client has taken that. */
  #unreadMemory: CallMemory | undefined;

  constructor(
    deps: Http1Deps,
    readonly socket: Duplex,
    readonly info: ConnectionInfo,
  ) {
    this.#deps = deps;
    this.responseHeads = deps.responseHeads;
    this.#sinceMs = deps.nowMs;
    this.link = new SocketLink(socket);
    this.account = deps.transit && new Account(deps.transit, info.secure, this.link);
    const limits = this.account?.sendLimits ?? { outputBytesMax: Number.POSITIVE_INFINITY };
    this.#memory = deps.turn.memory ??= new TurnMemory();
    this.#output = new Http1Output(socket, this.#memory, limits, () => this.#onWritten());
    // A client may half-close after its request and still read the response.
    socket.allowHalfOpen = true;
    this.#paced = readPaced(socket, deps.turn, this.account, (chunk) => this.#onData(chunk));
    socket.on('end', () => {
      this.#onInputEnd();
      this.#cancelIfAbandoned();
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#exchange?.cancel(!hasPeerClosed(socket));
      this.#exchange?.usedMemory?.close();
      this.#unreadMemory?.close();
      this.account?.close();
      deps.turn.begin();
      deps.closed(this);
    });
  }

  get isClosing(): boolean {
    return this.#isRetired;
  }

  updateAccount(): void {
    const exchange = this.#exchange;
    const pausedBytes = exchange?.isHeld === true ? pausedSocketBytes : 0;
    const requestBytes = exchange === undefined ? 0 : callBytes + this.#headBytes + exchange.requestBytes + pausedBytes;
    this.account?.update(requestBytes + this.#input.length + this.#output.queuedBytes);
  }

  get readProgress(): number | undefined {
    return this.#output.queuedBytes > 0 ? this.#output.sentBytes - this.socket.writableLength : undefined;
  }

  /** Ends the connection as soon as no request is being served. */
  closeWhenIdle(): void {
    this.#isRetired = true;
    if (this.#exchange === undefined) return this.#finish();
    // Restart the timer, so that the client gets a grace period to finish sending the body.
    if (this.#phase === 'body') this.#setPhase('body');
    this.#exchange.receiver.onShutdown?.();
  }

  tick(nowMs: number): void {
    // The linger timeout starts only once the last response has been flushed.
    if (this.#phase === 'end' && this.#output.queuedBytes > 0) this.#sinceMs = nowMs;
    if (this.link.isInputWaiting && this.#phase !== 'end') this.#sinceMs = nowMs;
    const { idleMs, headersTimeoutMs, requestTimeoutMs } = this.#deps.limits;
    const bodyTimeoutMs = this.#isRetired ? closeGraceMs : requestTimeoutMs;
    const awaitsBody = this.#phase === 'body' && this.#exchange?.isReceived === false;
    const waitedMs = nowMs - this.#sinceMs;
    if (this.#phase === 'request' && waitedMs >= idleMs) this.#finish();
    else if (this.#phase === 'head' && waitedMs >= headersTimeoutMs) this.#reject('408 Request Timeout');
    else if (awaitsBody && waitedMs >= bodyTimeoutMs) this.#timeOutRequest();
    else if (this.#phase === 'end' && waitedMs >= lingerMs) this.destroy();
  }

  /** Handles a request that arrives too slowly: responds with an error, or closes the connection if it cannot. */
  #timeOutRequest(): void {
    const exchange = this.#exchange;
    if (exchange?.ended !== false) return this.#finish();
    if (exchange.isHeld) {
      exchange.giveWay();
      return this.#setPhase('body');
    }
    exchange.respond(timeoutResponse);
    // Cancel the endpoint, so that it releases what it has received, such as a partial snapshot.
    exchange.receiver.canceled?.(true);
  }

  #setPhase(phase: Phase): void {
    this.#phase = phase;
    this.#sinceMs = this.#deps.nowMs;
  }

  #onData(chunk: Buffer): void {
    // After the last response, the rest of the input is discarded.
    if (this.#phase === 'end') return;
    this.#lastReceivedMs = performance.now();
    this.#input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
    if (this.#phase === 'body' && this.#deps.limits.renewsTimeout) this.#setPhase('body');
    this.#read();
    // Copy the leftover bytes, because the chunk's buffer will be reused.
    if (this.#input.length > 0 && this.#input.buffer === chunk.buffer) this.#input = Buffer.from(this.#input);
    this.updateAccount();
    this.#deps.turn.begin();
  }

  /** Processes buffered input until it runs out or has to wait for the current response. */
  #read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    this.#hasDeferredRequest = false;
    const input = this.#input;
    const bytes = plainBytes(input);
    let at = 0;
    while (at < input.length && this.#phase !== 'end' && this.#exchange?.isPaused !== true) {
      const after = this.#exchange?.take(bytes, at, input.length) ?? this.#startRequest(input, at);
      if (after === at) break;
      at = after;
    }
    this.#input = at === input.length ? emptyBuffer : input.subarray(at);
    this.#isReading = false;
    this.#updatePause();
  }

  /** Begins the request at `at`. Returns the offset after its head, or `at` if it cannot begin yet. */
  #startRequest(input: Buffer, at: number): number {
    if (!this.hasCapacity) return at;
    this.#unreadMemory?.close();
    this.#unreadMemory = undefined;
    const cached = this.#lastHead;
    const after = cached?.match(input, at) ?? -1;
    if (cached !== undefined && after > 0) {
      this.#serve(cached);
      return after;
    }
    const similar = cached && this.#startWithCachedHeaders(cached, input, at);
    if (similar !== undefined) return similar;
    // Some clients send an empty line after a body.
    if (input[at] === lineFeed || input[at] === carriageReturn) return at + 1;
    const end = headEnd(input, at);
    if (!this.#admitsHead((end ?? input.length) - at)) return at;
    if (end === undefined || end - at > headBytesMax) {
      if (this.#phase === 'request') this.#setPhase('head');
      if (input.length - at > headBytesMax) this.#reject(headTooLarge.statusLine);
      return at;
    }
    const request = parseRequestHead(input.toString('latin1', at, end).trimEnd());
    if ('statusLine' in request) this.#reject(request.statusLine);
    else {
      this.agent = request.headers['user-agent'] ?? '';
      const newHead = CachedHead.of(input.subarray(at, end), request, this.#headOf(request));
      if (end - at <= cachedHeadBytesMax) this.#lastHead = newHead;
      this.#serve(newHead);
    }
    return end;
  }

  /** Rejects a long head if there is no memory for it. It is kept both as bytes and as text. */
  #admitsHead(bytes: number): boolean {
    this.#headBytes = bytes > transitSizes.smallBytes ? 2 * bytes : 0;
    if (this.#headBytes === 0 || this.account?.admitsLarge(this.#headBytes) !== false) return true;
    this.#reject('503 Service Unavailable');
    return false;
  }

  /** Starts a request that repeats the cached headers under a new request line. Returns undefined on a mismatch. */
  #startWithCachedHeaders({ request, headers }: CachedHead, input: Buffer, at: number): number | undefined {
    const method = matchMethod(input, at);
    if (method === undefined) return undefined;
    const targetAt = at + method.length + 1;
    const targetEnd = findTargetEnd(input, targetAt, at + cachedHeadBytesMax);
    const after = targetEnd < 0 ? -1 : headers.match(input, targetEnd + requestLineEnd.length);
    if (after < 0) return undefined;
    const similar = withRequestLine(request, method, input.toString('latin1', targetAt, targetEnd), headers.body);
    if (similar === undefined) return undefined;
    this.#lastHead = new CachedHead(requestLineEnd, headers, similar, this.#headOf(similar));
    this.#serve(this.#lastHead);
    return after;
  }

  #headOf({ method, target, headers }: RequestHead): HttpHead | undefined {
    const parsedTarget = parseTarget(target);
    if (parsedTarget === undefined) return undefined;
    const { path, escapedPath, query } = parsedTarget;
    const { secure, peer, commonName } = this.info;
    const host = headers.host ?? '';
    return { method, path, escapedPath, query, host, headers, secure, peer, commonName, connection: this };
  }

  #serve(cached: CachedHead): void {
    const { request, head, body, route } = cached;
    if (head === undefined) return this.#reject('400 Bad Request');
    const exchange = new Http1Exchange(this, cached, head, this.#deps.limits.bodyBytesMax);
    this.#exchange = exchange;
    exchange.receiver = route === undefined ? this.#deps.serve(exchange) : route.serve(exchange);
    if (request.expectsContinue && body !== 0 && !exchange.ended)
      this.send('HTTP/1.1 100 Continue\r\n\r\n', noBytes, '');
    this.#setPhase(body === 0 || exchange.receiver.isLongLived === true ? 'response' : 'body');
    exchange.completeIfReceived();
  }

  /** A long response goes on in the connection's turn. Otherwise each turn would write a piece for every reader. */
  #onWritten(): void {
    if (this.socket.writableLength > 0) return;
    if (this.#paced === undefined || (this.#output.unsentBytes === 0 && !this.#wasFull)) this.#markDirty();
    else this.#paced.drained(() => this.flush());
  }

  #onDrain(): void {
    const exchange = this.#exchange;
    if (exchange !== undefined) {
      if (this.#hasDeferredRequest) this.#read();
      return this.hasCapacity ? exchange.drained() : undefined;
    }
    this.#read();
    if (this.socket.readableEnded) this.#onInputEnd();
    this.#deps.turn.begin();
  }

  #onInputEnd(): void {
    const exchange = this.#exchange;
    // Stay open if buffered requests are waiting for the output to drain or for the turn to end.
    if (exchange === undefined) return this.hasCapacity && !this.#hasDeferredRequest ? this.#finish() : undefined;
    if (exchange.ended) return this.#finish();
    exchange.inputEnded();
    this.#deps.turn.begin();
  }

  /** Cancels the request of a disconnected client, so that a delayed write cannot overwrite its newer ones. */
  #cancelIfAbandoned(): void {
    const { halfCloseMs = Number.POSITIVE_INFINITY } = this.#deps.limits;
    if (this.#exchange?.hasResponseStarted !== false || performance.now() - this.#lastReceivedMs < halfCloseMs) return;
    this.#exchange.cancel();
    this.#finish();
  }

  /** Rejects a malformed request with the same response as Go's server. */
  #reject(statusLine: string): void {
    const head = `HTTP/1.1 ${statusLine}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n`;
    this.send(head + statusLine, noBytes, '');
    this.#finish();
  }

  /** Ends the connection once pending output is flushed. */
  #finish(): void {
    if (this.#phase === 'end') return;
    this.#setPhase('end');
    if (this.#output.unsentBytes === 0) this.socket.end();
    this.#updatePause();
  }

  responded(): void {
    const exchange = this.#exchange;
    if (exchange === undefined) return;
    exchange.requestBytes = 0;
    exchange.usedMemory?.requestDone();
    this.#unreadMemory = exchange.usedMemory;
    // Many clients read nothing before they have sent their request, so closing now could hide that they may retry.
    const isDiscarding = exchange.discardsBody && !exchange.isReceived && !this.#isRetired;
    if (!isDiscarding && (exchange.isLast || this.isClosing)) return this.#finish();
    if (!exchange.isReceived) return this.#updatePause();
    if (exchange.usedMemory !== undefined) this.link.receiveQueue.input = 'open';
    this.#exchange = undefined;
    this.#setPhase('request');
    if (exchange.isPaused || exchange.usedMemory !== undefined) this.#updatePause();
    if (this.#input.length === 0 || this.#isReading) return;
    // Defer the next request, because the endpoint is still on the stack and may reuse its buffers.
    this.#readLater();
  }

  #readLater(): void {
    this.#hasDeferredRequest = true;
    this.#markDirty();
  }

  resumeLater(): void {
    // The wait was not the client's fault.
    if (this.#phase === 'body') this.#setPhase('body');
    this.#readLater();
  }

  #markDirty(): void {
    if (!this.#isDirty) this.#deps.turn.markDirty(this);
    this.#isDirty = true;
  }

  pause(): void {
    this.#updatePause();
  }

  resume(): void {
    this.#read();
  }

  /** Pauses the socket while its input cannot be processed, and resumes it afterwards. */
  #updatePause(): void {
    const isWaiting = this.#exchange !== undefined && (this.#exchange.isPaused || this.#exchange.isHeld);
    const bytesMax = this.account?.budget.isTight === true ? 0 : bufferedBytesMax;
    const hasPipelined = this.#phase !== 'head' && this.#input.length > bytesMax;
    const shouldPause = this.#phase !== 'end' && (isWaiting || hasPipelined);
    if (shouldPause === this.socket.isPaused()) return;
    if (shouldPause) this.socket.pause();
    else this.socket.resume();
  }

  destroy(): void {
    this.socket.destroy();
  }

  get hasCapacity(): boolean {
    const { outputBytesMax } = this.account?.sendLimits ?? defaultSendLimits;
    const hasCapacity = this.#output.queuedBytes < outputBytesMax / 2;
    this.#wasFull ||= !hasCapacity;
    return hasCapacity;
  }

  date(): string {
    return this.#deps.date;
  }

  send(before: string, bytes: Bytes, after: string): void {
    this.#markDirty();
    if (bytes.length > copiedBytesMax) {
      for (const chunk of [Buffer.from(before, 'latin1'), bytes, Buffer.from(after, 'latin1')]) this.#output.add(chunk);
      return this.updateAccount();
    }
    const all = Buffer.allocUnsafe(before.length + bytes.length + after.length);
    all.write(before, 'latin1');
    all.set(bytes, before.length);
    if (after !== '') all.write(after, before.length + bytes.length, 'latin1');
    this.#output.add(all);
  }

  sendResponse(head: Uint8Array, { bytes: rest, at: restBytes }: Writer, body: Bytes): void {
    const all = this.#memory.allocate(head.length + restBytes + body.length);
    all.set(head);
    for (let i = 0; i < restBytes; i++) all[head.length + i] = rest[i] as number;
    all.set(body, head.length + restBytes);
    this.#markDirty();
    this.#output.add(all);
    if (all.length > copiedBytesMax) this.updateAccount();
  }

  flush(): void {
    const output = this.#output;
    this.#isDirty = false;
    output.flush();
    if (this.socket.destroyed) return;
    if (output.queuedBytes === 0) {
      this.#unreadMemory?.close();
      this.#exchange?.usedMemory?.sent();
    }
    this.updateAccount();
    if (this.#phase === 'end') return output.unsentBytes === 0 ? void this.socket.end() : undefined;
    const hasDrained = this.#wasFull && this.hasCapacity;
    if (hasDrained) this.#wasFull = false;
    if (hasDrained || this.#hasDeferredRequest) this.#onDrain();
  }
}

/** The offset after the empty line that ends a head. Like Go, this accepts lines without a carriage return. */
function headEnd(input: Buffer, start: number): number | undefined {
  for (let at = input.indexOf(lineFeed, start); at >= 0; at = input.indexOf(lineFeed, at + 1)) {
    const next = input[at + 1] === carriageReturn ? at + 2 : at + 1;
    if (input[next] === lineFeed) return next + 1;
  }
  return undefined;
}
