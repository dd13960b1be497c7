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
/** Each time a message exceeds `normalRatioMax` by this many bytes, its sender is charged for one canceled call. */
const bytesPerPenalty = 8_192;
/** `FloodGuard` penalties, in canceled calls: for an oversized or malformed message, and for a zip bomb. */
const tooLargePenalty = 200;
const bombPenalty = 1_000;

/** The message, or the error status of its call. `penalty` is charged to the sender's `FloodGuard` budget. */
export type Decompressed =
  | { readonly message: Bytes; readonly penalty: number }
  | { readonly message: undefined; readonly penalty: number; readonly code: GrpcCode; readonly text: string };

/** Decompresses one message. `inflate` is undefined if the call has no `grpc-encoding`. */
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
    // Charge for an oversized message, because any amount may have been decompressed before the error.
    return failure(grpcCode.internal, 'grpc: failed to decompress the message: gzip: invalid header', tooLargePenalty);
  }
  if (message === 'tooLarge' || message === 'bomb') {
    const text = `grpc: received message after decompression larger than max ${limitBytes}`;
    return failure(grpcCode.resourceExhausted, text, message === 'bomb' ? bombPenalty : tooLargePenalty);
  }
  return { message, penalty: compressionPenalty(end - start, message.length) };
}

function failure(code: GrpcCode, text: string, penalty: number): Decompressed {
  return { message: undefined, penalty, code, text };
}

/** The penalty for an extreme compression ratio: a few bytes that expand to megabytes cost a millisecond of CPU. */
function compressionPenalty(fromBytes: number, toBytes: number): number {
  return Math.max(0, Math.floor((toBytes - fromBytes * normalRatioMax) / bytesPerPenalty));
}
