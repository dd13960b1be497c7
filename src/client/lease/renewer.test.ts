// Proves: each lease has one request in flight, a timeout tries one renewal on a second stream, and late answers count.
import { deepEqual } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Caller, StreamEvents } from '../caller.js';
import { EtcdError } from '../errors.js';
import { Renewer } from './renewer.js';

function cluster(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  const streams: { events: StreamEvents<object>; asked: bigint[]; isOpen: boolean }[] = [];
  const open = (_method: unknown, events: StreamEvents<object>) => {
    const seen = { events, asked: [] as bigint[], isOpen: true };
    streams.push(seen);
    return { send: ({ ID }: { ID: bigint }) => seen.asked.push(ID), cancel: () => (seen.isOpen = false) };
  };
  const renewer = new Renewer({ open } as unknown as Caller);
  const told: string[] = [];
  return {
    streams,
    told,
    ask(name: string, id: bigint) {
      const renewed = (_: unknown, sentMs: number) => told.push(`${name} sent at ${sentMs}`);
      const waiter = { hasLeft: false, renewed, failed: () => told.push(`${name} failed`) };
      renewer.renew(id, waiter, 3);
      return waiter;
    },
    answer: (at: number, ID: bigint) => streams[at]?.events.message({ ID, TTL: 5 }),
    open: () => streams.filter(({ isOpen }) => isOpen).map(({ asked }) => asked),
    pass(ms: number) {
      for (let passedMs = 0; passedMs < ms; passedMs += 10) t.mock.timers.tick(10);
    },
  };
}

test('those who ask while a request is in flight share the next one', (t) => {
  const { ask, answer, open, pass, told } = cluster(t);
  for (const name of 'abc') ask(name, 1n);
  pass(100);
  answer(0, 1n);
  answer(0, 1n);
  deepEqual([open(), told], [[[1n, 1n]], ['a sent at 0', 'b sent at 100', 'c sent at 100']]);
});

test('after a lost stream, each lease that is still wanted is renewed once', (t) => {
  const { ask, answer, open, pass, streams, told } = cluster(t);
  for (const name of 'ab') ask(name, 1n);
  ask('c', 2n).hasLeft = true;
  ask('d', 3n);
  streams[0]?.events.ended(EtcdError.of('noLeader'));
  pass(10);
  for (const id of [3n, 1n]) answer(1, id);
  deepEqual([open(), told.map(([name]) => name)], [[[1n, 3n]], ['d', 'a', 'b']]);
});

test('a late answer counts, and ends the second stream', (t) => {
  const { ask, answer, open, pass, told } = cluster(t);
  for (const id of [1n, 2n]) ask(`${id}`, id);
  pass(20_000);
  deepEqual(open(), [[1n, 2n], [1n]]);
  answer(0, 1n);
  deepEqual([open(), told], [[[1n, 2n]], ['1 sent at 0']]);
});

test('a second stream that answers quickly takes over, and the first one may still answer', (t) => {
  const { ask, answer, open, pass, told } = cluster(t);
  for (const id of [1n, 2n]) ask(`${id}`, id);
  pass(1100);
  answer(1, 1n);
  answer(0, 2n);
  pass(100);
  deepEqual([open(), told], [[[1n, 2n]], ['1 sent at 1000', '2 sent at 0']]);
});

test('a second stream that is slow too does not take over, and no answer is credited to a later request', (t) => {
  const { ask, answer, open, pass, told } = cluster(t);
  for (const id of [1n, 2n]) ask(`${id}`, id);
  pass(8000);
  answer(3, 1n);
  ask('again', 1n);
  for (const id of [1n, 2n]) answer(0, id);
  deepEqual([open(), told], [[[1n, 2n, 1n]], ['1 sent at 2600', '2 sent at 0']]);
});

for (const [error, expected] of [
  ['invalidAuthToken', ['1 failed', '2 failed']],
  ['permissionDenied', ['1 failed']],
] as const)
  test(`${error} fails ${expected.length} of 2 renewals`, (t) => {
    const { ask, streams, told } = cluster(t);
    for (const id of [1n, 2n]) ask(`${id}`, id);
    streams[0]?.events.ended(EtcdError.of(error));
    deepEqual(told, expected);
  });

test('a trial that began without a better endpoint does not delay the move to one', (t) => {
  const { ask, pass, streams } = cluster(t);
  ask('a', 1n);
  pass(1100);
  for (let told = 0; told < 2; told++) streams[0]?.events.silent?.();
  deepEqual(
    streams.map(({ isOpen }) => isOpen),
    [true, false, true],
  );
});
