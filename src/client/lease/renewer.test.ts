// Proves: each lease has one request in flight, a timeout tries one renewal on a second stream, and late answers count.
import { deepEqual } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Caller, StreamEvents } from '../caller.js';
import { EtcdError } from '../errors.js';
import { Renewer } from './renewer.js';

function cluster(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  const streams: { events: StreamEvents<object>; requested: bigint[]; isOpen: boolean }[] = [];
  const open = (_method: unknown, events: StreamEvents<object>) => {
    const seen = { events, requested: [] as bigint[], isOpen: true };
    streams.push(seen);
    return { send: ({ ID }: { ID: bigint }) => seen.requested.push(ID), cancel: () => (seen.isOpen = false) };
  };
  const renewer = new Renewer({ open } as unknown as Caller);
  const events: string[] = [];
  return {
    streams,
    events,
    renew(name: string, id: bigint) {
      const renewed = (_: unknown, sentMs: number) => events.push(`${name} sent at ${sentMs}`);
      const waiter = { isCanceled: false, renewed, failed: () => events.push(`${name} failed`) };
      renewer.renew(id, waiter, 3);
      return waiter;
    },
    respond: (at: number, ID: bigint) => streams[at]?.events.message({ ID, TTL: 5 }),
    open: () => streams.filter(({ isOpen }) => isOpen).map(({ requested }) => requested),
    pass(ms: number) {
      for (let passedMs = 0; passedMs < ms; passedMs += 10) t.mock.timers.tick(10);
    },
  };
}

test('those who ask while a request is in flight share the next one', (t) => {
  const { renew, respond, open, pass, events } = cluster(t);
  for (const name of 'abc') renew(name, 1n);
  pass(100);
  respond(0, 1n);
  respond(0, 1n);
  deepEqual([open(), events], [[[1n, 1n]], ['a sent at 0', 'b sent at 100', 'c sent at 100']]);
});

test('after a lost stream, each lease that is still wanted is renewed once', (t) => {
  const { renew, respond, open, pass, streams, events } = cluster(t);
  for (const name of 'ab') renew(name, 1n);
  renew('c', 2n).isCanceled = true;
  renew('d', 3n);
  streams[0]?.events.ended(EtcdError.of('noLeader'));
  pass(10);
  for (const id of [3n, 1n]) respond(1, id);
  deepEqual([open(), events.map(([name]) => name)], [[[1n, 3n]], ['d', 'a', 'b']]);
});

test('a late answer counts, and ends the second stream', (t) => {
  const { renew, respond, open, pass, events } = cluster(t);
  for (const id of [1n, 2n]) renew(`${id}`, id);
  pass(20_000);
  deepEqual(open(), [[1n, 2n], [1n]]);
  respond(0, 1n);
  deepEqual([open(), events], [[[1n, 2n]], ['1 sent at 0']]);
});

test('a second stream that answers quickly takes over, and the first one may still answer', (t) => {
  const { renew, respond, open, pass, events } = cluster(t);
  for (const id of [1n, 2n]) renew(`${id}`, id);
  pass(1100);
  respond(1, 1n);
  respond(0, 2n);
  pass(100);
  deepEqual([open(), events], [[[1n, 2n]], ['1 sent at 1000', '2 sent at 0']]);
});

test('a second stream that is slow too does not take over, and no answer is credited to a later request', (t) => {
  const { renew, respond, open, pass, events } = cluster(t);
  for (const id of [1n, 2n]) renew(`${id}`, id);
  pass(8000);
  respond(3, 1n);
  renew('again', 1n);
  for (const id of [1n, 2n]) respond(0, id);
  deepEqual([open(), events], [[[1n, 2n, 1n]], ['1 sent at 2600', '2 sent at 0']]);
});

for (const [error, expected] of [
  ['invalidAuthToken', ['1 failed', '2 failed']],
  ['permissionDenied', ['1 failed']],
] as const)
  test(`${error} fails ${expected.length} of 2 renewals`, (t) => {
    const { renew, streams, events } = cluster(t);
    for (const id of [1n, 2n]) renew(`${id}`, id);
    streams[0]?.events.ended(EtcdError.of(error));
    deepEqual(events, expected);
  });

test('a trial that began without a better endpoint does not delay the move to one', (t) => {
  const { renew, pass, streams } = cluster(t);
  renew('a', 1n);
  pass(1100);
  for (let calls = 0; calls < 2; calls++) streams[0]?.events.silent?.();
  deepEqual(
    streams.map(({ isOpen }) => isOpen),
    [true, false, true],
  );
});
