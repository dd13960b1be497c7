/** Barriers: while one client holds a barrier, the others wait. */
import { checkLimits, checkNoOptions } from '../base/call-options.js';
import {
  type CallOptions,
  EtcdError,
  type Lease,
  type Limits,
  type Namespace,
  retry,
  signalOf,
  untilDeleted,
} from '../client/index.js';
import { markTimeoutAmbiguous, withErrorContext } from './error-context.js';
import { checkHoldOptions } from './mistyped-options.js';
import { checkedName } from './names.js';
import { RestoreListener } from './restore-listener.js';

/** A barrier, as returned by `barrier`. While one client holds it, the others wait. */
export interface Barrier {
  /**
   * Holds the barrier, so that other clients wait. If any client already holds it, the call succeeds and changes
   * nothing. If you pass a lease, the barrier is released automatically when that lease ends, for example because this
   * process died.
   *
   * The call waits for the cluster. If its write then gets no response, it rejects with `outcomeUnknown`, and the
   * barrier may be held now or later. If you passed a lease, revoke it to be sure that the barrier is not held.
   */
  hold(options?: { readonly lease?: Lease } & CallOptions): Promise<void>;
  /** Releases the barrier, so that all waiters proceed. */
  release(options?: CallOptions): Promise<void>;
  /** Resolves when the barrier is released, or immediately if it is not held. */
  wait(limits?: Limits): Promise<void>;
}

/**
 * Returns the barrier with this name. Clients that call `wait` are blocked from the time that a client calls `hold`
 * until the barrier is released:
 *
 *     await barrier(etcd, 'migration').wait();
 *
 * It is compatible with Go clients that use `recipe.NewBarrier` with the same name.
 */
export function barrier(etcd: Namespace, name: string): Barrier;
export function barrier(etcd: Namespace, name: string, unexpected: object = {}): Barrier {
  checkNoOptions(unexpected);
  checkedName(name, 'the name of a barrier');
  const description = `barrier '${name}'`;
  const wait = async (signal: AbortSignal | undefined) => {
    for (;;) {
      using restore = new RestoreListener(etcd);
      const { pairs, revision } = await retry(() => etcd.list(name, { signal }), signal);
      const [pair] = pairs;
      if (pair === undefined) return;
      await untilDeleted(etcd, { key: name, createRevision: pair.createRevision, revision }, signal);
      // A restore may have replaced the key with an older one, in which case the barrier is still held.
      if (!restore.signal.aborted) return;
    }
  };
  return {
    async hold(holdOptions = {}) {
      checkHoldOptions(holdOptions);
      const { lease, ...options } = holdOptions;
      const ref = etcd.at(name);
      const txn = etcd.txn().if(ref.version.equals(0)).then(ref.put('', { lease }));
      const signal = signalOf(options);
      const callOptions = { ...options, signal, timeoutMs: undefined };
      // Retry the write only if it was certainly not applied. A delayed duplicate would hold a released barrier again,
      // since no condition can tell it from one never held. To find a healthy member, read first, in a transaction so
      // that the read is routed like the write.
      const probe = () => etcd.txn().then(ref.get()).commit(callOptions);
      const commit = () =>
        txn.commit(callOptions).catch((cause: unknown) => {
          // After `noSpace`, the write cannot arrive late, so keep waiting for space.
          if (cause instanceof EtcdError && cause.is('outcomeUnknown') && !cause.is('noSpace')) return cause;
          throw cause;
        });
      const hold = async () => {
        await retry(probe, signal);
        const result = await markTimeoutAmbiguous(retry(commit, signal));
        if (result instanceof EtcdError) throw result;
      };
      await withErrorContext(description, hold());
    },
    async release(options) {
      await withErrorContext(description, etcd.delete(name, options));
    },
    async wait(limits = {}) {
      checkLimits(limits);
      await withErrorContext(description, wait(signalOf(limits)));
    },
  };
}
