/** Decompresses messages up to a size limit, and charges the sender for wasted work and extreme compression ratios. */
import type { Bytes } from '../../base/bytes.js';
import { type GrpcCode, grpcCode } from './service.js';

/**
 * Decompresses a message, or returns why that failed. The result never exceeds `limitBytes`. `tooLarge` means that the
 * message itself announces a larger size. `bomb` means that it announces a smaller one, and the excess was found only
 * by decompressing.
 */
export type Inflate = (
  bytes: Bytes,
  start: number,
  end: number,
  limitBytes: number,
) => Bytes | 'tooLarge' | 'bomb' | 'malformed';

/** Only crafted data compresses better than this. Text reaches a ratio of at most 20. */
const normalRatioMax = 32;
/** This many bytes beyond that ratio cost as much as one canceled call. */
const bytesPerReset = 8_192;
/** Cost, in canceled calls, of a message that is too large or malformed, and of one that announced a false size. */
const tooLargeResets = 200;
const bombResets = 1_000;

/** The message, or the status that ends its call. `resets` is what it costs the sender, in canceled calls. */
export type Decompressed =
  | { readonly message: Bytes; readonly resets: number }
  | { readonly message: undefined; readonly resets: number; readonly code: GrpcCode; readonly text: string };

/** `inflate` is undefined if the call has not named a compression. */
export function decompress(
  inflate: Inflate | undefined,
  bytes: Bytes,
  start: number,
  end: number,
  limitBytes: number,
): Decompressed {
  if (inflate === undefined) {
    return failure(grpcCode.internal, 'grpc: compressed flag set with identity or empty encoding', 0);
  }
  const message = inflate(bytes, start, end, limitBytes);
  if (message === 'malformed') {
    // It is unknown how much was decompressed before the error. It may have been as much work as for a bomb.
    return failure(grpcCode.internal, 'grpc: failed to decompress the message: gzip: invalid header', tooLargeResets);
  }
  if (message === 'tooLarge' || message === 'bomb') {
    const text = `grpc: received message after decompression larger than max ${limitBytes}`;
    return failure(grpcCode.resourceExhausted, text, message === 'bomb' ? bombResets : tooLargeResets);
  }
  return { message, resets: inflationResets(end - start, message.length) };
}

function failure(code: GrpcCode, text: string, resets: number): Decompressed {
  return { message: undefined, resets, code, text };
}

/** A few bytes that expand to megabytes cost a millisecond. A peer that keeps sending them is disconnected. */
function inflationResets(fromBytes: number, toBytes: number): number {
  return Math.max(0, Math.floor((toBytes - fromBytes * normalRatioMax) / bytesPerReset));
}
