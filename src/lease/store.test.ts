// Proves: for any order of grants, revocations, attachments and restarts, the store agrees with a plain list of leases
// and their keys. A rejected grant returns the reason.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, compareBytes, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { LeaseId } from '../base/ids.js';
import { Budget, finish } from '../base/tasks/work.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { type LeaseSlot, LeaseStore, ttlSecondsMin } from './store.js';

const ids = [1n, 2n, 3n, -1n, -(2n ** 63n), 2n ** 63n - 1n, 7587883342434012425n, 0x1_0000_0000n, 5n] as LeaseId[];

function keysOf(store: LeaseStore, slot: LeaseSlot): Bytes[] {
  const keys: Bytes[] = [];
  finish(store.forEachKeyInOrder(slot, (key) => keys.push(key.slice()), new Budget()));
  return keys;
}

test('agrees with a plain list', () => {
  forSeeds(150, (random) => {
    const values = new MemoryValues();
    let store = new LeaseStore(values, 2);
    const granted = new Map<LeaseId, number>();
    const attached = new Map<string, LeaseId>();
    for (let step = 0; step < 200; step++) {
      const id = random.pick(ids);
      const key = `${random.oneIn(3) ? 'a-rather-long-key-that-fills-the-arena-'.repeat(2) : 'k'}${random.below(30)}`;
      switch (random.below(8)) {
        case 0:
        case 1: {
          const ttl = random.below(40) - 5;
          equal(store.grant(id, ttl).ok, !granted.has(id));
          if (!granted.has(id)) granted.set(id, Math.max(ttl, 2));
          break;
        }
        case 2:
          for (const [each, lease] of attached) {
            if (lease !== id) continue;
            store.detach(utf8(each));
            attached.delete(each);
          }
          equal(store.revoke(id), granted.delete(id));
          break;
        case 3:
        case 4:
        case 5:
          store.attach(id, utf8(key));
          if (granted.has(id)) attached.set(key, id);
          break;
        case 6:
          store.detach(utf8(key));
          attached.delete(key);
          break;
        case 7:
          if (!random.oneIn(10)) break;
          store = new LeaseStore(values, 2);
          while (!store.load(random.below(5)));
          for (const [each, lease] of attached) store.attach(lease, utf8(each));
      }
      equal(store.size, granted.size);
      let keys = 0;
      for (let slot = 0; slot < store.slotsEnd; slot++) keys += keysOf(store, slot as LeaseSlot).length;
      equal(keys, attached.size);
    }
    for (const id of ids) {
      const slot = store.slotOf(id);
      equal(slot >= 0, granted.has(id));
      if (slot < 0) continue;
      equal(store.ttlSecondsOf(slot), granted.get(id));
      const keys = [...attached].filter(([, lease]) => lease === id).map(([key]) => utf8(key));
      deepEqual(keysOf(store, slot), keys.sort(compareBytes));
    }
  });
});

test('a refused grant says why', () => {
  const store = new LeaseStore(new MemoryValues(), ttlSecondsMin(10, 100));
  deepEqual(store.grant(0n as LeaseId, 5), { ok: false, error: 'leaseNotFound' });
  deepEqual(store.grant(1n as LeaseId, 9_000_000_001), { ok: false, error: 'leaseTtlTooLarge' });
  deepEqual(store.grant(1n as LeaseId, 9_000_000_000), { ok: true, ttlSeconds: 9_000_000_000 });
  deepEqual(store.grant(1n as LeaseId, 5), { ok: false, error: 'leaseExists' });
  deepEqual(store.grant(2n as LeaseId, -3), { ok: true, ttlSeconds: 2 });
});

test('the time left at a checkpoint survives a restart if it was persisted', () => {
  const values = new MemoryValues();
  const store = new LeaseStore(values, 2);
  store.grant(1n as LeaseId, 600);
  store.grant(2n as LeaseId, 600);
  store.checkpoint(1n as LeaseId, 100, true);
  store.checkpoint(2n as LeaseId, 100, false);
  store.checkpoint(3n as LeaseId, 100, true);
  const again = new LeaseStore(values, 2);
  again.load(Number.POSITIVE_INFINITY);
  equal(again.initialTtlSecondsOf(again.slotOf(1n as LeaseId)), 100);
  equal(again.initialTtlSecondsOf(again.slotOf(2n as LeaseId)), 600);
  equal(again.size, 2);
});

test('a lease is not removed before its keys', () => {
  const store = new LeaseStore(new MemoryValues(), 2);
  store.grant(5n as LeaseId, 9);
  store.attach(5n as LeaseId, utf8('k'));
  throws(() => store.revoke(5n as LeaseId), /nothing would ever delete them/);
  store.detach(utf8('k'));
  equal(store.revoke(5n as LeaseId), true);
});
