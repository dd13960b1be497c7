// Proves: a lease is attributed to its latest renewer, and never to the client of an earlier lease in the same slot.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaseId } from '../base/ids.js';
import { Renewers } from './renewers.js';
import type { LeaseStore } from './store.js';

test('the latest renewer is found, until its slot goes to another lease', () => {
  const [first, second, far] = [-1n, 2n, 3n] as [LeaseId, LeaseId, LeaseId];
  const slots = new Map([
    [first, 0],
    [far, 5000],
  ]);
  let nowMs = 0;
  const renewers = new Renewers(
    {
      slotOf: (id) => (slots.get(id) ?? -1) as ReturnType<LeaseStore['slotOf']>,
      ttlSecondsOf: () => 5,
      idOf: (slot) => [...slots].find(([, at]) => at === slot)?.[0] ?? (0n as LeaseId),
    },
    () => nowMs,
  );
  renewers.record(first, 'user:ada', '10.0.0.1:1');
  renewers.record(first, 'user:bob', '10.0.0.1:1');
  renewers.record(far, 'user:eve', '10.0.0.2:2');
  nowMs = 7;
  deepEqual(renewers.find(first), { client: 'user:bob', address: '10.0.0.1:1', agoMs: 7 });
  equal(renewers.find(far)?.client, 'user:eve');
  deepEqual([...renewers.leasesByAddress()].join(' '), '10.0.0.1:1,1 10.0.0.2:2,1');
  slots.delete(first);
  slots.set(second, 0);
  deepEqual([renewers.find(first), renewers.find(second)], [undefined, undefined]);
  deepEqual([...renewers.leasesByAddress()], [['10.0.0.2:2', 1]]);
  nowMs = 5000;
  equal(renewers.leasesByAddress().size, 0);
});
