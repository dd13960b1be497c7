/**
 * Caches a request head with the results of parsing and routing it.
 *
 * Most clients repeat their heads byte for byte, apart from the length of the body. Such a head is neither parsed nor
 * routed again. If only the first line differs, the headers are not parsed again.
 */
import type { ResponseHeaders, Serve } from '../../http/exchange.js';
import type { HttpHead } from '../../http/message.js';
import type { RequestHead } from '../../wire/http1/request-head.js';
import { hasText } from '../../wire/http1/request-line.js';

/** Matches the `Content-Length` header. It cannot match inside a value, because values contain no line feeds. */
const lengthHeader = /\ncontent-length:[ \t]*(\d+)/gi;
const digitZero = 0x30;
/** Any number with this many digits is a safe integer. */
const digitsMax = 15;

/** The cached handler for requests with the same head. See `Exchange.cacheRoute`. */
export interface CachedRoute {
  readonly serve: Serve;
  readonly head: HttpHead;
  readonly commonResponseHeaders: ResponseHeaders;
}

export class CachedHead {
  readonly request: RequestHead;
  /** Undefined if the path cannot be decoded. */
  readonly head: HttpHead | undefined;
  route: CachedRoute | undefined;
  /** The body length or encoding of the latest request with this head. */
  body: RequestHead['body'];
  readonly headers: CachedHeaders;
  readonly #lineEnd: string;

  /** `lineEnd` is what follows the target in the first line. */
  constructor(lineEnd: string, headers: CachedHeaders, request: RequestHead, head: HttpHead | undefined) {
    this.request = request;
    this.head = head;
    this.body = request.body;
    this.#lineEnd = lineEnd;
    this.headers = headers;
  }

  /** Creates a cache entry from `bytes`, which hold a complete request head. */
  static of(bytes: Buffer, request: RequestHead, head: HttpHead | undefined): CachedHead {
    const headersAt = bytes.indexOf('\n') + 1;
    const headers = new CachedHeaders(bytes.subarray(headersAt), request.body);
    const targetEnd = request.method.length + 1 + request.target.length;
    return new CachedHead(bytes.toString('latin1', targetEnd, headersAt), headers, request, head);
  }

  /** If the input at `at` repeats this head, returns the offset after it and sets `body`. Returns -1 otherwise. */
  match(input: Buffer, at: number): number {
    const { method, target } = this.request;
    const targetAt = at + method.length + 1;
    const targetEnd = targetAt + target.length;
    if (!hasText(input, targetAt, target) || !hasText(input, targetEnd, this.#lineEnd)) return -1;
    if (!hasText(input, at, method) || !hasText(input, targetAt - 1, ' ')) return -1;
    const after = this.headers.match(input, targetEnd + this.#lineEnd.length);
    this.body = this.headers.body;
    return after;
  }
}

/** Everything after the first line of a head. Many clients repeat this for all of their requests. */
export class CachedHeaders {
  /** The body length or encoding of the latest request with these headers. */
  body: RequestHead['body'];
  /** The bytes before and after the `Content-Length` value. `#after` is empty if there is no such header. */
  readonly #before: Buffer;
  readonly #after: Buffer;

  constructor(bytes: Buffer, body: RequestHead['body']) {
    this.body = body;
    // Prepend a line feed, so that the pattern can also match the first header.
    const [length, second] = `\n${bytes.toString('latin1')}`.matchAll(lengthHeader);
    const isVariable = length !== undefined && second === undefined && body !== 'chunked';
    const end = isVariable ? length.index + length[0].length - 1 : bytes.length;
    const digits = isVariable ? (length[1] as string).length : 0;
    this.#before = Buffer.from(bytes.subarray(0, end - digits));
    this.#after = Buffer.from(bytes.subarray(end));
  }

  /** If the input at `at` repeats these headers, returns the offset after them and sets `body`. Returns -1 otherwise. */
  match(input: Buffer, at: number): number {
    const before = this.#before;
    const after = this.#after;
    const digitsAt = at + before.length;
    if (digitsAt > input.length || input.compare(before, 0, before.length, at, digitsAt) !== 0) return -1;
    if (after.length === 0) return digitsAt;
    let end = digitsAt;
    let length = 0;
    for (let digit = digitAt(input, end); digit >= 0; digit = digitAt(input, ++end)) length = length * 10 + digit;
    if (end === digitsAt || end - digitsAt > digitsMax || end + after.length > input.length) return -1;
    for (let i = 0; i < after.length; i++) if (input[end + i] !== after[i]) return -1;
    this.body = length;
    return end + after.length;
  }
}

/** Returns the value of the decimal digit at `at`, or -1 if there is none. */
function digitAt(input: Buffer, at: number): number {
  const digit = at < input.length ? (input[at] as number) - digitZero : -1;
  return digit <= 9 ? digit : -1;
}
