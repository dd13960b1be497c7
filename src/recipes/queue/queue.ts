/** Queues of work that is not lost when a worker dies. */
import { anyOf } from '../../base/any-of.js';
import {
  AbortableIterator,
  type CallOptions,
  type Limits,
  type LockOptions,
  type Namespace,
  retry,
  signalOf,
} from '../../client/index.js';
import { explained } from '../explained.js';
import { dueAfter, restMs } from './delay.js';
import type { Item } from './item.js';
import { Lookout } from './lookout.js';
import { fitting, priorityMax, priorityMin, Shelves } from './shelves.js';
import { Start, type StartCondition } from './start.js';
import { Worker, type Workplace } from './worker.js';

export interface AddOptions extends Limits {
  /** Items with a smaller number come first, those with the same in the order in which they were added. Default: 0. */
  readonly priority?: number;
  /** Nobody gets the item before this time has passed. The clocks of this machine and of the workers judge. */
  readonly delayMs?: number;
}

export interface QueueOptions {
  /** Workers wait until this holds. Then the queue has started for good. Default: it has. */
  readonly startsWhen?: StartCondition | undefined;
}

export class Queue {
  readonly #place: Workplace;

  constructor(keys: Namespace, name: string, { startsWhen }: QueueOptions) {
    const shelves = new Shelves(keys, name);
    const lookout = new Lookout(keys, shelves);
    this.#place = { keys, name, shelves, lookout, start: new Start(keys, name, startsWhen) };
  }

  /** Adds an item. If the connection breaks meanwhile, it may be added twice, but it is not lost. */
  add(value: string | Uint8Array, options: AddOptions = {}): Promise<void> {
    return this.addAll([value], options);
  }

  /**
   * Adds many items, in the order in which they are given. They do not all fit into one transaction, so if this fails or is
   * aborted, the first of them may be in the queue. Errors of the cluster say how many.
   */
  async addAll(values: Iterable<string | Uint8Array>, options: AddOptions = {}): Promise<void> {
    const { priority = 0, delayMs } = options;
    const signal = signalOf(options);
    const { keys, name, shelves } = this.#place;
    if (!Number.isInteger(priority) || priority < priorityMin || priority > priorityMax)
      throw new RangeError(`queue '${name}': the priority ${priority} is not from ${priorityMin} to ${priorityMax}`);
    const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
    const all = [...values];
    const addSome = async (rest: typeof all) => {
      // Whatever was added before has made an earlier revision, so the order needs no clock and no counter.
      const { revision } = await retry(() => keys.list(`${name}/`, { keysOnly: true, signal }), signal);
      const count = fitting(rest);
      const items = rest.slice(0, count).map((value, i) => [shelves.itemAt(priority, revision, i), value] as const);
      await shelves.add(new Map(items), dueMs, signal);
      return count;
    };
    for (let added = 0; added < all.length; ) {
      const progress = added === 0 ? '' : `, after the first ${added} of ${all.length} items were added`;
      added += await explained(`queue '${name}'${progress}`, addSome(all.slice(added)));
    }
  }

  /**
   * Takes the first item, and waits if there is none. Nobody else gets it while this process lives:
   *
   *     await using item = await jobs.take();
   *     await work(item.text(), { signal: item.signal });
   *     await item.done();
   *
   * Unless `done` was called, it goes back to its place when it is disposed or released, or when this process dies. So
   * each item is worked on at least once. If it must not be twice at the same time, use `item.signal`, `item.held` and
   * `item.fencingToken`.
   */
  take(options: LockOptions = {}): Promise<Item> {
    const taken = async () => {
      const worker = await Worker.begin(this.#place, { ...options, signal: signalOf(options) });
      return worker.take().finally(() => worker.leave());
    };
    return this.#explained(taken());
  }

  /**
   * Takes one item after the other, for as long as you read. This needs fewer calls than `take`, because all items share a
   * lease.
   *
   *     for await (const item of jobs.items({ signal })) {
   *       await work(item.text());
   *       await item.done();
   *     }
   *
   * An item that is not done when you leave the loop, also because of an error, goes back to its place at once. If you ask
   * for the next one instead, nobody gets the item for a second, and longer after each further attempt, up to a minute. Call
   * `release` to choose another time. After `timeoutMs`, the loop ends with an error, like one whose `signal` is aborted.
   */
  items(options: LockOptions = {}): AsyncGenerator<Item, void, undefined> {
    const left = new AbortController();
    return new AbortableIterator(left, this.#items({ ...options, signal: anyOf(left.signal, signalOf(options)) }));
  }

  async *#items(options: LockOptions): AsyncGenerator<Item, void, undefined> {
    const { signal } = options;
    const begin = () => Worker.begin(this.#place, options);
    for (let worker = await this.#explained(begin()); ; worker = await this.#explained(retry(begin, signal))) {
      try {
        yield* this.#itemsOf(worker);
      } catch (cause) {
        // A worker that was cut off for long can go on with another lease.
        if (options.lease !== undefined || !worker.hasLostLease(cause)) throw cause;
      } finally {
        await worker.leave();
      }
    }
  }

  async *#itemsOf(worker: Worker): AsyncGenerator<Item, void, undefined> {
    for (;;) {
      const item = await this.#explained(worker.take());
      let delayMs: number | undefined;
      try {
        yield item;
        delayMs = restMs(item.attempt);
      } finally {
        // Whoever has called `done` or `release` was told if it has failed.
        await item.release({ delayMs }).catch(() => {});
      }
    }
  }

  /** Lets the workers begin that wait for `startsWhen`. */
  start(limits: Limits = {}): Promise<void> {
    return this.#explained(this.#place.start.tell(signalOf(limits)));
  }

  /** Returns the number of items that nobody works on, without those that are delayed. */
  size(options: CallOptions = {}): Promise<number> {
    const { keys, shelves } = this.#place;
    return this.#explained(keys.count({ prefix: shelves.ready() }, options));
  }

  #explained<Result>(call: Promise<Result>): Promise<Result> {
    return explained(`queue '${this.#place.name}'`, call);
  }
}

/**
 * Names a queue. It hands out the items in the order in which they were added, or by their priority.
 *
 *     await queue(etcd, 'thumbnails').add('42.png');
 */
export function queue(etcd: Namespace, name: string, options: QueueOptions = {}): Queue {
  return new Queue(etcd, name, options);
}
