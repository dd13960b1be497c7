/** Validates and merges user-supplied call headers (gRPC metadata). */
import type { Header } from '../../wire/http2/hpack-encoder.js';
import { callbackFailed } from '../errors.js';

/** Header values by name. Undefined values are omitted. */
export type CallHeaders = Readonly<Record<string, string | undefined>>;

/** Headers that the client sets itself, or that HTTP/2 forbids. */
const reserved =
  /^(token|hasleader|te|host|content-(type|length)|grpc-(timeout|encoding|accept-encoding)|(proxy-)?connection|keep-alive|transfer-encoding|upgrade)$/;

/** A member drops the connection if a call's headers exceed 64 KiB. This leaves 1 KiB for the client's own. */
const headersBytesMax = 63 << 10;

/** Merges headers; the last one of each name wins. Throws a `TypeError` if they are invalid or too large. */
export function headersOf(...all: readonly (CallHeaders | undefined)[]): readonly Header[] {
  const headers = new Map<string, Header>();
  for (const source of all) {
    if (source === undefined) continue;
    if (typeof source !== 'object' || source === null || Symbol.iterator in source || source instanceof Promise)
      throw new TypeError('headers must be a plain object');
    for (const [rawName, value] of Object.entries(source)) {
      const name = rawName.toLowerCase();
      if (value === undefined) continue;
      if (!/^[0-9a-z_.-]+$/.test(name)) throw new TypeError(`${JSON.stringify(rawName)} is not a valid header name`);
      if (reserved.test(name)) throw new TypeError(`the header '${name}' is reserved`);
      // The value may be a secret, so the message leaves it out.
      if (typeof value !== 'string' || !/^[ -~]*$/.test(value))
        throw new TypeError(`the header '${name}' must be a string of printable ASCII characters`);
      headers.set(name, { name, value: value.trim(), index: 'passing' });
    }
  }
  const merged = [...headers.values()];
  // RFC 9113, 6.5.2: each field counts 32 extra bytes.
  const bytes = merged.reduce((sum, { name, value }) => sum + name.length + value.length + 32, 0);
  if (bytes > headersBytesMax)
    throw new TypeError(`the headers are too large: ${bytes} bytes, but the limit is ${headersBytesMax}`);
  return merged;
}

/** Calls the `headers` callback. If it fails, the error is `unavailable`, so that watches and leases try again. */
export function callHeadersCallback(callback: () => CallHeaders): CallHeaders {
  try {
    const headers = callback();
    headersOf(headers);
    return headers;
  } catch (cause) {
    throw callbackFailed('headers', cause);
  }
}
