// Proves: the proxy bounds its unanswered calls, its connections take turns in their own order, and neither a crowd nor a
// hung member keeps a call waiting for long.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { CallSlots, type Slot, type SlotPool, slotsPerLane } from './call-slots.js';

interface TestCall {
  readonly connection: object;
  readonly slot: Slot;
}

function setUp() {
  const deferred: (() => void)[] = [];
  const slots = new CallSlots((callback) => deferred.push(callback));
  /** The forwarded calls that are unanswered, oldest first. */
  const forwarded: TestCall[] = [];
  const settle = () => {
    while (deferred.length > 0) deferred.shift()?.();
  };
  const call = (connection: object, method = 'Txn', onStart = () => {}) =>
    (slots.poolOf(`/etcdserverpb.KV/${method}`) as SlotPool).take({ connection }, (slot) => {
      forwarded.push({ connection, slot });
      onStart();
    });
  const answer = (wasSmall = false) => {
    const oldest = forwarded.shift();
    oldest?.slot.release(wasSmall);
    return oldest;
  };
  const flood = (connections: number, calls: number) => {
    for (const connection of Array.from({ length: connections }, () => ({})))
      for (let i = 0; i < calls; i++) call(connection);
  };
  return { slots, forwarded, call, answer, settle, flood };
}

test('each call that is not canceled starts once, in the order of its connection, and within the bound', () =>
  forSeeds(20, (random) => {
    const { forwarded, call, answer, settle } = setUp();
    const waiting = new Map<object, Set<{ slot?: Slot }>>();
    const connections = Array.from({ length: 1 + random.below(30) }, () => ({}));
    for (let step = 0; step < 3000 || forwarded.length > 0; step++) {
      const connection = random.pick(connections);
      const own = waiting.get(connection) ?? new Set();
      waiting.set(connection, own);
      for (let count = step < 3000 ? random.below(4) : 0; count > 0; count--) {
        const entry: { slot?: Slot } = {};
        own.add(entry);
        entry.slot = call(connection, 'Txn', () => ok(own.values().next().value === entry && own.delete(entry)));
      }
      const [canceled] = random.oneIn(10) ? own : [];
      if (canceled !== undefined && own.delete(canceled)) canceled.slot?.release();
      answer(random.oneIn(2));
      if (random.oneIn(2) || forwarded.length === 0) settle();
      ok(forwarded.length <= 2 * slotsPerLane);
    }
    ok([...waiting.values()].every(({ size }) => size === 0));
  }));

test("one connection's flood delays no other connection", () => {
  const { forwarded, call, flood } = setUp();
  flood(1, 5000);
  const connection = {};
  call(connection);
  equal(forwarded.at(-1)?.connection, connection);
});

test('a new connection waits for one round of a crowd, and then for none while its calls are small', () => {
  const { forwarded, call, answer, settle, flood } = setUp();
  flood(1000, 10);
  const connection = {};
  call(connection);
  let answers = 0;
  for (; forwarded[0]?.connection !== connection; answers++, settle()) answer();
  ok(answers <= 1000 + slotsPerLane, `${answers}`);
  answer(true);
  call(connection);
  equal(forwarded.at(-1)?.connection, connection);
});

test('reads pass writes, and calls that end a wait need no slot', () => {
  const { slots, forwarded, call, flood } = setUp();
  flood(1000, 1);
  call({}, 'Range');
  equal(forwarded.length, slotsPerLane + 1);
  const paths = ['Lock/Lock', 'Lock/Unlock'].map((name) => `/v3lockpb.${name}`);
  paths.push(...['Campaign', 'Observe', 'Resign'].map((name) => `/v3electionpb.Election/${name}`));
  deepEqual(new Set(paths.map((path) => slots.poolOf(path))), new Set([undefined]));
});

test('calls that a member leaves unanswered stop counting after a second', () => {
  const { slots, forwarded, settle, flood } = setUp();
  flood(2000, 1);
  const countAt = (nowMs: number) => {
    slots.tick(nowMs);
    settle();
    return forwarded.length / slotsPerLane;
  };
  deepEqual([0, 900, 1000, 1900, 2000].map(countAt), [1, 1, 2, 2, 3]);
});
