// Proves: a stopped leader rejects a renewal. It must not ask the leader that it knows, because that is itself.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaseId } from '../base/ids.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { Deadlines } from './deadlines.js';
import { Lessor } from './lessor.js';
import { LeaseStore } from './store.js';

test('a stopped leader renews nothing', () => {
  const store = new LeaseStore(new MemoryValues(), 2);
  const deadlines = new Deadlines(store, () => 0);
  deadlines.promote(0);
  const lessor: Lessor = new Lessor({
    store,
    deadlines,
    taskQueue: new TaskQueue(),
    catchUp: { whenApplied: (waiter) => waiter.confirmed() },
    revocations: new Set(),
    leader: {
      renew: (id, waiter) => lessor.renew(id, waiter),
      timeToLive: (id, withKeys, waiter) => lessor.timeToLive(id, withKeys, waiter),
    },
    leadership: { isConfirmed: false, whenConfirmed: (waiter) => waiter.failed('stopped') },
  });
  const events: string[] = [];
  lessor.renew(1n as LeaseId, {
    renewed: (ttl) => events.push(`renewed ${ttl}`),
    failed: (error) => events.push(error),
  });
  deepEqual(events, ['stopped']);
});
