// Proves: leases expire at the times and in the order that a plain list predicts, for any order of grants, renewals,
// revocations and changes of leadership. Leases that have piled up are spread over time, and at most sixteen
// revocations are in flight.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { LeaseId } from '../base/ids.js';
import { Budget, finish } from '../base/tasks/work.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { Deadlines } from './deadlines.js';
import { LeaseExpirer } from './expiry.js';
import { LeaseStore } from './store.js';

test('agrees with a plain list', () => {
  forSeeds(150, (random) => {
    let nowMs = 1000;
    const store = new LeaseStore(new MemoryValues(), 1);
    const deadlines = new Deadlines(store, () => nowMs);
    const list = new Map<LeaseId, { seconds: number; dueMs: number; checkMs: number }>();
    let leading = false;
    for (let step = 0; step < 150; step++) {
      const id = BigInt(1 + random.below(40)) as LeaseId;
      const entry = list.get(id);
      switch (random.below(7)) {
        case 0:
        case 1: {
          const seconds = 1 + random.below(30);
          if (!store.grant(id, seconds).ok) break;
          const dueMs = leading ? nowMs + seconds * 1000 : Number.POSITIVE_INFINITY;
          list.set(id, { seconds, dueMs, checkMs: dueMs });
          break;
        }
        case 2:
          equal(store.revoke(id), list.delete(id));
          break;
        case 3: {
          const slot = store.slotOf(id);
          if (entry === undefined || !leading) break;
          equal(deadlines.isExpired(slot), entry.dueMs <= nowMs);
          if (deadlines.isExpired(slot)) break;
          deadlines.renew(slot);
          entry.dueMs = entry.checkMs = nowMs + entry.seconds * 1000;
          break;
        }
        case 4:
          if (!random.oneIn(5)) break;
          leading = !leading;
          if (leading) deadlines.promote(500);
          else deadlines.demote();
          for (const each of list.values()) {
            each.dueMs = each.checkMs = leading ? nowMs + 500 + each.seconds * 1000 : Number.POSITIVE_INFINITY;
          }
          break;
        default: {
          nowMs += random.below(4000);
          const max = 1 + random.below(20);
          const due = [...list].filter(([, each]) => each.checkMs <= nowMs);
          const taken = deadlines.takeDue(max);
          equal(taken.length, Math.min(max, due.length));
          for (const each of taken) {
            const found = list.get(each);
            ok(found !== undefined && found.checkMs <= nowMs);
            found.checkMs = nowMs + 3000;
          }
        }
      }
      const left = (each: LeaseId) => list.get(each)?.dueMs ?? 0;
      const order = [...finish(deadlines.sortedByExpiry(new Budget()))];
      equal(order.length, list.size);
      if (leading)
        for (let i = 1; i < order.length; i++) ok(left(order[i - 1] as LeaseId) <= left(order[i] as LeaseId));
    }
  });
});

test('a new leader spreads the leases that have piled up, so that no second exceeds the rate', () => {
  const store = new LeaseStore(new MemoryValues(), 1);
  let nowMs = 0;
  const deadlines = new Deadlines(store, () => nowMs);
  for (let i = 1; i <= 3000; i++) store.grant(BigInt(i) as LeaseId, 5);
  deadlines.promote(1000);
  const perSecond: number[] = [];
  for (let second = 0; second < 12; second++) {
    perSecond.push(deadlines.takeDue(10_000).filter((id) => store.revoke(id)).length);
    nowMs += 1000;
  }
  equal(
    perSecond.slice(0, 6).reduce((a, b) => a + b),
    0,
  );
  equal(
    perSecond.reduce((a, b) => a + b),
    3000,
  );
  // The first 750 expire at the start of the window, and 750 more in each second after it.
  ok(Math.max(...perSecond) <= 1501, perSecond.join(' '));
});

test('slow commits do not lower the rate of revocations, stalled ones bound it, and a lost one is repeated', () => {
  let nowMs = 0;
  const store = new LeaseStore(new MemoryValues(), 1);
  const deadlines = new Deadlines(store, () => nowMs);
  deadlines.promote(0);
  for (let i = 1; i <= 1200; i++) store.grant(BigInt(i) as LeaseId, 1);
  const proposed: LeaseId[] = [];
  const expiry = new LeaseExpirer(deadlines, { revoke: (id) => proposed.push(id), keyCountOf: () => 1 });
  const scanAt = (ms: number) => {
    nowMs = ms;
    expiry.tick(nowMs);
    return proposed.length;
  };
  const commit = (first: number) => {
    for (const id of proposed.slice(first)) {
      if (id !== proposed[15]) store.revoke(id);
      expiry.revocationDone();
    }
  };
  deepEqual([scanAt(999), scanAt(1500)], [0, 500]);
  commit(0);
  deepEqual([scanAt(2000), scanAt(2500)], [1000, 1000]);
  commit(500);
  equal(proposed.length, 1200);
  commit(1000);
  scanAt(4500);
  deepEqual(proposed.slice(1200), [proposed[15]]);
});

test('scans keep their rate when ticks come a little early', () => {
  const store = new LeaseStore(new MemoryValues(), 1);
  const deadlines = new Deadlines(store, () => 0);
  deadlines.promote(0);
  for (let i = 1; i <= 12_000; i++) store.grant(BigInt(i) as LeaseId, 1);
  const revoke = (id: LeaseId) => {
    store.revoke(id);
    expiry.revocationDone();
  };
  const expiry: LeaseExpirer = new LeaseExpirer(deadlines, { revoke, keyCountOf: () => 1 });
  for (let nowMs = 60_000; nowMs < 69_900; nowMs += 99.9) expiry.tick(nowMs);
  equal(store.size, 2000);
});

test('leases with many keys are revoked a few at a time, so that other writes come in between', () => {
  const store = new LeaseStore(new MemoryValues(), 1);
  const deadlines = new Deadlines(store, () => 0);
  deadlines.promote(0);
  for (let i = 1; i <= 500; i++) store.grant(BigInt(i) as LeaseId, 1);
  let proposed = 0;
  const expiry = new LeaseExpirer(deadlines, { revoke: () => proposed++, keyCountOf: () => 250 });
  expiry.tick(1000);
  equal(proposed, 16);
  expiry.revocationDone();
  equal(proposed, 17);
});
