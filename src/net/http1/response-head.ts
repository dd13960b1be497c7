/** Formats response heads. The last head for each status is cached, because nearly all responses repeat it. */
import type { ResponseHeaders } from '../../http/exchange.js';
import { statusText } from '../../wire/http1/status-text.js';

export class ResponseHead {
  /** The status line and the header lines. */
  readonly text: string;
  readonly hasLength: boolean;
  /** True if the endpoint asked to close the connection. */
  readonly closesConnection: boolean;
  #date = '';
  #prefix = Buffer.alloc(0);

  constructor(
    status: number,
    readonly headers: ResponseHeaders,
    /** Default headers. `headers` overrides those of the same name. */
    readonly common: ResponseHeaders,
  ) {
    this.hasLength = 'Content-Length' in headers || 'Content-Length' in common;
    this.closesConnection = (headers.Connection ?? common.Connection) === 'close';
    let text = `HTTP/1.1 ${status} ${statusText(status)}\r\n`;
    for (const name in common) text += this.#line(name, headers[name] ?? (common[name] as string));
    for (const name in headers) if (!(name in common)) text += this.#line(name, headers[name] as string);
    this.text = text;
  }

  #line(name: string, value: string): string {
    return name === 'Connection' && this.closesConnection ? '' : `${name}: ${oneLine(value)}\r\n`;
  }

  /** The encoded head up to the `Content-Length` value, for unchunked responses. */
  encodePrefix(date: string): Uint8Array {
    if (date !== this.#date) {
      this.#date = date;
      this.#prefix = Buffer.from(`${this.text}Date: ${date}\r\nContent-Length: `, 'latin1');
    }
    return this.#prefix;
  }
}

/** Sanitizes a header value, because a line break would inject another header. */
const oneLine = (value: string) => (lineEnds.test(value) ? value.replace(/[\r\n]+/g, ' ') : value);
const lineEnds = /[\r\n]/;

/** Caches the last head per status. Headers are compared by identity, so endpoints should reuse header objects. */
export class ResponseHeadCache {
  readonly #last = new Map<number, ResponseHead>();

  of(status: number, headers: ResponseHeaders, common: ResponseHeaders): ResponseHead {
    const last = this.#last.get(status);
    if (last?.headers === headers && last.common === common) return last;
    const head = new ResponseHead(status, headers, common);
    this.#last.set(status, head);
    return head;
  }
}
