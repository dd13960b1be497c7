/** Work that one of many processes does, for as long as any of them is there. */
import { anyOf } from '../../base/any-of.js';
import {
  isClientClosed,
  type Leadership,
  LeaseEndedError,
  LockEndedError,
  type Namespace,
  retry,
  signalOf,
} from '../../client/index.js';
import { awaitCleanup } from '../cleanup.js';
import { checkedName } from '../names.js';

export interface LeadingOptions {
  /** How long nobody leads after the leader has died. Default: 10 seconds. */
  readonly ttlSeconds?: number | undefined;
  /** Aborting it ends the leadership, or the wait for it. */
  readonly signal?: AbortSignal | undefined;
  /** Limits each wait for the leadership. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

/** `signal` is aborted when this process should stop leading, for whatever reason. */
export type LeaderCallback = (leadership: Leadership, signal: AbortSignal) => Promise<void>;

const defaultTtlSeconds = 10;

/**
 * Calls `lead` whenever this process becomes the leader of an election. Resolves when `options.signal` is aborted or the
 * client is closed, and rejects if `lead` does while it still leads. If `lead` returns early, the next one leads, and this
 * process stands for election again.
 */
export async function whileLeading(
  etcd: Namespace,
  election: string,
  options: LeadingOptions,
  lead: LeaderCallback,
): Promise<void> {
  const { ttlSeconds = defaultTtlSeconds, signal = new AbortController().signal, timeoutMs } = options;
  checkedName(election, 'the name of an election');
  while (!signal.aborted) {
    try {
      const limit = signalOf({ signal, timeoutMs });
      const campaign = () => etcd.election(election).campaign('', { ttlSeconds, signal: limit });
      const leadership = await retry(campaign, limit);
      await leadOnce(leadership, signal, lead);
    } catch (cause) {
      if (signal.aborted || isClientClosed(cause)) return;
      // A candidate that was cut off has lost its place in the line.
      if (!(cause instanceof LockEndedError || cause instanceof LeaseEndedError)) throw cause;
    }
  }
}

async function leadOnce(leadership: Leadership, signal: AbortSignal, lead: LeaderCallback): Promise<void> {
  const over = anyOf(signal, leadership.signal);
  try {
    await lead(leadership, over);
  } catch (cause) {
    if (!over.aborted) throw cause;
  } finally {
    // If this fails, the next one leads when the lease has ended.
    await awaitCleanup(leadership.resign(), signal);
  }
}
