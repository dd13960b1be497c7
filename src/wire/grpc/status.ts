/** gRPC status on the wire: `grpc-message` and `grpc-timeout`. Source: grpc/grpc `doc/PROTOCOL-HTTP2.md`. */

import { text, utf8 } from '../../base/bytes.js';
import { goEscapes } from '../../base/text/go-text.js';

const needsNoEscapes = /^[ -$&-~]*$/;

/** Percent-encodes everything except printable ASCII, and also the percent sign. */
export function encodeStatusText(message: string): string {
  if (needsNoEscapes.test(message)) return message;
  let encoded = '';
  for (const byte of utf8(message)) {
    const isLiteral = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += isLiteral ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}

/** Decodes a percent-encoded text. Malformed escapes are kept as they are. */
export function decodeStatusText(encoded: string): string {
  if (!encoded.includes('%')) return encoded;
  const bytes = new Uint8Array(encoded.length);
  let length = 0;
  for (let i = 0; i < encoded.length; i++) {
    const hex = encoded[i] === '%' ? encoded.slice(i + 1, i + 3) : '';
    const isEscape = /^[0-9a-fA-F]{2}$/.test(hex);
    bytes[length++] = isEscape ? Number.parseInt(hex, 16) : encoded.charCodeAt(i);
    if (isEscape) i += 2;
  }
  return text(bytes.subarray(0, length));
}

export const timeoutUnitMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/** Converts a `grpc-timeout` to milliseconds, or returns grpc-go's error text. */
export function parseTimeout(value: string): number | string {
  const quoted = quote(value);
  if (value.length < 2) return `transport: timeout string is too short: ${quoted}`;
  if (value.length > 9) return `transport: timeout string is too long: ${quoted}`;
  const unit = timeoutUnitMs[value.slice(-1)];
  if (unit === undefined) return `transport: timeout unit is not recognized: ${quoted}`;
  const digits = value.slice(0, -1);
  if (!/^\d+$/.test(digits)) return `strconv.ParseUint: parsing ${quote(digits)}: invalid syntax`;
  return Number(digits) * unit;
}

export function encodeTimeout(timeoutMs: number): string {
  const us = Math.max(0, Math.ceil(timeoutMs * 1000));
  if (us < 100_000_000) return `${us}u`;
  const ms = Math.ceil(timeoutMs);
  if (ms < 100_000_000) return `${ms}m`;
  return `${Math.min(99_999_999, Math.ceil(timeoutMs / 1000))}S`;
}

/** Quotes a header value like Go's `%q`. */
export function quote(latin1: string): string {
  let quoted = '';
  for (const letter of latin1) {
    const code = letter.charCodeAt(0);
    if (goEscapes[letter] !== undefined) quoted += goEscapes[letter];
    else quoted += code >= 0x20 && code < 0x7f ? letter : `\\x${code.toString(16).padStart(2, '0')}`;
  }
  return `"${quoted}"`;
}
