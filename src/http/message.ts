/**
 * HTTP requests and responses as values. The response may follow in a later turn. Bodies that are sent in pieces need
 * an `Exchange`.
 */
import { type Bytes, noBytes } from '../base/bytes.js';

export type HttpHead = {
  readonly method: string;
  /** Decoded, without the query. */
  readonly path: string;
  /**
   * The path with slashes and dots still escaped, if it has such escapes. Routing treats them as ordinary characters:
   * `/v3%2Fkv/put` is not below `/v3/`.
   */
  readonly escapedPath?: string | undefined;
  /** The part after the question mark. */
  readonly query: string;
  /** As the client sent it; empty if it was missing. */
  readonly host: string;
  /** Keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Whether the request came over TLS. */
  readonly secure: boolean;
  /** The client's address, such as `127.0.0.1:51312`; missing if the request did not come from a socket. */
  readonly peer?: string;
  /** The same object for all requests of a connection. */
  readonly connection?: object;
  /** From the client's verified certificate. */
  readonly commonName?: string | undefined;
  /** On the peer port, the user for whom a proven member asks. See `forwarded-user.ts`. */
  readonly forwardedUser?: string;
};

export type HttpRequest = HttpHead & { readonly body: Bytes };

export type HttpResponse = {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Bytes;
};

/** Must be called once for each request. */
export type Respond = (response: HttpResponse) => void;
export type Handler = (request: HttpRequest, respond: Respond) => void;

const nonAsciiByte = /[\x80-\xff]/;
const nonAsciiBytes = /[\x80-\xff]/g;
const escapeByte = (char: string): string => `%${char.charCodeAt(0).toString(16)}`;
const onlyPath = /^\/[^%?\x80-\xff]*$/;
const escapedSlashOrDot = /%2[ef]/i;

/**
 * Splits the target of a request line: `/a%20b?c=d` has the path `/a b` and the query `c=d`. Undefined if the path
 * cannot be decoded.
 */
export function parseTarget(target: string): Pick<HttpHead, 'path' | 'escapedPath' | 'query'> | undefined {
  if (onlyPath.test(target)) return { path: target, query: '' };
  // Percent-encode the raw non-ASCII bytes that some clients send. Each character of `target` is one byte.
  const escaped = nonAsciiByte.test(target) ? target.replace(nonAsciiBytes, escapeByte) : target;
  // Clients of a proxy send the whole URL. Only its path matters here.
  const local = escaped.startsWith('/') ? escaped : escaped.replace(/^[a-z]+:\/\/[^/?]*/i, '');
  const question = local.indexOf('?');
  const encoded = question < 0 ? local : local.slice(0, question);
  const query = question < 0 ? '' : local.slice(question + 1);
  if (!encoded.includes('%')) return { path: encoded, query };
  try {
    const path = decodeURIComponent(encoded);
    if (!escapedSlashOrDot.test(encoded)) return { path, query };
    return { path, escapedPath: decodeURIComponent(encoded.replace(/%(?=2[ef])/gi, '%25')), query };
  } catch {
    return undefined;
  }
}

export const okEmpty: HttpResponse = { status: 200, headers: {}, body: noBytes };

export const textType = 'text/plain; charset=utf-8';

/** Like Go's `http.Error`: plain text with a line end, and a header that stops browsers from guessing the type. */
export function errorResponse(
  status: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  return {
    status,
    headers: { ...headers, 'Content-Type': textType, 'X-Content-Type-Options': 'nosniff' },
    body: `${text}\n`,
  };
}

/** The response if the path cannot be decoded. */
export const badRequest: HttpResponse = errorResponse(400, '400 Bad Request');
export const notFound: HttpResponse = errorResponse(404, '404 page not found');
export const methodNotAllowed: HttpResponse = errorResponse(405, 'Method Not Allowed', { Allow: 'GET' });

export function jsonResponse(body: string, type = 'application/json'): HttpResponse {
  return { status: 200, headers: { 'Content-Type': type }, body };
}
