/**
 * Parses the head of an HTTP/1 request: everything up to its body.
 *
 * Rejects the same requests as Go's `net/http`, with the same status and text. Anything ambiguous is rejected, because
 * servers that disagree on where a request ends allow request smuggling. Source: RFC 9112.
 */

/** Keyed by lower-case name. Repeated headers are joined into one list. */
export type Headers = Readonly<Record<string, string | undefined>>;

export interface RequestHead {
  readonly method: string;
  readonly target: string;
  /** Excludes `content-length`, so that requests with different bodies can share this object. */
  readonly headers: Headers;
  /** The length of the body, or `chunked` if it is not known in advance. */
  readonly body: number | 'chunked';
  readonly isHttp10: boolean;
  /** Whether the client sends further requests on its connection. */
  readonly keepAlive: boolean;
  /** The client sends the body only after a `100 Continue`. */
  readonly expectsContinue: boolean;
}

/** Why a request is rejected: `400 Bad Request: malformed Host header`. */
export interface HeadError {
  readonly statusLine: string;
}

const malformed: HeadError = { statusLine: '400 Bad Request' };
const badRequest = (reason: string): HeadError => ({ statusLine: `400 Bad Request: ${reason}` });
const unknownVersion: HeadError = { statusLine: '505 HTTP Version Not Supported: unsupported protocol version' };
const unknownCoding: HeadError = { statusLine: '501 Not Implemented' };
const unknownExpectation: HeadError = { statusLine: '417 Expectation Failed' };
export const headTooLarge: HeadError = { statusLine: '431 Request Header Fields Too Large' };

const token = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;
const requestLine = /^([!#$%&'*+\-.^_`|~0-9A-Za-z]+) ([!-~\x80-\xff]+) HTTP\/(\d)\.(\d)$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what a value must not contain
const forbiddenInValue = /[\0-\x08\x0a-\x1f\x7f]/;
const validHost = /^[A-Za-z0-9!$%&()*+,\-.:;='[\]_~]*$/;
const digits = /^\d{1,15}$/;

/** Builds an HTTP/1.1 request that reuses the headers of `cached`. Undefined if that was HTTP/1.0 or CONNECT. */
export function withRequestLine(
  cached: RequestHead,
  method: string,
  target: string,
  body: RequestHead['body'],
): RequestHead | undefined {
  const { headers, isHttp10, keepAlive, expectsContinue } = cached;
  if (isHttp10 || cached.method === 'CONNECT') return undefined;
  return { method, target, headers, body, isHttp10, keepAlive, expectsContinue };
}

/** Parses the request line and headers. `text` is Latin-1, and excludes the final empty line. */
export function parseRequestHead(text: string): RequestHead | HeadError {
  const lines = text.split('\n');
  const [, method = '', target = '', major = '', minor = ''] = requestLine.exec(stripCr(lines[0] ?? '')) ?? [];
  if (method === '') return malformed;
  const fields = new Fields();
  for (let i = 1; i < lines.length; i++) if (!fields.add(stripCr(lines[i] as string))) return malformed;
  if (major !== '1') return unknownVersion;
  return fields.error ?? headOf(method, target, minor === '0', fields);
}

const stripCr = (line: string) => (line.endsWith('\r') ? line.slice(0, -1) : line);

class Fields {
  readonly all: Record<string, string | undefined> = {};
  length: string | undefined;
  error: HeadError | undefined;

  /** Returns false if the line is not a header. */
  add(line: string): boolean {
    const colon = line.indexOf(':');
    if (colon <= 0) return false;
    const rawName = line.slice(0, colon);
    // A space before the colon has been used to hide a header from one of two servers.
    if (!token.test(rawName)) return false;
    const name = rawName.toLowerCase();
    const value = line.slice(colon + 1).trim();
    if (forbiddenInValue.test(value)) this.error ??= badRequest('invalid header value');
    if (name === 'content-length') {
      if (this.length !== undefined && this.length !== value) this.error ??= malformed;
      this.length = value;
      return true;
    }
    const before = Object.hasOwn(this.all, name) ? this.all[name] : undefined;
    if (before === undefined) this.all[name] = value;
    else if (name === 'host') this.error ??= malformed;
    else if (name === 'transfer-encoding') this.error ??= unknownCoding;
    else this.all[name] = `${before}${name === 'cookie' ? ';' : ','} ${value}`;
    return true;
  }
}

function headOf(method: string, target: string, isHttp10: boolean, { all, length }: Fields): RequestHead | HeadError {
  const { host, connection = '', expect = '', 'transfer-encoding': coding } = all;
  if (coding !== undefined && !isHttp10 && coding.toLowerCase() !== 'chunked') return unknownCoding;
  if (length !== undefined && !digits.test(length)) return malformed;
  if (host === undefined && !isHttp10 && method !== 'CONNECT') return badRequest('missing required Host header');
  if (host !== undefined && !validHost.test(host)) return badRequest('malformed Host header');
  const expectsContinue = expect.toLowerCase() === '100-continue';
  if (expect !== '' && !expectsContinue) return unknownExpectation;
  const options = connection.toLowerCase();
  // Transfer-Encoding together with Content-Length may be request smuggling, so disable keep-alive.
  const isAmbiguous = coding !== undefined && length !== undefined;
  return {
    method,
    target,
    headers: all,
    body: coding === undefined || isHttp10 ? Number(length ?? 0) : 'chunked',
    isHttp10,
    keepAlive: !isAmbiguous && (isHttp10 ? options.includes('keep-alive') : !options.includes('close')),
    expectsContinue: expectsContinue && !isHttp10,
  };
}
