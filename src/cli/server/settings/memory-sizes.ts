/**
 * Sizes a member's buffers and caches from its memory limit, so that under load it refuses requests before the kernel
 * kills it. The defaults are the largest sizes. They shrink in proportion to the limit.
 */
import type { Logger } from '../../../base/logger.js';
import { defaultCacheBytes } from '../../../disk/values/stored-values.js';
import { memberDefaults } from '../../../member/options.js';
import { grpcDefaults } from '../../../wire/grpc/server.js';

const mib = 2 ** 20;
/** Buffers reach their full size at this memory limit. They total over 1 GiB, and requests are also copied. */
const fullBuffersBytes = 4096 * mib;
/**
 * Caches reach their full size at this memory limit. A leader keeps up to 16 times its log cache for a lagging
 * follower.
 */
const fullCachesBytes = 2048 * mib;
/** The default size of the smallest buffer that must hold an entire request. */
const smallestBufferBytes = 64 * mib;
/** The lowest recommended memory limit. Node itself uses about half of it. */
const advisedBytesMin = 256 * mib;

export interface MemorySizes {
  readonly member: { readonly bufferScale: number; readonly logBytesMax: number };
  readonly grpc: Pick<typeof grpcDefaults, 'loanBytesMax' | 'heldBytesMax' | 'heldTotalBytesMax'>;
  readonly valueCacheBytes: number;
}

export function memorySizes(limitBytes: number, maxRequestBytes: number): MemorySizes {
  const bytes = Math.max(limitBytes, advisedBytesMin);
  const bufferScale = Math.min(1, Math.max(bytes / fullBuffersBytes, (2 * maxRequestBytes) / smallestBufferBytes));
  const buffer = (defaultBytes: number) => Math.floor(defaultBytes * bufferScale);
  const cache = (defaultBytes: number) => Math.floor(defaultBytes * Math.min(1, bytes / fullCachesBytes));
  return {
    member: { bufferScale, logBytesMax: cache(memberDefaults.logBytesMax) },
    grpc: {
      loanBytesMax: buffer(grpcDefaults.loanBytesMax),
      heldBytesMax: buffer(grpcDefaults.heldBytesMax),
      heldTotalBytesMax: buffer(grpcDefaults.heldTotalBytesMax),
    },
    valueCacheBytes: cache(defaultCacheBytes),
  };
}

/** Logs the sizes if they were reduced from their defaults. */
export function logMemorySizes(limitBytes: number, sizes: MemorySizes, log: Logger): void {
  if (limitBytes >= fullBuffersBytes) return;
  const limit = { 'memory-limit-bytes': limitBytes };
  log.info('sized buffers and caches from the memory limit', {
    ...limit,
    'grpc-buffer-bytes': sizes.grpc.heldTotalBytesMax,
    'log-cache-bytes': sizes.member.logBytesMax,
    'value-cache-bytes': sizes.valueCacheBytes,
  });
  if (limitBytes < advisedBytesMin)
    log.warn('the memory limit is below 256 MiB, so the member may be killed under load', limit);
}
