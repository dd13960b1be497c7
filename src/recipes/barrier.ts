/** Barriers: everybody waits while somebody holds one up. */
import {
  type CallOptions,
  type Lease,
  type Limits,
  type Namespace,
  retry,
  signalOf,
  untilDeleted,
} from '../client/index.js';
import { withErrorContext } from './error-context.js';
import { checkedName } from './names.js';
import { RestoreListener } from './restore-listener.js';

export interface Barrier {
  /**
   * Puts the barrier up, so that others wait. It is no error if it is up already. With a lease, it falls by itself when
   * this process dies.
   */
  hold(options?: { readonly lease?: Lease } & CallOptions): Promise<void>;
  /** Lets everybody through who waits. */
  release(options?: CallOptions): Promise<void>;
  /** Resolves when the barrier is down: at once if nobody holds it up. */
  wait(limits?: Limits): Promise<void>;
}

/**
 * Names a barrier. Everybody waits while it is up:
 *
 *     await barrier(etcd, 'migration').wait();
 *
 * Go programs that use `recipe.NewBarrier` with the same name wait for the same barrier.
 */
export function barrier(etcd: Namespace, name: string): Barrier {
  checkedName(name, 'the name of a barrier');
  const what = `barrier '${name}'`;
  const wait = async (signal: AbortSignal | undefined) => {
    for (;;) {
      using restore = new RestoreListener(etcd);
      const { pairs, revision } = await retry(() => etcd.list(name, { signal }), signal);
      const [pair] = pairs;
      if (pair === undefined) return;
      await untilDeleted(etcd, { key: name, createRevision: pair.createRevision, revision }, signal);
      // A restore may have replaced the key by an older one. Then the barrier is still up.
      if (!restore.signal.aborted) return;
    }
  };
  return {
    async hold({ lease, ...options } = {}) {
      const ref = etcd.at(name);
      const txn = etcd.txn().if(ref.version.equals(0)).then(ref.put('', { lease }));
      const signal = signalOf(options);
      const commit = () => txn.commit({ ...options, signal, timeoutMs: undefined });
      await withErrorContext(what, retry(commit, signal));
    },
    async release(options) {
      await withErrorContext(what, etcd.delete(name, options));
    },
    wait: (limits = {}) => withErrorContext(what, wait(signalOf(limits))),
  };
}
