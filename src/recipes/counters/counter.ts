/** Counters: an integer in one key, as decimal text. */
import type { CallOptions, Namespace, Pair, ReadOptions, UpdateOptions } from '../../client/index.js';
import { withErrorContext } from '../error-context.js';
import { checkedName } from '../names.js';
import { batched, type Write } from './batch.js';
import { checkCounterAddOptions, checkCounterOptions } from './mistyped-options.js';

/** A counter, as returned by `counter`. */
export interface Counter {
  /**
   * Adds an integer, which may be negative, and returns the new value. Default: 1. The key keeps its lease, unless you
   * pass `ttlSeconds`, `lease` or `ignoreLease: false`. Concurrent calls of one client that have the same options share
   * one write, and each gets its own result.
   *
   * With `ttlSeconds`, the key can outlive that time by 1%, rounded up to a second, so that many writes share a lease.
   *
   * After `outcomeUnknown` or an abort, the amount is added once or not at all, possibly later. Calling again may
   * therefore count it twice. Any other error means that it was not added.
   */
  add(amount?: number, options?: Omit<UpdateOptions, 'previous'> & CallOptions): Promise<number>;
  /** Returns the value, which is 0 if the key does not exist. */
  get(options?: ReadOptions & CallOptions): Promise<number>;
}

/**
 * Returns the counter in the key `name`. To reset it, delete that key.
 *
 *     const visits = await counter(etcd, 'visits/home').add();
 */
export function counter(etcd: Namespace, name: string): Counter;
export function counter(etcd: Namespace, name: string, unexpected: object = {}): Counter {
  checkCounterOptions(unexpected);
  const key = checkedName(name, 'the name of a counter');
  const description = `counter '${key}'`;
  const valueIn = (pair: Pair | undefined) => {
    const text = pair?.text() ?? '0';
    if (/^-?\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
    throw new TypeError(`${description}: its key holds ${JSON.stringify(text.slice(0, 40))}, not a safe integer`);
  };
  return {
    async add(amount = 1, options = {}) {
      checkCounterAddOptions(options);
      if (!Number.isSafeInteger(amount)) throw new TypeError(`${description}: cannot add ${amount}, only an integer`);
      const { ttlSeconds, lease, ignoreLease } = options;
      const leaseOptions = { ttlSeconds, lease, ignoreLease };
      const writeOf = async (value: number, old: Pair | undefined, callOptions: CallOptions): Promise<Write> => ({
        value: String(value),
        ...(ttlSeconds === undefined ? leaseOptions : await expiryOf(etcd, old, ttlSeconds, callOptions)),
      });
      const fold = (old: Pair | undefined, amounts: readonly number[], callOptions: CallOptions) => {
        let value = valueIn(old);
        const results = amounts.map((each) => {
          if (!Number.isSafeInteger(value + each))
            return new RangeError(`${description}: ${value} + ${each} is not a safe integer`);
          value += each;
          return value;
        });
        const isChanged = results.some((result) => typeof result === 'number');
        return { results, write: isChanged ? writeOf(value, old, callOptions) : undefined };
      };
      // Building the put rejects invalid options now, so that they cannot fail the other calls of a batch.
      const put = etcd.planUpdate(key, undefined, '', leaseOptions);
      const settings = ['counter', ttlSeconds, String(put.lease), ignoreLease];
      return withErrorContext(description, batched({ etcd, key, settings, fold }, amount, options));
    },
    get: async (options) => valueIn(await withErrorContext(description, etcd.get(key, options))),
  };
}

/**
 * Returns the lease options that keep a key for at least `ttlSeconds`. A replaced lease stays until it expires, so one
 * for each write would fill the cluster. Instead, a lease is granted 1% longer, and kept while enough of it is left.
 */
async function expiryOf(etcd: Namespace, old: Pair | undefined, ttlSeconds: number, options: CallOptions) {
  const grantedSeconds = Math.ceil(ttlSeconds) + Math.ceil(ttlSeconds / 100);
  const status = old?.lease ? await etcd.leases.status(old.lease, options) : undefined;
  const isEnoughLeft = status?.ttlSeconds === grantedSeconds && (status.remainingSeconds ?? 0) >= ttlSeconds;
  return isEnoughLeft ? { ignoreLease: true } : { ttlSeconds: grantedSeconds };
}
