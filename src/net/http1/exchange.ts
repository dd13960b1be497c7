/** An HTTP/1 request and its response. The connection feeds it the request, and sends what it writes. */
import type { Duplex } from 'node:stream';
import { type Bytes, noBytes } from '../../base/bytes.js';
import {
  Exchange,
  pendingReceiver,
  type Receiver,
  type ReplyKind,
  type ResponseHeaders,
  type Serve,
  transitFullResponse,
} from '../../http/exchange.js';
import type { HttpHead } from '../../http/message.js';
import { writeAscii, writeInteger } from '../../wire/ascii.js';
import { ChunkedBody } from '../../wire/http1/chunked-body.js';
import type { RequestHead } from '../../wire/http1/request-head.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Account, transitSizes } from '../../wire/transit/budget.js';
import { CallMemory, type CallTransport, unlimitedMemory } from '../../wire/transit/call-memory.js';
import type { SocketLink } from '../socket-link.js';
import type { CachedHead } from './cached-head.js';
import type { ResponseHeadCache } from './response-head.js';

/** The part of the connection that an exchange uses. */
export interface ExchangeConnection {
  readonly socket: Duplex;
  readonly hasCapacity: boolean;
  /** Undefined on a port without a budget. */
  readonly account: Account | undefined;
  readonly readProgress: number | undefined;
  updateAccount(): void;
  /** Reads on at the end of this turn. */
  resumeLater(): void;
  readonly link: SocketLink;
  /** No further request will be served on the connection. */
  readonly isClosing: boolean;
  readonly responseHeads: ResponseHeadCache;
  /** The current time, formatted for the `Date` header. */
  date(): string;
  /** Queues `before`, `bytes` and `after` for writing. The caller must not modify `bytes` afterwards. */
  send(before: string, bytes: Bytes, after: string): void;
  /** Queues a complete response, and copies its body. `rest` holds the remainder of the head. */
  sendResponse(head: Uint8Array, rest: Writer, body: Bytes): void;
  /** Called when the response is complete. */
  responded(): void;
  /** Stops reading the request. */
  pause(): void;
  resume(): void;
  flush(): void;
  /** Ends the connection as soon as no request is being served. */
  closeWhenIdle(): void;
  destroy(): void;
}

/** How the response body is delimited. */
type Framing = 'length' | 'chunks' | 'close' | 'nothing';

const switchingProtocols = 101;
/** Up to this much of a rejected request's body is read and discarded, so that the connection can be reused. */
const discardBytesMax = 256 * 1024;

export class Http1Exchange extends Exchange implements CallTransport {
  receiver: Receiver = pendingReceiver;
  ended = false;
  isPaused = false;
  /** Undefined until the exchange needs the budget. */
  usedMemory: CallMemory | undefined = undefined;
  /** What the endpoint holds of the request. */
  requestBytes = 0;
  /** The entire request has arrived. */
  isReceived = false;
  discardsBody = false;
  #wasHeld = false;
  /** The endpoint has switched to another protocol. It gets everything that the client sends from now on. */
  isUpgraded = false;
  /** Whether the connection can serve another request afterwards. */
  keepAlive: boolean;
  readonly #connection: ExchangeConnection;
  readonly #cachedHead: CachedHead;
  readonly #request: RequestHead;
  readonly #chunks: ChunkedBody | undefined;
  readonly #bodyBytes: number;
  #bytesLeft: number;
  /** The response head, held back until the first part of the body is written. */
  #head: string | undefined;
  #framing: Framing | undefined;
  /** The unwritten bytes of the chunk started by `beginChunk`. */
  #chunkBytesLeft = 0;

  constructor(connection: ExchangeConnection, cached: CachedHead, head: HttpHead, bodyBytesMax: number) {
    super(cached.route?.head ?? head, bodyBytesMax);
    const { request, body, route } = cached;
    this.#connection = connection;
    this.#cachedHead = cached;
    this.#request = request;
    if (route !== undefined) this.commonHeaders = route.commonResponseHeaders;
    this.keepAlive = request.keepAlive;
    this.#chunks = body === 'chunked' ? new ChunkedBody() : undefined;
    this.#bytesLeft = this.#bodyBytes = body === 'chunked' ? 0 : body;
  }

  override cacheRoute(serve: Serve): void {
    this.#cachedHead.route = { serve, head: this.head, commonResponseHeaders: this.commonHeaders };
  }

  override get contentLength(): number {
    return this.#bodyBytes;
  }

  get writable(): boolean {
    return !this.ended && this.#connection.hasCapacity;
  }

  override get roomBytes(): number {
    return Math.min(transitSizes.partBytes, this.#connection.account?.sendLimits.outputBytesMax ?? Infinity);
  }

  override get memory(): CallMemory {
    const { account } = this.#connection;
    if (account === undefined || (this.ended && this.usedMemory === undefined)) return unlimitedMemory;
    this.usedMemory ??= new CallMemory(account, this);
    return this.usedMemory;
  }

  /** Whether the request waits for its turn. */
  get isHeld(): boolean {
    return this.usedMemory?.awaitsInvitation === true;
  }

  protected override expectBody(bufferedBytes: number, expectedBytes: number): boolean {
    const connection = this.#connection;
    const { account } = connection;
    if (account === undefined) return true;
    if (this.usedMemory !== undefined) account.uploadedBytes += Math.max(0, bufferedBytes - this.requestBytes);
    this.requestBytes = bufferedBytes;
    if (expectedBytes === 0) this.usedMemory?.requestDone();
    if (expectedBytes === 0) return true;
    const isInvited = this.memory.expect(expectedBytes);
    connection.link.receiveQueue.input = isInvited ? 'reserved' : 'held';
    if (isInvited) return true;
    this.#wasHeld = true;
    connection.updateAccount();
    if (account.admitsLarge()) return true;
    account.budget.decisions?.record('transitFull');
    this.giveWay();
    return false;
  }

  invite(): void {
    this.#connection.link.receiveQueue.input = 'reserved';
    this.#connection.resumeLater();
  }

  get readProgress(): number | undefined {
    return this.#connection.readProgress;
  }

  giveWay(): void {
    this.usedMemory?.close();
    this.requestBytes = 0;
    if (this.hasResponseStarted || this.isReceived) this.abort();
    else {
      // The rest of the body is discarded as it arrives, because many clients read nothing before they have sent it.
      this.discardsBody = true;
      this.#connection.link.receiveQueue.input = 'held';
      this.respond(transitFullResponse);
      this.receiver.canceled?.(true);
      this.receiver = pendingReceiver;
      this.#connection.resumeLater();
    }
  }

  /** Whether the response has begun. */
  get hasResponseStarted(): boolean {
    return this.#framing !== undefined;
  }

  get socket(): Duplex {
    return this.#connection.socket;
  }

  get trailers(): Readonly<Record<string, string>> {
    return this.#chunks?.trailers ?? {};
  }

  /** Consumes request body bytes from `bytes[start, end)`. Returns the offset of the first unconsumed byte. */
  take(bytes: Bytes, start: number, end: number): number {
    if (this.isUpgraded) {
      this.receiver.data?.(bytes, start, end);
      return end;
    }
    if (this.isReceived) return start;
    if (this.#hasFullBody(end - start)) return this.#takeFullBody(bytes, start);
    const after =
      this.#chunks === undefined ? this.#takeFixedLength(bytes, start, end) : this.#takeChunks(bytes, start, end);
    this.completeIfReceived();
    return after;
  }

  /** Whether the entire body is in this chunk and can be passed to the receiver's `fullBody` callback. */
  #hasFullBody(length: number): boolean {
    const left = this.#bytesLeft;
    return (
      !this.#wasHeld && left > 0 && left <= length && left === this.#bodyBytes && this.receiver.fullBody !== undefined
    );
  }

  #takeFullBody(bytes: Bytes, start: number): number {
    const after = start + this.#bytesLeft;
    this.#bytesLeft = 0;
    this.isReceived = true;
    if (this.ended) this.#connection.responded();
    else this.receiver.fullBody?.(bytes, start, after);
    return after;
  }

  #takeFixedLength(bytes: Bytes, start: number, end: number): number {
    const until = Math.min(end, start + this.#bytesLeft);
    this.#bytesLeft -= until - start;
    if (until > start) this.receiver.data?.(bytes, start, until);
    return until;
  }

  #takeChunks(bytes: Bytes, start: number, end: number): number {
    const chunks = this.#chunks as ChunkedBody;
    const after = chunks.read(bytes, start, end, (from, to) => this.receiver.data?.(bytes, from, to));
    if (chunks.error !== '') this.failRequest(chunks.error);
    return after;
  }

  completeIfReceived(): void {
    const isComplete = this.#chunks === undefined ? this.#bytesLeft === 0 : this.#chunks.isComplete;
    if (!isComplete || this.isUpgraded || this.isReceived) return;
    // A paused socket hides that its client has given up. The write would then overwrite that client's newer ones.
    if (this.#wasHeld && !this.ended && this.#connection.link.hasPeerClosed) this.giveWay();
    this.isReceived = true;
    if (this.ended) this.#connection.responded();
    else this.receiver.received?.();
  }

  /** Whether the connection must close after this exchange. */
  get isLast(): boolean {
    if (!this.keepAlive || this.isUpgraded) return true;
    if (this.discardsBody) return false;
    return !this.isReceived && (this.isPaused || this.#chunks !== undefined || this.#bytesLeft > discardBytesMax);
  }

  /** Called when the request is truncated. The client may still read a response. */
  failRequest(reason: string): void {
    this.keepAlive = false;
    if (this.ended) return;
    if (this.receiver.bodyFailed === undefined) this.#connection.destroy();
    else this.receiver.bodyFailed(reason);
  }

  /** Called when the client half-closes the connection. */
  inputEnded(): void {
    if (this.isUpgraded) this.#connection.destroy();
    else if (!this.isReceived) this.failRequest('unexpected EOF');
    else {
      this.keepAlive = false;
      this.receiver.halfClosed?.();
    }
  }

  /** Called when the output buffer has drained. */
  drained(): void {
    if (!this.ended) this.receiver.drained?.();
  }

  /** Called when the connection ends. `byServer` is true if the client did not close it. */
  cancel(byServer = false): void {
    if (this.ended) return;
    this.ended = true;
    this.reportStatus(0);
    this.receiver.canceled?.(byServer);
  }

  protected writeHead(status: number, headers: ResponseHeaders, common: ResponseHeaders): void {
    if (this.ended || this.#framing !== undefined) return;
    const head = this.#connection.responseHeads.of(status, headers, common);
    this.isUpgraded = status === switchingProtocols;
    this.#head = head.text;
    if (head.closesConnection) this.keepAlive = false;
    this.#framing = this.#framingOf(status, head.hasLength || this.isUpgraded);
    // Send the head now, because after a protocol switch the client may speak first.
    if (this.isUpgraded) this.#send('', noBytes, '');
  }

  #framingOf(status: number, isLengthKnown: boolean): Framing {
    const { isHttp10, method } = this.#request;
    if (method === 'HEAD' || status === 204 || status === 304) return 'nothing';
    if (isLengthKnown) return 'length';
    return isHttp10 ? 'close' : 'chunks';
  }

  override sendHead(): void {
    if (this.#head !== undefined) this.#send('', noBytes, '');
  }

  override beginChunk(lengthBytes: number): void {
    if (this.ended || this.#framing !== 'chunks' || lengthBytes === 0) return;
    this.#chunkBytesLeft = lengthBytes;
    this.#send(`${lengthBytes.toString(16)}\r\n`, noBytes, '');
  }

  write(bytes: Bytes): void {
    if (this.ended || bytes.length === 0) return;
    if (this.#chunkBytesLeft > 0) {
      this.#chunkBytesLeft -= bytes.length;
      this.#send('', bytes, this.#chunkBytesLeft === 0 ? '\r\n' : '');
    } else if (this.#framing === 'chunks') this.#send(`${bytes.length.toString(16)}\r\n`, bytes, '\r\n');
    else this.#send('', this.#framing === 'nothing' ? noBytes : bytes, '');
  }

  end(last: Bytes = noBytes): void {
    if (this.ended) return;
    // The head is still unsent and this is the entire body, so use Content-Length.
    if (this.#head !== undefined && (this.#framing === 'chunks' || this.#framing === 'close')) {
      this.#head += `Content-Length: ${last.length}\r\n`;
      this.#framing = 'length';
    }
    this.write(last);
    if (this.#framing === 'chunks') this.#send('0\r\n\r\n', noBytes, '');
    else if (this.#head !== undefined) this.#send('', noBytes, '');
    this.ended = true;
    this.#connection.responded();
  }

  override reply(kind: ReplyKind, body: Bytes, count = 0): void {
    const connection = this.#connection;
    const { isHttp10, method } = this.#request;
    const head = connection.responseHeads.of(kind.status, kind.headers, this.commonHeaders);
    const canUseFastPath = this.#framing === undefined && this.keepAlive && !isHttp10 && method !== 'HEAD';
    if (!canUseFastPath || head.closesConnection || head.hasLength || connection.isClosing)
      return super.reply(kind, body, count);
    if (this.ended) return;
    this.reportStatus(kind.status, count);
    this.#framing = 'length';
    this.ended = true;
    connection.sendResponse(
      head.encodePrefix(connection.date()),
      restOfHead(body.length, kind.countHeader, count),
      body,
    );
    connection.responded();
  }

  #send(before: string, bytes: Bytes, after: string): void {
    if (this.#head === undefined) return this.#connection.send(before, bytes, after);
    if (this.#framing === 'close' || this.#connection.isClosing) this.keepAlive = false;
    let head = `${this.#head}Date: ${this.#connection.date()}\r\n`;
    if (this.#framing === 'chunks') head += 'Transfer-Encoding: chunked\r\n';
    if (!this.keepAlive && !this.isUpgraded) head += 'Connection: close\r\n';
    else if (this.#request.isHttp10) head += 'Connection: keep-alive\r\n';
    this.#head = undefined;
    this.#connection.send(`${head}\r\n${before}`, bytes, after);
  }

  /**
   * Sends the headers of a chunked response, and returns the socket. The endpoint writes the chunks itself, and the
   * exchange lasts until the socket is closed.
   */
  hijack(): Duplex {
    this.begin(200, {});
    this.#send('', noBytes, '');
    this.isUpgraded = true;
    this.#connection.flush();
    return this.#connection.socket;
  }

  /** Closes the connection once it is idle. This also works after the exchange has ended. */
  retireConnection(): void {
    this.#connection.closeWhenIdle();
  }

  abort(): void {
    this.#connection.destroy();
  }

  pause(): void {
    if (this.ended) return;
    this.isPaused = true;
    this.#connection.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.#connection.resume();
  }
}

const rest = new Writer();

/** Encodes the part of the head after `Content-Length: `. The result is valid until the next call. */
function restOfHead(length: number, countHeader: string | undefined, count: number): Writer {
  rest.reset();
  writeInteger(rest, length);
  if (countHeader !== undefined) {
    writeAscii(rest, '\r\n');
    writeAscii(rest, countHeader);
    writeAscii(rest, ': ');
    writeInteger(rest, count);
  }
  writeAscii(rest, '\r\n\r\n');
  return rest;
}
