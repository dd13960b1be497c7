// Proves: a lane grants no more than it has, serves its clients in turn, and makes only stalled or slow holders give way.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Lane } from './lane.js';

/** A lane of 100 bytes. A claim's name begins with the letter of its client. */
function setUp(slowFraction = 1 / 2, asideMs = Infinity) {
  const lane = new Lane(100, { stalledMs: 2000, slowMs: 10_000, slowFraction, aside: { ms: asideMs, lanes: 2 } });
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

test('slow holders keep their part of the lane, the oldest first', () => {
  const { reserve, pass } = setUp();
  for (const name of 'abcd') reserve(name, 25, 'advancing');
  reserve('e', 25);
  deepEqual(pass(9900), []);
  deepEqual(pass(100), ['c gives way', 'd gives way', 'e granted']);
});

test('with a part of 0, even the oldest slow holder gives way', () => {
  const { reserve, pass } = setUp(0);
  reserve('a', 100, 'advancing');
  reserve('b', 1);
  deepEqual(pass(10_000), ['a gives way', 'b granted']);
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
  const { lane, reserve, pass } = setUp(1, 1000);
  const claims = [...'abcd'].map((name) => reserve(name, 100, 'advancing'));
  deepEqual(pass(900), []);
  deepEqual(pass(5000), ['b granted', 'c granted']);
  equal(lane.usedBytes, 300);
  claims[0]?.release();
  deepEqual(pass(100), ['d granted']);
  for (const claim of claims) claim.release();
  deepEqual([lane.usedBytes, lane.freeBytes], [0, 100]);
});
