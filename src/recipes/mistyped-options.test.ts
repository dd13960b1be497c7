// Proves: recipes refuse arguments that would make them do the wrong thing in silence, before anything is sent.
import { rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { Etcd } from '../client/index.js';
import { queue, schedule, tasks } from './index.js';

const unexpected = (): never => {
  throw new Error('a request was sent');
};
const etcd = new Etcd({ call: unexpected, open: unexpected, close() {} });
/** As in JavaScript, where no compiler objects. */
const untyped = (value: unknown) => value as never;

test('a queue refuses a mistyped delay, and a string for a list', async () => {
  await rejects(queue(etcd, 'q').add('a', untyped({ delay: 5_000 })), /did you mean 'delayMs'/);
  await rejects(queue(etcd, 'q').addAll('abc'), /addAll takes a list/);
});

test('a schedule refuses a mistyped time zone, an unknown policy and missing work', () => {
  const daily = (work: unknown, options: object) => schedule(etcd, 's', '@daily', untyped(work), options);
  throws(() => daily(unexpected, { timezone: 'Europe/Berlin' }), /did you mean 'timeZone'/);
  throws(() => daily(unexpected, { missed: 'ignore' }), /missed must be one of 'run', 'skip', not 'ignore'/);
  throws(() => daily(undefined, {}), /must be a function/);
});

test('a worker without a function does not begin, because it would fail every task', async () => {
  await rejects(tasks(etcd, 't').work(untyped({ concurrency: 2 }), untyped(unexpected)), /must be a function/);
});
