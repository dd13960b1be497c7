/** Leader election. */

import { abortableGenerator } from '../abortable-iterator.js';
import type { CallOptions } from '../caller.js';
import type { Pair } from '../kv/pair.js';
import { checkObserveOptions } from '../mistyped-options.js';
import type { Namespace } from '../namespace.js';
import { retry } from '../retry.js';
import { type Limits, signalOf } from '../time-limit.js';
import { untilChanged } from '../watch/until-changed.js';
import { LockHandle } from './lock-handle.js';
import { findEntry, isEntry, queueKeysOf } from './queue-keys.js';
import { type LockOptions, type WaitOptions, WaitQueue } from './wait-queue.js';

type ObserveOptions = Limits & { readonly vacancies?: boolean };

/** A handle for the leadership of an election. */
export class Leadership extends LockHandle {
  readonly #keys: Namespace;

  constructor(keys: Namespace, acquired: ConstructorParameters<typeof LockHandle>[0]) {
    super(acquired);
    this.#keys = keys;
  }

  /** Changes the leader's value without a new election. Rejects if leadership has been lost. */
  async proclaim(value: string, options?: CallOptions): Promise<void> {
    this.signal.throwIfAborted();
    const { lease } = this.entry;
    const put = this.#keys.at(this.key).put(value, { lease });
    const { succeeded } = await this.#keys.txn().if(this.held).then(put).commit(options);
    if (!succeeded) this.lost('its key was deleted');
    this.signal.throwIfAborted();
  }

  /** Gives up leadership, so that the next candidate is elected. */
  resign(options?: CallOptions): Promise<void> {
    return this.release(options);
  }
}

/**
 * A named election. It is compatible with Go clients that use `concurrency.NewElection` with the same name.
 *
 *     const election = etcd.election('scheduler');
 *     await using leadership = await election.campaign(hostname());
 */
export class Election {
  readonly #keys: Namespace;
  readonly #name: string;
  readonly #options: Pick<WaitOptions, 'filter' | 'failFast'>;

  constructor(keys: Namespace, name: string, options: Pick<WaitOptions, 'filter' | 'failFast'> = {}) {
    this.#options = options;
    this.#keys = keys;
    this.#name = name;
  }

  /**
   * Resolves when this candidate is elected. `value` identifies the leader to observers, for example by its address.
   */
  async campaign(value: string, options: LockOptions = {}): Promise<Leadership> {
    return new Leadership(this.#keys, await new WaitQueue(this.#keys, this.#name, this.#options).wait(value, options));
  }

  /** Returns the leader's key and value, or undefined if there is no leader. */
  async leader(options: AbortSignal | CallOptions = {}): Promise<Pair | undefined> {
    return (await this.#readLeader(options instanceof AbortSignal ? { signal: options } : options)).leader;
  }

  async #readLeader(options: CallOptions) {
    const oldest = { ...options, sortBy: 'createRevision', limit: 1 } as const;
    const queue = { ...queueKeysOf(this.#name), ...this.#options };
    const { pairs, revision } = await this.#keys.list({ prefix: queue.prefix }, oldest);
    const [first] = pairs;
    const leader =
      first === undefined || isEntry(first, queue) ? first : await findEntry(this.#keys, queue, 'oldest', options);
    return { leader, revision };
  }

  /**
   * Yields the current leader's key and value, and yields again whenever the leader or its value changes. If your loop
   * is slow, it may miss some leaders, but it always receives the latest one. With `vacancies: true`, the iterator also
   * yields undefined when there is no leader. `timeoutMs` applies only to the initial lookup of the leader.
   *
   *     for await (const leader of election.observe({ vacancies: true })) console.log(leader?.text() ?? 'nobody');
   */
  observe(options?: Limits & { readonly vacancies?: false }): AsyncIterableIterator<Pair, undefined>;
  observe(options: Limits & { readonly vacancies?: boolean }): AsyncIterableIterator<Pair | undefined, undefined>;
  observe(options: ObserveOptions = {}): AsyncIterableIterator<Pair | undefined, undefined> {
    checkObserveOptions(options);
    return abortableGenerator((signal) => this.#observe(signal, options), options.signal);
  }

  async *#observe(signal: AbortSignal, options: ObserveOptions): AsyncGenerator<Pair | undefined, void, undefined> {
    let seen: string | undefined;
    for (let limit = signalOf({ signal, timeoutMs: options.timeoutMs }); ; limit = signal) {
      const { leader, revision } = await retry(() => this.#readLeader({ signal: limit }), limit);
      // After a restore, the same revision may hold a different write.
      const current = leader === undefined ? '' : `${leader.modRevision} ${leader.key} ${leader.text()}`;
      if (current !== seen && (leader !== undefined || options.vacancies === true)) {
        seen = current;
        yield leader;
      }
      await this.#untilLeaderChanges(leader, revision, signal);
    }
  }

  /** Waits until the leader's key changes. If there is no leader, waits for any change in the election's keys. */
  async #untilLeaderChanges(leader: Pair | undefined, revision: number, signal: AbortSignal): Promise<void> {
    const keys = leader?.keyBytes ?? { prefix: `${this.#name}/` };
    await untilChanged(this.#keys, keys, { revision: revision + 1, signal });
  }
}
