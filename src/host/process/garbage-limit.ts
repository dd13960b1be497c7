/**
 * Keeps garbage within the memory limit of `memory-limit.ts`, which V8 does not know.
 *
 * Requests and log entries are buffers outside of V8's heap. V8 lets about 100 MiB of dead ones pile up before it
 * collects, whatever the memory limit is. Under a stream of large writes, that gets a member with 256 MiB killed.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** With more memory, dead buffers do less harm than the pauses. */
const smallLimitBytes = 512 * 2 ** 20;
const busyBytes = 256 * 2 ** 10;
const busyIntervalMs = 10;
const idleIntervalMs = 200;

export const heapLimitBytesOf = (limitBytes: number): number =>
  Math.min(limitBytes / 2, getHeapStatistics().heap_size_limit);

let collector: (() => void) | undefined;

function collect(): void {
  // Not earlier, because V8 rejects compiled code once a flag has changed. Runtimes without V8 have no collector.
  if (collector === undefined) setFlagsFromString('--expose-gc');
  collector ??= runInNewContext('globalThis.gc') ?? (() => {});
  collector?.();
}

/** Collects whenever heap and buffers have grown by an eighth of the limit. With much memory, they must be large too. */
export function limitGarbage(limitBytes: number): void {
  const isSmall = limitBytes <= smallLimitBytes;
  let lastBytes = 0;
  let lowestBytes = Number.POSITIVE_INFINITY;
  const look = () => {
    const { external_memory, used_heap_size } = getHeapStatistics();
    const bytes = used_heap_size + external_memory;
    lowestBytes = Math.min(lowestBytes, bytes);
    if (
      bytes - lowestBytes > limitBytes / 8 &&
      (isSmall || used_heap_size > limitBytes / 3 || bytes > 0.7 * limitBytes)
    ) {
      collect();
      // V8 frees the buffers in the background, so later looks find the new low.
      lowestBytes = bytes;
    }
    setTimeout(look, isSmall && Math.abs(bytes - lastBytes) > busyBytes ? busyIntervalMs : idleIntervalMs).unref();
    lastBytes = bytes;
  };
  look();
}
