/** Counters: an integer in one key, as decimal text. */
import type { CallOptions, Namespace, Operation, Pair, ReadOptions, UpdateOptions } from '../../client/index.js';
import { withErrorContext } from '../error-context.js';
import { checkedName } from '../names.js';
import { batched, type Write } from './batch.js';
import { checkCounterAddingOptions, checkCounterAddOptions, checkCounterOptions } from './mistyped-options.js';

type LeaseOptions = Omit<UpdateOptions, 'previous'>;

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
  /**
   * Returns an operation that adds an integer if, and only if, its branch of a transaction runs. It can also be passed
   * to the `done` of a queue's item. Its result is the new value. Several additions to one counter become one write.
   *
   *     await etcd.txn().if(seat.version.equals(0)).then(seat.put('ada'), sold.adding(1)).commit();
   */
  adding(amount?: number, options?: Omit<UpdateOptions, 'previous'>): Operation<number>;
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
  const sum = (value: number, amount: number) =>
    Number.isSafeInteger(value + amount)
      ? value + amount
      : new RangeError(`${description}: ${value} + ${amount} is not a safe integer`);
  /** Throws now, so that an invalid call cannot fail the others that share its write. */
  const checked = (amount: number, { ttlSeconds, lease, ignoreLease }: LeaseOptions) => {
    if (!Number.isSafeInteger(amount)) throw new TypeError(`${description}: cannot add ${amount}, only an integer`);
    const leaseOptions = { ttlSeconds, lease, ignoreLease };
    return { amount, leaseOptions, leaseId: etcd.planUpdate(key, undefined, '', leaseOptions).lease };
  };
  const putOf = async (value: number, old: Pair | undefined, leaseOptions: LeaseOptions, options: CallOptions) => {
    const { ttlSeconds } = leaseOptions;
    const expiry = ttlSeconds === undefined ? leaseOptions : await expiryOf(etcd, old, ttlSeconds, options);
    return { value: String(value), ...expiry } satisfies Write;
  };
  return {
    async add(amount = 1, options = {}) {
      checkCounterAddOptions(options);
      const { leaseOptions, leaseId } = checked(amount, options);
      const fold = (old: Pair | undefined, amounts: readonly number[], callOptions: CallOptions) => {
        let value = valueIn(old);
        const results = amounts.map((each) => {
          const result = sum(value, each);
          if (typeof result === 'number') value = result;
          return result;
        });
        const isChanged = results.some((result) => typeof result === 'number');
        return { results, write: isChanged ? putOf(value, old, leaseOptions, callOptions) : undefined };
      };
      const settings = ['counter', leaseOptions.ttlSeconds, String(leaseId), leaseOptions.ignoreLease];
      return withErrorContext(description, batched({ etcd, key, settings, fold }, amount, options));
    },
    adding(amount = 1, options = {}) {
      checkCounterAddingOptions(options);
      const [ref, input] = [etcd.at(key), checked(amount, options)];
      return etcd.derived(
        {
          group: `counter ${ref.id}`,
          input,
          needsPath: true,
          async plan(inputs, attempt) {
            // Many calls share a counter. Only its read and the write take turns, so their other reads still overlap.
            await attempt.contender.takeTurn(ref.id);
            const old = await attempt.read(ref);
            let value = valueIn(old);
            const results = inputs.map((each) => {
              const result = sum(value, each.amount);
              if (typeof result !== 'number') throw result;
              value = result;
              return result;
            });
            const leaseOptions = inputs.map((each) => each.leaseOptions).findLast(choosesLease) ?? {};
            const { value: text, ...expiry } = await putOf(value, old, leaseOptions, attempt.deadline.remaining());
            const put = ref.putting(etcd.planUpdate(key, old, text, expiry));
            return results.map((result, at) => ({ operations: at === 0 ? [put] : [], result: () => result }));
          },
        },
        ref.put('', input.leaseOptions),
      );
    },
    get: async (options) => valueIn(await withErrorContext(description, etcd.get(key, options))),
  };
}

const choosesLease = ({ ttlSeconds, lease, ignoreLease }: LeaseOptions) =>
  ttlSeconds !== undefined || lease !== undefined || ignoreLease === false;

/**
 * Returns the lease options that keep a key for at least `ttlSeconds`. Granting and revoking a lease for each addition
 * would triple the writes. Instead, a lease is granted 1% longer, and kept while enough of it is left.
 */
async function expiryOf(etcd: Namespace, old: Pair | undefined, ttlSeconds: number, options: CallOptions) {
  const grantedSeconds = Math.ceil(ttlSeconds) + Math.ceil(ttlSeconds / 100);
  const status = old?.lease ? await etcd.leases.status(old.lease, options) : undefined;
  const isEnoughLeft = status?.ttlSeconds === grantedSeconds && (status.remainingSeconds ?? 0) >= ttlSeconds;
  return isEnoughLeft ? { ignoreLease: true } : { ttlSeconds: grantedSeconds };
}
