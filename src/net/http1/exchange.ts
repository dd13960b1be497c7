/** An HTTP/1 request and its response. The connection feeds it the request, and sends what it writes. */
import type { Duplex } from 'node:stream';
import { type Bytes, noBytes } from '../../base/bytes.js';
import {
  Exchange,
  type Receiver,
  type ReplyKind,
  type ResponseHeaders,
  type Serve,
  unanswered,
} from '../../http/exchange.js';
import type { HttpHead } from '../../http/message.js';
import { writeAscii, writeInteger } from '../../wire/ascii.js';
import { ChunkedBody } from '../../wire/http1/chunked-body.js';
import type { RequestHead } from '../../wire/http1/request-head.js';
import { Writer } from '../../wire/proto/writer.js';
import type { KnownHead } from './known-head.js';
import type { ResponseHeads } from './response-head.js';

/** The part of the connection that an exchange uses. */
export interface Carrier {
  readonly socket: Duplex;
  readonly hasRoom: boolean;
  /** No further request will be served on the connection. */
  readonly isLeaving: boolean;
  readonly responseHeads: ResponseHeads;
  /** The current time, formatted for the `Date` header. */
  date(): string;
  /** Takes ownership of the bytes: the caller must not change them afterwards. */
  send(before: string, bytes: Bytes, after: string): void;
  /** Sends a response in one piece, and copies its body. `rest` completes the head. */
  sendWhole(head: Uint8Array, rest: Writer, body: Bytes): void;
  /** Called when the response is complete. */
  answered(): void;
  /** Stops reading the request. */
  pause(): void;
  resume(): void;
  flush(): void;
  /** Ends the connection as soon as no request is being served. */
  leave(): void;
  destroy(): void;
}

/** How the client finds the end of the response. */
type Framing = 'length' | 'chunks' | 'close' | 'nothing';

const switching = 101;
/** Up to this much of a rejected request's body is read and discarded, so that the connection can be reused. */
const restBytesMax = 256 * 1024;

export class Http1Exchange extends Exchange {
  receiver: Receiver = unanswered;
  ended = false;
  isPaused = false;
  /** The whole request has arrived. */
  isReceived = false;
  /** The endpoint has switched to another protocol. It gets everything that the client sends from now on. */
  isSwitched = false;
  /** Whether the connection can serve another request afterwards. */
  keepsOpen: boolean;
  readonly #carrier: Carrier;
  readonly #known: KnownHead;
  readonly #request: RequestHead;
  readonly #chunks: ChunkedBody | undefined;
  readonly #bodyBytes: number;
  #bytesLeft: number;
  /** The response head, held back until the first part of the body is written. */
  #head: string | undefined;
  #framing: Framing | undefined;
  /** The unwritten bytes of the chunk started by `beginChunk`. */
  #chunkBytesLeft = 0;

  constructor(carrier: Carrier, known: KnownHead, head: HttpHead, bodyBytesMax: number) {
    super(known.kept?.head ?? head, bodyBytesMax);
    const { request, body, kept } = known;
    this.#carrier = carrier;
    this.#known = known;
    this.#request = request;
    if (kept !== undefined) this.common = kept.common;
    this.keepsOpen = request.keepsOpen;
    this.#chunks = body === 'chunked' ? new ChunkedBody() : undefined;
    this.#bytesLeft = this.#bodyBytes = body === 'chunked' ? 0 : body;
  }

  override keep(serve: Serve): void {
    this.#known.kept = { serve, head: this.head, common: this.common };
  }

  override get announcedBytes(): number {
    return this.#bodyBytes;
  }

  get writable(): boolean {
    return !this.ended && this.#carrier.hasRoom;
  }

  /** Whether the response has begun. */
  get hasBegun(): boolean {
    return this.#framing !== undefined;
  }

  get socket(): Duplex {
    return this.#carrier.socket;
  }

  get trailers(): Readonly<Record<string, string>> {
    return this.#chunks?.trailers ?? {};
  }

  /** Takes a part of the request from `bytes[start, end)`. Returns the offset after it. */
  take(bytes: Bytes, start: number, end: number): number {
    if (this.isSwitched) {
      this.receiver.data?.(bytes, start, end);
      return end;
    }
    if (this.isReceived) return start;
    if (this.#isWhole(end - start)) return this.#takeWhole(bytes, start);
    const after = this.#chunks === undefined ? this.#takePlain(bytes, start, end) : this.#takeChunks(bytes, start, end);
    this.completeIfReceived();
    return after;
  }

  /** Whether the entire body is in this chunk and can be passed to the receiver's `whole` callback. */
  #isWhole(length: number): boolean {
    const left = this.#bytesLeft;
    return left > 0 && left <= length && left === this.#bodyBytes && this.receiver.whole !== undefined;
  }

  #takeWhole(bytes: Bytes, start: number): number {
    const after = start + this.#bytesLeft;
    this.#bytesLeft = 0;
    this.isReceived = true;
    if (this.ended) this.#carrier.answered();
    else this.receiver.whole?.(bytes, start, after);
    return after;
  }

  #takePlain(bytes: Bytes, start: number, end: number): number {
    const until = Math.min(end, start + this.#bytesLeft);
    this.#bytesLeft -= until - start;
    if (until > start) this.receiver.data?.(bytes, start, until);
    return until;
  }

  #takeChunks(bytes: Bytes, start: number, end: number): number {
    const chunks = this.#chunks as ChunkedBody;
    const after = chunks.read(bytes, start, end, (from, to) => this.receiver.data?.(bytes, from, to));
    if (chunks.fault !== '') this.breakOff(chunks.fault);
    return after;
  }

  completeIfReceived(): void {
    const isWhole = this.#chunks === undefined ? this.#bytesLeft === 0 : this.#chunks.isComplete;
    if (!isWhole || this.isSwitched || this.isReceived) return;
    this.isReceived = true;
    if (this.ended) this.#carrier.answered();
    else this.receiver.received?.();
  }

  /** Whether the connection must close after this exchange. */
  get isLast(): boolean {
    if (!this.keepsOpen || this.isSwitched) return true;
    return !this.isReceived && (this.isPaused || this.#chunks !== undefined || this.#bytesLeft > restBytesMax);
  }

  /** Called when the request is truncated. The client may still read a response. */
  breakOff(reason: string): void {
    this.keepsOpen = false;
    if (this.ended) return;
    if (this.receiver.brokenOff === undefined) this.#carrier.destroy();
    else this.receiver.brokenOff(reason);
  }

  /** Called when the client half-closes the connection. */
  inputEnded(): void {
    if (this.isSwitched) this.#carrier.destroy();
    else if (!this.isReceived) this.breakOff('unexpected EOF');
    else {
      this.keepsOpen = false;
      this.receiver.halfClosed?.();
    }
  }

  /** Called when the output buffer has room again. */
  drained(): void {
    if (!this.ended) this.receiver.drained?.();
  }

  /** Called when the connection ends. `byServer`: the client has not closed it. */
  leave(byServer = false): void {
    if (this.ended) return;
    this.ended = true;
    this.reportStatus(0);
    this.receiver.gone?.(byServer);
  }

  protected writeHead(status: number, headers: ResponseHeaders, common: ResponseHeaders): void {
    if (this.ended || this.#framing !== undefined) return;
    const head = this.#carrier.responseHeads.of(status, headers, common);
    this.isSwitched = status === switching;
    this.#head = head.text;
    if (head.closes) this.keepsOpen = false;
    this.#framing = this.#framingOf(status, head.hasLength || this.isSwitched);
    // Send the head now, because after a protocol switch the client may speak first.
    if (this.isSwitched) this.#send('', noBytes, '');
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
    // A response in one piece needs no chunks.
    if (this.#head !== undefined && (this.#framing === 'chunks' || this.#framing === 'close')) {
      this.#head += `Content-Length: ${last.length}\r\n`;
      this.#framing = 'length';
    }
    this.write(last);
    if (this.#framing === 'chunks') this.#send('0\r\n\r\n', noBytes, '');
    else if (this.#head !== undefined) this.#send('', noBytes, '');
    this.ended = true;
    this.#carrier.answered();
  }

  override reply(kind: ReplyKind, body: Bytes, count = 0): void {
    const carrier = this.#carrier;
    const { isHttp10, method } = this.#request;
    const head = carrier.responseHeads.of(kind.status, kind.headers, this.common);
    const isPlain = this.#framing === undefined && this.keepsOpen && !isHttp10 && method !== 'HEAD';
    if (!isPlain || head.closes || head.hasLength || carrier.isLeaving) return super.reply(kind, body, count);
    if (this.ended) return;
    this.reportStatus(kind.status, count);
    this.#framing = 'length';
    this.ended = true;
    carrier.sendWhole(head.untilLength(carrier.date()), restOfHead(body.length, kind.counter, count), body);
    carrier.answered();
  }

  #send(before: string, bytes: Bytes, after: string): void {
    if (this.#head === undefined) return this.#carrier.send(before, bytes, after);
    if (this.#framing === 'close' || this.#carrier.isLeaving) this.keepsOpen = false;
    let head = `${this.#head}Date: ${this.#carrier.date()}\r\n`;
    if (this.#framing === 'chunks') head += 'Transfer-Encoding: chunked\r\n';
    if (!this.keepsOpen && !this.isSwitched) head += 'Connection: close\r\n';
    else if (this.#request.isHttp10) head += 'Connection: keep-alive\r\n';
    this.#head = undefined;
    this.#carrier.send(`${head}\r\n${before}`, bytes, after);
  }

  /**
   * Sends the headers of a chunked response, and returns the socket. The endpoint writes the chunks itself, and the
   * exchange lasts until the socket is closed.
   */
  handOver(): Duplex {
    this.begin(200, {});
    this.#send('', noBytes, '');
    this.isSwitched = true;
    this.#carrier.flush();
    return this.#carrier.socket;
  }

  /** Closes the connection once it is idle. This also works after the exchange has ended. */
  retireConnection(): void {
    this.#carrier.leave();
  }

  abort(): void {
    this.#carrier.destroy();
  }

  pause(): void {
    if (this.ended) return;
    this.isPaused = true;
    this.#carrier.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.#carrier.resume();
  }
}

const rest = new Writer();

/** Encodes the part of the head after `Content-Length: `. The result is valid until the next call. */
function restOfHead(length: number, counter: string | undefined, count: number): Writer {
  rest.reset();
  writeInteger(rest, length);
  if (counter !== undefined) {
    writeAscii(rest, '\r\n');
    writeAscii(rest, counter);
    writeAscii(rest, ': ');
    writeInteger(rest, count);
  }
  writeAscii(rest, '\r\n\r\n');
  return rest;
}
