// Proves: a lane grants no more than it has, serves its clients in turn, and makes only stalled or slow holders give way.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Account, TransitBudget } from './budget.js';
import { CallMemory } from './call-memory.js';
import { Lane } from './lane.js';

/** A lane of 100 bytes. A claim's name begins with the letter of its client. */
function setUp(asideLanes = 0, isCache = false) {
  const lane = new Lane(100, { stalledMs: 2000, slowMs: 10_000, aside: { ms: 1000, lanes: asideLanes }, isCache });
  const clients = new Map<string, object>();
  const log: string[] = [];
  let nowMs = 0;
  const progressOf = { stalled: () => 0, advancing: () => nowMs, working: () => undefined };
  const argsOf = (name: string, bytes: number, kind: keyof typeof progressOf) => {
    const client = clients.get(name.charAt(0)) ?? {};
    clients.set(name.charAt(0), client);
    const holder = {
      granted: () => void log.push(`${name} granted`),
      giveWay: () => void log.push(`${name} gives way`),
      progress: progressOf[kind],
    };
    return [client, bytes, holder] as const;
  };
  return {
    lane,
    reserve: (name: string, bytes: number, kind: keyof typeof progressOf = 'working') =>
      lane.reserve(...argsOf(name, bytes, kind)),
    tryReserve: (name: string, bytes: number) => lane.tryReserve(...argsOf(name, bytes, 'working')),
    /** Returns what has happened since the last call. */
    pass(ms = 0): string[] {
      for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 100) lane.tick(100);
      return log.splice(0);
    },
  };
}

test('a claim waits until it fits, and smaller ones do not pass it', () => {
  const { lane, reserve, tryReserve, pass } = setUp();
  const first = reserve('a', 60);
  deepEqual([first.state, reserve('b', 60).state, reserve('c', 1).state], ['granted', 'waiting', 'waiting']);
  equal(tryReserve('d', 1), undefined);
  equal(lane.freeBytes, 0);
  lane.shrink(first, 50);
  deepEqual(pass(), []);
  first.release();
  first.release();
  deepEqual(pass(), ['b granted', 'c granted']);
  equal(lane.usedBytes, 61);
});

test('a claim that is larger than the lane gets it alone', () => {
  const { reserve, pass } = setUp();
  const [small, large] = [reserve('a', 1), reserve('b', 500)];
  reserve('c', 1);
  small.release();
  deepEqual(pass(), ['b granted']);
  large.release();
  deepEqual(pass(), ['c granted']);
});

test('a claim that leaves the queue lets the next one in', () => {
  const { lane, reserve, pass } = setUp();
  reserve('a', 60);
  const large = reserve('b', 60);
  reserve('c', 10);
  large.release();
  deepEqual(pass(), ['c granted']);
  equal(lane.hasWaiting, false);
});

test('clients take turns, however many claims each has', () => {
  const { reserve, pass } = setUp();
  const claims = ['a0', 'a1', 'a2', 'a3', 'b1', 'b2', 'c1'].map((name) => reserve(name, 100));
  for (const _ of claims) claims.find(({ isGranted }) => isGranted)?.release();
  deepEqual(pass().join().replaceAll(' granted', ''), 'a1,b1,c1,a2,b2,a3');
});

test('one client leaves a quarter to others', () => {
  const { lane, reserve } = setUp();
  for (let count = 0; count < 100; count++) reserve('a', 1);
  equal(lane.usedBytes, 76);
  equal(reserve('b', 24).state, 'granted');
});

test('a lane that grows grants what waits, and one that shrinks takes nothing back', () => {
  const { lane, reserve, pass } = setUp();
  reserve('a', 70);
  reserve('b', 70);
  lane.bytesMax = 140;
  deepEqual(pass(), ['b granted']);
  lane.bytesMax = 10;
  equal(reserve('c', 1).state, 'waiting');
  deepEqual([pass(60_000), lane.usedBytes], [[], 140]);
});

test('a stalled holder gives way in time, but only if the lane is wanted', () => {
  const { reserve, tryReserve, pass } = setUp();
  reserve('a', 100, 'stalled');
  deepEqual(pass(60_000), []);
  reserve('b', 100, 'stalled');
  deepEqual(pass(100), ['a gives way', 'b granted']);
  reserve('c', 100, 'stalled');
  deepEqual(pass(2000), []);
  deepEqual(pass(100), ['b gives way', 'c granted']);
  deepEqual(pass(60_000), []);
  equal(tryReserve('d', 1), undefined);
  deepEqual(pass(100), ['c gives way']);
});

test('slow holders that cannot step aside give way, but only until nobody waits', () => {
  const { reserve, pass } = setUp(1 / 2);
  for (const name of 'abcdef') reserve(name, 25, 'advancing');
  reserve('g', 25);
  deepEqual(pass(9900), ['e granted', 'f granted']);
  deepEqual(pass(100), ['c gives way', 'g granted']);
  reserve('h', 100);
  deepEqual(pass(60_000), ['d gives way', 'e gives way', 'f gives way']);
});

test('in a cache, all slow holders give way together', () => {
  const { reserve, pass } = setUp(0, true);
  for (const name of 'ab') reserve(name, 50, 'advancing');
  reserve('c', 1);
  deepEqual(pass(10_000), ['a gives way', 'c granted', 'b gives way']);
});

for (const kind of ['advancing', 'stalled'] as const)
  test(`${kind} holders step aside for a burst, however long they have taken`, () => {
    const { reserve, tryReserve, pass } = setUp(2);
    for (const name of 'abcd') reserve(name, 25, kind);
    deepEqual(pass(60_000), []);
    for (const name of 'xyz') reserve(name, 60);
    equal(tryReserve('w', 60), undefined);
    deepEqual(pass(60_000), ['x granted']);
  });

test('a stalled holder gives up its place aside for one that advances', () => {
  const { reserve, pass } = setUp(2);
  for (const name of 'ab') reserve(name, 100, 'stalled');
  reserve('c', 100, 'advancing');
  deepEqual(pass(60_000), ['b granted', 'c granted']);
  reserve('d', 100);
  deepEqual(pass(60_000), ['a gives way', 'd granted']);
});

test('a stalled holder keeps its place aside if the holder in the lane is too large for it', () => {
  const { reserve, pass } = setUp(2);
  reserve('a', 100, 'stalled');
  reserve('b', 500, 'advancing');
  reserve('c', 1);
  deepEqual(pass(9000), ['b granted']);
});

test('stalled holders give way until a large claim of a new client fits', () => {
  const { reserve, pass } = setUp();
  for (const name of 'abcdefgh') reserve(name, 25, 'stalled');
  reserve('z', 50);
  deepEqual(pass(2100).slice(0, 3), ['a gives way', 'b gives way', 'z granted']);
});

test('a slow client does not give way to itself', () => {
  const { reserve, pass } = setUp();
  for (const name of ['a1', 'a2', 'a3']) reserve(name, 40, 'advancing');
  deepEqual(pass(60_000), []);
});

test('a new client does not wait for each client that froze in the queue', () => {
  const { reserve, pass } = setUp();
  for (const name of 'abcdefghijklmnop') reserve(name, 100, 'stalled');
  reserve('z', 100);
  deepEqual(pass(2100), ['a gives way', 'z granted']);
});

test('slow holders step aside for others, until they take twice the lane', () => {
  const { lane, reserve, pass } = setUp(2);
  const claims = [...'abcd'].map((name) => reserve(name, 100, 'advancing'));
  deepEqual(pass(900), []);
  deepEqual(pass(5000), ['b granted', 'c granted']);
  equal(lane.usedBytes, 300);
  claims[0]?.release();
  deepEqual(pass(100), ['d granted']);
  for (const claim of claims) claim.release();
  deepEqual([lane.usedBytes, lane.freeBytes], [0, 100]);
});

test('1 GiB of stalled senders or readers gives way under a limit of 4 GiB, but not under 24 GiB', () => {
  const mib = 2 ** 20;
  const refusedAt = (limitGib: number, kind: 'requests' | 'responses') => {
    const budget = new TransitBudget(() => limitGib * 1024 * mib);
    let refused = 0;
    const holder = { granted() {}, progress: () => 0, giveWay: () => void refused++ };
    const claims = Array.from({ length: 1024 }, () => budget[kind](mib).reserve({}, mib, holder));
    for (let nowMs = 0; nowMs < 60_000; nowMs += 250) budget.tick(nowMs);
    equal(claims.filter(({ state }) => state === 'waiting').length, 0);
    return refused;
  };
  for (const kind of ['requests', 'responses'] as const)
    deepEqual([refusedAt(4, kind) > 0, refusedAt(24, kind)], [true, 0], kind);
});

test('a holder that has stepped aside is not asked for its progress until its space is wanted', () => {
  const { lane, reserve, pass } = setUp(1);
  const log: string[] = [];
  lane.reserve({}, 100, { granted() {}, progress: () => 0 * log.push('asked'), giveWay: () => void log.push('gone') });
  const working = reserve('b', 100);
  deepEqual(pass(1500), ['b granted']);
  log.length = 0;
  reserve('c', 100, 'stalled');
  pass(10_000);
  deepEqual(log, []);
  working.release();
  reserve('d', 100);
  deepEqual(
    [pass(1100), log],
    [
      ['c granted', 'd granted'],
      ['asked', 'gone'],
    ],
  );
});

test("the counters of a connection's link are read once in a tick, however many of its calls have stalled", () => {
  const budget = new TransitBudget(() => 1 << 30);
  let reads = 0;
  const link = {
    get acknowledgedBytes() {
      reads++;
      return 0;
    },
    queuedBytes: 0,
  };
  const account = new Account(budget, false, link);
  const transport = { invite() {}, readProgress: undefined, giveWay() {} };
  for (let call = 0; call < 100; call++) new CallMemory(account, transport).expect(5000);
  for (let tick = 0; tick < 10; tick++) budget.tick(100 * tick);
  equal(reads, 9);
});
