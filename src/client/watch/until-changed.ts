/** Waits for the next change to keys that were read. The wait survives disconnections, compactions and restores. */

import { checkLimits } from '../../base/call-options.js';
import { abortable } from '../abortable.js';
import { QuotaExceededError } from '../errors.js';
import { HistoryResetError } from '../history-reset-error.js';
import type { Key, Keys } from '../kv/keys.js';
import type { Namespace } from '../namespace.js';
import { retry } from '../retry.js';
import { type Limits, limitsOf, signalOf } from '../time-limit.js';
import type { Change } from './change.js';
import { WatchCompactedError } from './compacted.js';
import type { WatchOptions } from './watch.js';

/** The polling interval while a quota rejects the watch. A lock must not be lost just because it has no watch. */
export const pollMs = 500;

/**
 * Watches the key or range `what` in the namespace `keys`, and resolves to the first change at or after
 * `options.revision`. Resolves to undefined if a change may have been missed, because the history was compacted, the
 * cluster was restored from a backup, or a quota rejected the watch. Read the keys again in that case. Rejects with the
 * signal's reason on abort, and with `contextDeadlineExceeded` if nothing changes within `timeoutMs`.
 */
export async function untilChanged(keys: Namespace, what: Keys, options: WatchOptions): Promise<Change | undefined> {
  const signal = signalOf(options);
  using watch = keys.watch(what, { ...options, signal, timeoutMs: undefined, waitsForQuota: false });
  try {
    return (await watch.next()).value;
  } catch (cause) {
    if (cause instanceof WatchCompactedError || cause instanceof HistoryResetError) return undefined;
    if (!(cause instanceof QuotaExceededError)) throw cause;
    await abortable(new Promise((resolve) => setTimeout(resolve, pollMs)), signal);
    return undefined;
  }
}

/**
 * The key that `untilDeleted` waits for. `revision` is the revision at which you read the key and found that it
 * existed.
 */
export interface SeenKey {
  readonly key: Key;
  readonly createRevision: number;
  readonly revision: number;
}

/**
 * Waits for the deletion of a key that you read earlier. Any deletion since that read counts, even if the key has been
 * created again afterwards.
 */
export async function untilDeleted(keys: Namespace, seen: SeenKey, limits?: AbortSignal | Limits): Promise<void> {
  const signal = signalOf(limitsOf(limits));
  checkLimits(limitsOf(limits));
  const { key, createRevision } = seen;
  for (let { revision } = seen; ;) {
    if (await untilChanged(keys, key, { revision: revision + 1, only: 'delete', signal })) return;
    const listing = await retry(() => keys.list(key, { signal }), signal);
    if (listing.pairs[0]?.createRevision !== createRevision) return;
    revision = listing.revision;
  }
}
