// Proves: a burst is taken whole, a lasting overload is cut down to what can be answered in time, and leases get through.

import { equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type RequestField, requestField } from '../../apply/request-field.js';
import { admitProposal } from './admission.js';
import { type InFlight, WritesInFlight } from './writes-in-flight.js';

const { put, leaseGrant, leaseRevoke } = requestField;
const mib = 2 ** 20;

/** A member that answers `perTick` writes of 1 MiB every 100 ms. */
class Queue {
  readonly writes = new WritesInFlight({ bytesMax: 128 << 20, requestTimeoutMs: 7000, tickMs: 100 });
  readonly waiting: InFlight[] = [];
  #nowMs = 0;

  admit(field: RequestField, applyGap: number): InFlight | undefined {
    const found = admitProposal(this.writes, field, applyGap);
    return typeof found === 'string' ? undefined : found;
  }

  /** Returns how many writes were refused. */
  run(ticks: number, offered: number, perTick: number): number {
    let rejected = 0;
    for (let tick = 0; tick < ticks; tick++) {
      for (let i = 0; i < offered; i++) {
        const inFlight = this.admit(put, 0);
        inFlight?.add(mib);
        if (inFlight === undefined) rejected++;
        else this.waiting.push(inFlight);
      }
      for (const inFlight of this.waiting.splice(0, perTick)) inFlight.remove(mib, true);
      this.#nowMs += 100;
      this.writes.tick(this.#nowMs);
    }
    return rejected;
  }
}

test('a burst after a quiet time is refused only beyond the limit of memory', () => {
  const queue = new Queue();
  queue.run(50, 0, 1);
  equal(queue.run(1, 300, 0), 300 - 128);
});

test('under ten times its load, a member keeps as much as it answers in half a timeout, and recovers', () => {
  const queue = new Queue();
  queue.run(300, 10, 1);
  ok(queue.waiting.length >= 30 && queue.waiting.length <= 36, `${queue.waiting.length} wait`);
  queue.run(50, 0, 1);
  equal(queue.run(1, 100, 1), 0);
});

test('neither writes nor a lag in applying keep leases out, but a flood of leases is bounded too', () => {
  const queue = new Queue();
  equal(queue.admit(put, 5001), undefined);
  queue.run(1, 300, 0);
  notEqual(queue.admit(leaseRevoke, 1_000_000), undefined);
  queue.admit(leaseGrant, 0)?.add(256 * mib);
  equal(queue.admit(leaseGrant, 0), undefined);
});

test('each commit of a lagging store lets the held writes through once', () => {
  const { writes } = new Queue();
  equal(writes.holdsBack(10), false);
  writes.isStoreBehind = true;
  equal([10, 10, 20, 20, 30].map((durable) => writes.holdsBack(durable)).join(), 'true,true,false,true,false');
});

test('a long turn that reads a burst is no overload, but long turns for half a timeout are', () => {
  const { writes } = new Queue();
  writes.ordinary.add(10 * mib);
  writes.tick(1000);
  writes.ordinary.add(40 * mib);
  for (const nowMs of [2500, 2600]) writes.tick(nowMs);
  equal(writes.limitBytes, 128 * mib);
  writes.tick(4500);
  equal(writes.limitBytes, 8 * mib);
});

test('a long heartbeat interval does not delay the limit', () => {
  const writes = new WritesInFlight({ bytesMax: 128 * mib, requestTimeoutMs: 10_000, tickMs: 500 });
  writes.ordinary.add(50 * mib);
  for (const nowMs of [500, 1000, 1500, 2000]) writes.tick(nowMs);
  equal(writes.limitBytes, 8 * mib);
});
