/** Tells background work that the cluster is full. Its writes wait for space in `retry`, where nobody would notice. */
import type { EtcdError, Namespace } from '../client/index.js';

const reportIntervalMs = 10_000;

/** Returns a function that passes an error on to `report`, unless it has done so recently. */
export function throttled(report: (error: EtcdError) => void): (error: EtcdError) => void {
  let nextMs = 0;
  return (error) => {
    if (performance.now() < nextMs) return;
    nextMs = performance.now() + reportIntervalMs;
    report(error);
  };
}

/**
 * Calls `report` now and then while the cluster rejects the client's writes with NOSPACE, until `signal` aborts. The
 * alarm stops the writes of all clients, so it does not matter which call has met it.
 */
export function onNoSpace({ monitor }: Namespace, signal: AbortSignal, report: (error: EtcdError) => void): void {
  if (signal.aborted) return;
  const listener = throttled(report);
  monitor.on('noSpace', listener);
  signal.addEventListener('abort', () => monitor.off('noSpace', listener));
}
