/** Runs a callback in one elected process, with failover. */

import { anySignal } from '../../base/timers/any-signal.js';
import {
  isClientClosed,
  type Leadership,
  LeaseEndedError,
  LockEndedError,
  type Namespace,
  signalOf,
} from '../../client/index.js';
import { awaitCleanup } from '../cleanup.js';
import { checkLeadingOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { retryOverQuota } from '../retry-over-quota.js';

/** Options for `whileLeading`. */
export interface LeadingOptions {
  /**
   * The TTL of the leader's lease. If the leader dies, another candidate takes over after about this long.
   * Default: 10 seconds.
   */
  readonly ttlSeconds?: number | undefined;
  /** When this signal aborts, the process resigns, or stops waiting for leadership. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long each campaign may take. If this process is not elected within this time, `whileLeading` rejects.
   * Default: no timeout.
   */
  readonly timeoutMs?: number | undefined;
}

/** The work of a leader. `signal` aborts when this process must stop leading, for any reason. */
export type LeaderCallback = (leadership: Leadership, signal: AbortSignal) => Promise<void>;

const defaultTtlSeconds = 10;

/**
 * Campaigns in the named election, and calls `lead` each time this process is elected. When `lead` returns, the process
 * resigns so that the next candidate can take over, and then campaigns again. The promise that `whileLeading` returns
 * resolves when `options.signal` aborts or the client is closed. It rejects if `lead` rejects while this process is
 * still the leader.
 */
export async function whileLeading(
  etcd: Namespace,
  election: string,
  options: LeadingOptions,
  lead: LeaderCallback,
): Promise<void> {
  checkLeadingOptions(options);
  const { ttlSeconds = defaultTtlSeconds, signal = new AbortController().signal, timeoutMs } = options;
  checkedName(election, 'the name of an election');
  while (!signal.aborted) {
    try {
      const limit = signalOf({ signal, timeoutMs });
      const campaign = () => etcd.election(election).campaign('', { ttlSeconds, signal: limit });
      const leadership = await retryOverQuota(campaign, limit);
      await leadOnce(leadership, signal, lead);
    } catch (cause) {
      if (signal.aborted || isClientClosed(cause)) return;
      // A disconnected candidate loses its position in the queue, and campaigns again.
      if (!(cause instanceof LockEndedError || cause instanceof LeaseEndedError)) throw cause;
    }
  }
}

async function leadOnce(leadership: Leadership, signal: AbortSignal, lead: LeaderCallback): Promise<void> {
  const stopSignal = anySignal(signal, leadership.signal);
  try {
    await lead(leadership, stopSignal);
  } catch (cause) {
    if (!stopSignal.aborted) throw cause;
  } finally {
    // If resigning fails, the next candidate takes over when the lease expires.
    await awaitCleanup(leadership.resign(), signal);
  }
}
