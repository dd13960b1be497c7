/** Decompresses gzip messages from clients and limits the size of the result. */

import { gunzipSync } from 'node:zlib';
import { plainBytes } from '../base/bytes.js';
import type { Inflate } from '../wire/grpc/decompression.js';

/** A gzip member's header and trailer (RFC 1952). The trailer ends with `ISIZE`, the uncompressed size. */
const gzipBytesMin = 18;
const gzipMagic = 0x8b1f;
const isizeBytes = 4;
/** The first bytes of every gzip member. A second occurrence suggests a multi-member message. */
const memberHead = Uint8Array.of(0x1f, 0x8b, 8);

const gunzip: Inflate = (bytes, start, end, limitBytes) => {
  const view = new DataView(bytes.buffer, bytes.byteOffset + start, end - start);
  if (end - start < gzipBytesMin || view.getUint16(0, true) !== gzipMagic) return 'malformed';
  const declaredBytes = view.getUint32(end - start - isizeBytes, true);
  if (declaredBytes > limitBytes) return 'tooLarge';
  const message = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
  // With a single gzip member, the declared size is the limit. With several, only the last one's size is known, so the
  // general limit applies.
  const single = message.indexOf(memberHead, 1) < 0;
  try {
    return plainBytes(gunzipSync(message, { maxOutputLength: single ? Math.max(declaredBytes, 1) : limitBytes }));
  } catch (error) {
    return isTooLarge(error) ? 'bomb' : 'malformed';
  }
};

function isTooLarge(error: unknown): boolean {
  return error instanceof RangeError && 'code' in error && error.code === 'ERR_BUFFER_TOO_LARGE';
}

/** The `inflate` option of `createGrpcServer`. */
export const inflaters = { gzip: gunzip } as const satisfies Readonly<Record<string, Inflate>>;
