/**
 * Frees dead buffers early in a small container.
 *
 * Requests and log entries are buffers outside of V8's heap. V8 lets about 100 MiB of dead ones pile up before it
 * collects, whatever the memory limit is. Under a stream of large writes, that gets a member with 256 MiB killed.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** With more memory, the garbage does less harm than the pauses. */
const limitBytesMax = 512 * 2 ** 20;
const busyBytes = 256 * 2 ** 10;
const busyIntervalMs = 10;
const idleIntervalMs = 200;

/** Collects whenever the buffers have grown by an eighth of the limit. */
export function collectBufferGarbage(limitBytes: number): void {
  if (limitBytes > limitBytesMax) return;
  setFlagsFromString('--expose-gc');
  const collect: (() => void) | undefined = runInNewContext('globalThis.gc');
  // Runtimes without V8 have none.
  if (collect === undefined) return;
  let lastBytes = 0;
  let lowestBytes = Number.POSITIVE_INFINITY;
  const look = () => {
    const bytes = getHeapStatistics().external_memory;
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes - lowestBytes > limitBytes / 8) {
      collect();
      // V8 frees the buffers in the background, so later looks find the new low.
      lowestBytes = bytes;
    }
    setTimeout(look, Math.abs(bytes - lastBytes) > busyBytes ? busyIntervalMs : idleIntervalMs).unref();
    lastBytes = bytes;
  };
  look();
}
