/** Maps HTTP request headers to gRPC metadata. Source: grpc-gateway's `AnnotateContext`. */

import { invalidBase64Offset } from '../../wire/grpc/request-head.js';
import { timeoutUnitMs } from '../../wire/grpc/status.js';
import type { HttpHead } from '../message.js';

type Headers = HttpHead['headers'];

const prefix = 'grpc-metadata-';
/** Prefix of standard HTTP headers (grpc-gateway's `isPermanentHTTPHeader`). Only `accept` is read, by `UserGuard`. */
const permanentPrefix = 'grpcgateway-';

/** Returns the value of the metadata key `name`. The prefix `Grpc-Metadata-` turns any header into metadata. */
export function metadataOf(headers: Headers, name: string): string | undefined {
  if (name === 'authorization' && headers.authorization !== undefined) return headers.authorization;
  if (name.startsWith(permanentPrefix)) return headers[name.slice(permanentPrefix.length)];
  const value = headers[prefix + name];
  return value !== undefined && isPrintable(value) ? value : undefined;
}

const isPrintable = (value: string) => /^[ -~]*$/.test(value);

/** Returns an error text if the timeout or a binary header is malformed. */
export function validateMetadata(headers: Headers): string | undefined {
  const timeout = headers['grpc-timeout'];
  if (timeout !== undefined && Number.isNaN(timeoutMsOf(headers))) return `invalid grpc-timeout: ${timeout}`;
  for (const [name, value = ''] of Object.entries(headers)) {
    if (!name.startsWith(prefix) || !name.endsWith('-bin')) continue;
    const at = invalidBase64Offset(value);
    if (at >= 0) return `invalid binary header ${canonical(name)}: illegal base64 data at input byte ${at}`;
  }
  return undefined;
}

/** The client's timeout. `Infinity` if there is none, `NaN` if it is malformed. */
export function timeoutMsOf({ 'grpc-timeout': timeout = '' }: Headers): number {
  if (timeout === '') return Number.POSITIVE_INFINITY;
  const [, amount, unit = ''] = /^([+-]?\d+)(.)$/.exec(timeout) ?? [];
  const timeoutMs = Number(amount) * (timeoutUnitMs[unit] ?? Number.NaN);
  return timeoutMs === 0 ? Number.POSITIVE_INFINITY : timeoutMs;
}

/** `grpc-metadata-x-bin` -> `Grpc-Metadata-X-Bin` */
const canonical = (name: string) => name.replace(/(^|-)[a-z]/g, (start) => start.toUpperCase());
