// Proves: recipes refuse arguments that would make them do the wrong thing in silence, before anything is sent.
import { doesNotThrow, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { Etcd } from '../client/index.js';
import * as recipes from './index.js';
import { queue, schedule, service, tasks, topic } from './index.js';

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

test('topics, task pools and services reject the former names of their options', async () => {
  await rejects(topic(etcd, 't').subscribe(untyped({ as: 'mailer' })), /no option 'as': it takes name, /);
  for (const create of [topic<string>, tasks<string>])
    throws(() => create(etcd, 't', untyped({ keepSeconds: 5 })), /has no option 'keepSeconds'/);
  for (const name of ['slots', 'attemptsMax', 'attempts'])
    await rejects(tasks(etcd, 't').work(unexpected, untyped({ [name]: 2 })), /work has no option/);
  await rejects(tasks(etcd, 't').work(unexpected, untyped({ concurency: 2 })), /did you mean 'concurrency'/);
  using instances = service(etcd, 's').instances({ signal: AbortSignal.abort() });
  await rejects(instances.use(unexpected, untyped({ triesNext: unexpected })), /use has no option 'triesNext'/);
});

test('one object of options serves several calls', async () => {
  const signal = AbortSignal.abort(new Error('aborted'));
  const options = { signal, ttlSeconds: 5, retentionSeconds: 60, name: 'a', concurrency: 2, metadata: 1 };
  doesNotThrow(() => tasks(etcd, 't', options));
  await rejects(topic(etcd, 't', options).subscribe(options), /aborted/);
});

test('a call without options rejects those that belong to its result, and unknown ones', () => {
  const { barrier, counter, doubleBarrier, fleet, goPriorityQueue, goQueue, readWriteLock, semaphore } = recipes;
  const calls: (readonly [(...args: never[]) => unknown, ...unknown[]])[] = [
    ...[barrier, counter, fleet, goPriorityQueue, goQueue, readWriteLock, service].map(
      (it) => [it, etcd, 'a'] as const,
    ),
    ...[doubleBarrier, semaphore].map((it) => [it, etcd, 'a', 2] as const),
    ...[etcd.election, etcd.namespace].map((it) => [it, 'a'] as const),
    [etcd.txn],
  ];
  for (const [call, ...args] of calls)
    for (const name of ['ttlSeconds', 'EX'])
      throws(() => Reflect.apply(call, etcd, [...args, { [name]: 5 }]), new RegExp(`no option '${name}'`), call.name);
});

test('an interval and a start condition have no other properties', () => {
  for (const name of ['missed', 'offset'])
    throws(
      () => schedule(etcd, 's', { everySeconds: 5, [name]: 'skip' }, unexpected),
      new RegExp(`no option '${name}'`),
    );
  throws(() => queue(etcd, 'q', { startsWhen: untyped({ size: 5, orAfterMs: 5 }) }), /startsWhen must be/);
});
