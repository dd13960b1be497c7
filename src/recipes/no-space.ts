/** Tells background work that the cluster is full. Its writes wait for space in `retry`, where nobody would notice. */
import type { EtcdError, Namespace } from '../client/index.js';

const reportIntervalMs = 10_000;

/**
 * Calls `report` now and then while the cluster rejects the client's writes with NOSPACE, until `signal` aborts. The
 * alarm stops the writes of all clients, so it does not matter which call has met it.
 */
export function onNoSpace({ monitor }: Namespace, signal: AbortSignal, report: (error: EtcdError) => void): void {
  if (signal.aborted) return;
  let nextMs = 0;
  const listener = (error: EtcdError) => {
    if (performance.now() < nextMs) return;
    nextMs = performance.now() + reportIntervalMs;
    report(error);
  };
  monitor.on('noSpace', listener);
  signal.addEventListener('abort', () => monitor.off('noSpace', listener));
}
