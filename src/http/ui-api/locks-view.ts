/**
 * `/quorate/locks`: the names of all locks, elections, queues and services that are in use. etcd has no list of them, but their
 * keys have a lease, and a recognizable layout:
 *
 *     NAME/694d9e63a1b2c3d4      holds a lock or leads, or waits for that; `diagnosis/locks.ts` has the other kinds of lock
 *     NAME/HOST:PORT             is an instance of a service, if its value has that address
 *     NAME/worker/ITEM           works on the item `NAME/taken/ITEM` of a queue
 */
import { type Bytes, equalBytes, noBytes, text, utf8 } from '../../base/bytes.js';
import { noLease } from '../../base/ids.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import { type Budget, cost, type Work } from '../../base/tasks/work.js';
import { parseInstance } from '../../diagnosis/holders.js';
import { lockKeyOf } from '../../diagnosis/locks.js';
import { KeyState } from '../../mvcc/key-index.js';
import { KeyValue } from '../../wire/messages/key-value.js';
import { pageKeyBytesMax } from './key-tree.js';
import { covers, type KeyView, type KeyViewDeps } from './key-view.js';
import type { Query } from './query.js';
import type { Locks } from './views.js';

/** A lease with more keys mostly holds expiring data, such as Kubernetes events, so only a sample of them is examined. */
const keysMax = 500;
const sampleSize = 16;
const workerKey = /^(.+)\/worker\/(.+)$/s;

export const locksView: KeyView = (deps, query, done) =>
  deps.taskQueue.compute(
    (budget) => locksOf(deps, query, budget),
    (json) => done({ json }),
  );

function* locksOf({ leases, store, readable }: KeyViewDeps, query: Query, budget: Budget): Work<Locks> {
  const [{ limit }, under] = [query, query.get('under') ?? noBytes];
  const [locks, queues, services] = [new Set<string>(), new Set<string>(), new Set<string>()];
  let [nameBytes, isPartial] = [0, false];
  const isFull = () => locks.size + queues.size + services.size >= limit || nameBytes >= pageKeyBytesMax;
  const add = (names: Set<string>, name: string) => {
    const start = utf8(`${name}/`);
    // Skip locks that the caller can only partly read, because their order would look wrong.
    if (isFull() || names.has(name) || !covers(readable, { start, end: endOfPrefix(start) })) return;
    names.add(name);
    nameBytes += start.length;
  };
  const exists = (key: string) => store.index.find(utf8(key), new KeyState());
  for (let slot = 0; slot < leases.slotsEnd && !isFull(); slot++) {
    const id = leases.idOf(slot);
    const { keys, isAll } = id === noLease ? { keys: [], isAll: true } : leases.sampleKeysOf(slot, keysMax, sampleSize);
    for (const bytes of keys) {
      if (!equalBytes(bytes.subarray(0, under.length), under)) continue;
      const key = text(bytes);
      const [, queue, item] = workerKey.exec(key) ?? [];
      const lock = lockKeyOf(bytes, id, () => valueAt(store, bytes, budget));
      if (queue !== undefined && exists(`${queue}/taken/${item}`)) add(queues, queue);
      else if (lock !== undefined) add(locks, text(lock.name));
      else if (mayBeInstance(key) && !services.has(key.slice(0, key.lastIndexOf('/')))) {
        const service = parseInstance(key, text(valueAt(store, bytes, budget)))?.service;
        if (service !== undefined) add(services, service);
      }
    }
    if (!isAll) isPartial = true;
    budget.left -= (1 + keys.length) * cost.change;
    if (budget.left <= 0) yield;
  }
  const isAll = !isFull() && !isPartial;
  return { locks: [...locks].sort(), queues: [...queues].sort(), services: [...services].sort(), isAll };
}

/** True if the key looks like `NAME/HOST:PORT`. This avoids reading the values of other keys. */
const mayBeInstance = (key: string): boolean => key.includes('/') && key.includes(':', key.indexOf('/'));

function valueAt(store: KeyViewDeps['store'], key: Bytes, budget: Budget): Bytes {
  budget.left -= cost.change;
  const [stored, pair] = [store.get(key), new KeyValue()];
  if (stored === undefined) return noBytes;
  pair.decode(stored, 0, stored.length);
  budget.left -= (stored.length >> 10) * cost.key;
  return pair.value;
}
