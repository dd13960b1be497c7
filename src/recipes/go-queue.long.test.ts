// Proves: items come out once and in the order of Go's queues.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { ReorderingChannel } from '../client/fixtures/reordering-channel.js';
import { Etcd } from '../client/index.js';
import { startTestedClient } from '../host/fixtures/member.js';
import { untilThere } from './fixtures/until-there.js';
import { type GoPriorityQueue, type GoQueue, goPriorityQueue, goQueue } from './index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

async function take(jobs: GoQueue | GoPriorityQueue, count: number): Promise<string[]> {
  const taken = [];
  for (let i = 0; i < count; i++) taken.push((await jobs.take()).text());
  return taken;
}

test('items come out as they were added, also to those who wait', async () => {
  const jobs = goQueue(etcd, 'jobs');
  for (const name of ['a', 'b', 'c']) await jobs.add(name);
  deepEqual(await take(jobs, 3), ['a', 'b', 'c']);
  const waiting = [jobs.take(), jobs.take()];
  await untilThere(etcd, '__jobs/idle/', 2);
  await jobs.add('d');
  await jobs.add('e');
  const texts = (await Promise.all(waiting)).map((pair) => pair.text());
  deepEqual(texts.toSorted(), ['d', 'e']);
  await untilThere(etcd, '__jobs/idle/', 0);
});

test('items of a smaller priority come first, and among those the older ones', async () => {
  const jobs = goPriorityQueue(etcd, 'urgent');
  for (const [value, priority] of Object.entries({ a: 5, b: 65_535, c: 0, d: 5 })) await jobs.add(value, priority);
  deepEqual(await take(jobs, 4), ['c', 'a', 'd', 'b']);
  await rejects(
    jobs.add('x', -1),
    /priority queue 'urgent': the priority must be a whole number from 0 to 65535, not -1/,
  );
});

test('those who add at the same time get different numbers, also after Go has added', async () => {
  const jobs = goPriorityQueue(etcd, 'numbered');
  await etcd.put('numbered/00001/0000000000000006', 'go');
  await etcd.put('__numbered/00001', '');
  await Promise.all(Array.from({ length: 20 }, (_, i) => jobs.add(`${i}`, 1)));
  const { pairs } = await etcd.list({ prefix: 'numbered/' });
  equal(pairs.length, 21);
  match(pairs.at(-1)?.key ?? '', /^numbered\/00001\/0000000000000026$/);
});

test('a worker that loses a race does not skip to a less urgent item', async () => {
  const jobs = goPriorityQueue(etcd, 'raced');
  await jobs.add('later', 9);
  for (let round = 0; round < 20; round++) {
    for (const name of ['a', 'b']) await jobs.add(name, 0);
    deepEqual((await Promise.all([take(jobs, 1), take(jobs, 1)])).flat().toSorted(), ['a', 'b']);
  }
});

test('an aborted worker keeps its item if Go has given the key to another', async () => {
  const channel = new ReorderingChannel({ ...access, ...access.auth, endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  const key = 'reused/00000/0000000000000000';
  await etcd.put(key, 'first');
  const stop = new AbortController();
  const taking = goPriorityQueue(client, 'reused').take({ signal: stop.signal });
  const remove = await channel.holdNextWrite();
  stop.abort();
  const [putBack] = await Promise.all([channel.holdNextWrite(), remove()]);
  await etcd.put(key, 'second');
  const [taken] = await Promise.all([taking, putBack()]);
  equal(taken.text(), 'first');
});
