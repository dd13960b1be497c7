/** List-then-watch: the basis of caches and controllers. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Caller } from '../caller.js';
import { EtcdError } from '../errors.js';
import type { KeyPattern, Keys } from '../kv/keys.js';
import { pagesOf } from '../kv/pages.js';
import { rangeRequest } from '../kv/requests.js';
import type { Space } from '../kv/space.js';
import { Backoff, isTransient } from '../retry.js';
import { explainTimeout, signalOf } from '../time-limit.js';
import type { Change, Put } from './change.js';
import { pollMs } from './until-changed.js';
import type { Watch, WatchOptions } from './watch.js';

const pollMsMax = 30_000;

/**
 * `follow` yields this marker when it starts or starts over. Discard everything that you have received so far, because
 * the next puts are the complete contents of the range.
 */
export interface Reset {
  readonly type: 'reset';
}

/**
 * `follow` yields this marker once it has delivered every pair that existed at `revision`. What it yields next are
 * changes.
 */
export interface Current {
  readonly type: 'current';
  readonly revision: number;
}

/** One of the values that `follow` yields. */
export type Step<Value = Uint8Array> = Reset | Current | Change<Value>;

export interface FollowTarget<Value> {
  readonly caller: Caller;
  readonly space: Space<never, Value>;
  readonly keys: Keys | KeyPattern;
  watch(options: WatchOptions): Watch<Value>;
  /** Returns the most recent history reset. */
  lastReset(): unknown;
}

export async function* follow<Value>(
  target: FollowTarget<Value>,
  signal: AbortSignal,
  timeoutMs?: number,
): AsyncGenerator<Step<Value>, void, undefined> {
  // Only the first listing has a time limit.
  let listSignal = signalOf({ signal, timeoutMs }) ?? signal;
  const backoff = new Backoff();
  for (let listingMs = 0; ;) {
    try {
      yield { type: 'reset' };
      const startedMs = performance.now();
      const reset = target.lastReset();
      const revision = yield* listExisting(target, listSignal);
      listingMs = performance.now() - startedMs;
      // Start over if the cluster was restored between two pages.
      if (target.lastReset() !== reset) continue;
      listSignal = signal;
      yield { type: 'current', revision };
      if (target.lastReset() !== reset) continue;
      backoff.succeeded();
      yield* target.watch({ revision: revision + 1, signal, waitsForQuota: false });
      return;
    } catch (cause) {
      if (cause instanceof EtcdError && cause.is('quotaExceeded')) {
        // A quota rejected the watch, so poll instead. A large range is listed less often.
        await sleep(Math.min(pollMs + 10 * listingMs, pollMsMax), undefined, { signal }).catch(() =>
          signal.throwIfAborted(),
        );
        continue;
      }
      // Deletions may have been missed after a compaction or a restore, so list all keys again.
      const needsRelist = cause instanceof EtcdError && cause.is('compacted', 'futureRevision', 'historyReset');
      if (listSignal.aborted || !(needsRelist || isTransient(cause))) throw cause;
      await backoff.pause(listSignal).catch((reason: unknown) => {
        explainTimeout(reason, cause);
        throw reason;
      });
    }
  }
}

async function* listExisting<Value>(
  { caller, space, keys }: FollowTarget<Value>,
  signal: AbortSignal,
): AsyncGenerator<Put<Value>, number, undefined> {
  let revision = 0;
  for await (const page of pagesOf(caller, rangeRequest(space.filteredSpan(keys), {}), { signal })) {
    revision = page.revision;
    for (const stored of page.kvs) {
      const pair = space.pair(stored);
      const { key, keyBytes, modRevision } = pair;
      yield { type: 'put', key, keyBytes, revision: modRevision, isLast: false, pair, previous: undefined };
    }
  }
  return revision;
}
