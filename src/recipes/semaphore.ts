/**
 * Semaphores: locks that a fixed number of holders have at a time.
 *
 * All stand in one line of keys, and the first `size` of it are in. The next one waits until any of them leaves. Each of
 * the others waits only for a change of the key before its own: whoever comes in writes its key again, and so wakes the
 * next. A holder that leaves therefore wakes two others, however many wait.
 */
import { randomUUID } from 'node:crypto';
import {
  LockEndedError,
  LockHandle,
  type LockOptions,
  type Namespace,
  retry,
  untilChanged,
  WaitQueue,
  type WaitQueueEntry,
} from '../client/index.js';
import { explained } from './explained.js';

export interface Semaphore {
  /** Resolves when fewer than `size` others hold the semaphore, in the order in which they came. */
  acquire(options?: LockOptions): Promise<LockHandle>;
}

/**
 * Names a semaphore that up to `size` holders have at a time. All programs must give the same size.
 *
 *     await using permit = await semaphore(etcd, 'crawlers', 5).acquire();
 */
export function semaphore(etcd: Namespace, name: string, size: number): Semaphore {
  if (!Number.isInteger(size) || size < 1) throw new RangeError(`semaphore '${name}': ${size} is no number of holders`);
  return {
    async acquire(options = {}) {
      const line = new WaitQueue(etcd, name, { key: `${name}/${randomUUID()}` });
      const comeIn = (place: WaitQueueEntry, signal: AbortSignal) => untilIn(etcd, { name, size, place }, signal);
      return new LockHandle(await explained(`semaphore '${name}'`, line.wait('waits', options, comeIn)));
    },
  };
}

interface Waiting {
  readonly name: string;
  readonly size: number;
  readonly place: WaitQueueEntry;
}

async function untilIn(etcd: Namespace, { name, size, place }: Waiting, signal: AbortSignal): Promise<void> {
  const line = { prefix: `${name}/` };
  const order = { sortBy: 'createRevision', keysOnly: true } as const;
  const first = etcd.at(line).list({ ...order, limit: size + 1 });
  const older = { maxCreateRevision: place.revision - 1, limit: 1 } as const;
  const before = etcd.at(line).list({ ...order, order: 'descending', ...older });
  const look = etcd.txn().if(place.isKept).then(first, before);
  for (;;) {
    const { succeeded, results, revision } = await retry(() => look.commit({ signal }), signal);
    if (!succeeded) throw new LockEndedError('lost', `'${place.key}' was deleted`);
    const ahead = results[0].pairs.filter(({ createRevision }) => createRevision < place.revision).length;
    const isLast = results[0].count === ahead + 1;
    if (ahead < size) return isLast ? undefined : tellNext(etcd, place, signal);
    const next = { revision: revision + 1, signal };
    const [last] = results[1].pairs;
    if (ahead === size) await untilChanged(etcd, line, { ...next, only: 'delete' });
    else await untilChanged(etcd, last?.keyBytes ?? line, next);
  }
}

async function tellNext(etcd: Namespace, place: WaitQueueEntry, signal: AbortSignal): Promise<void> {
  const put = etcd.at(place.key).put('holds', { lease: place.lease });
  await retry(() => etcd.txn().if(place.isKept).then(put).commit({ signal }), signal);
}
