/**
 * The priority queues of Go's package `recipe`. The items of a priority are numbered. A key of their own changes with each
 * of them, so that two who add at the same time do not choose the same number. Go leaves its value empty. We keep the last
 * number there, so that we need not list all items to find it.
 */
import { randomUUID } from 'node:crypto';
import { type LockOptions, type Namespace, type Pair, retry } from '../client/index.js';
import { explained } from './explained.js';
import { takeFirst } from './go-queue.js';

export interface GoPriorityQueue {
  /** Items with a smaller priority, from 0 to 65,535, come first. */
  add(value: string | Uint8Array, priority: number, options?: { readonly signal?: AbortSignal }): Promise<void>;
  /** Removes the first item, and waits if there is none. */
  take(options?: LockOptions): Promise<Pair>;
}

const priorityMax = 65_535;

/**
 * Names a priority queue that Go programs use with `recipe.NewPriorityQueue`.
 *
 *     await goPriorityQueue(etcd, 'jobs').add('42.png', 5);
 */
export function goPriorityQueue(etcd: Namespace, name: string): GoPriorityQueue {
  const what = `priority queue '${name}'`;
  return {
    async add(value, priority, { signal } = {}) {
      if (!Number.isInteger(priority) || priority < 0 || priority > priorityMax)
        throw new RangeError(`${what}: the priority ${priority} is not from 0 to ${priorityMax}`);
      const items = `${name}/${String(priority).padStart(5, '0')}`;
      await explained(what, addLast(etcd, items, value, signal));
    },
    take: (options = {}) => explained(what, takeFirst(etcd, name, options)),
  };
}

async function addLast(
  etcd: Namespace,
  items: string,
  value: string | Uint8Array,
  signal: AbortSignal | undefined,
): Promise<void> {
  const counter = etcd.at(`__${items}`);
  const id = randomUUID();
  let seen = await retry(() => etcd.get(`__${items}`, { signal }), signal);
  for (;;) {
    const number = 1 + (numberIn(seen) ?? (await lastNumber(etcd, items, signal)));
    const txn = etcd
      .txn()
      .if(counter.modRevision.equals(seen?.modRevision ?? 0))
      .then(counter.put(`${number} ${id}`), etcd.at(`${items}/${String(number).padStart(16, '0')}`).put(value))
      .else(counter.get());
    const done = await retry(() => txn.commit({ signal }), signal);
    if (done.succeeded) return;
    [seen] = done.results;
    // The answer to an attempt was lost that has succeeded.
    if (seen?.text().endsWith(id)) return;
  }
}

/** Undefined if a Go program was the last to add. */
function numberIn(counter: Pair | undefined): number | undefined {
  return counter?.text() ? Number.parseInt(counter.text(), 10) : undefined;
}

async function lastNumber(etcd: Namespace, items: string, signal: AbortSignal | undefined): Promise<number> {
  const options = { sortBy: 'key', order: 'descending', limit: 1, keysOnly: true, signal } as const;
  const { pairs } = await retry(() => etcd.list({ prefix: `${items}/` }, options), signal);
  return pairs[0] === undefined ? -1 : Number(pairs[0].key.slice(items.length + 1));
}
