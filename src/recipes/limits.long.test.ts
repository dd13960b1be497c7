// Proves: whatever waits gives up when its time is over.
import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { connect, type Limits } from '../client/index.js';
import { startTestedClient } from '../host/tested-member.js';
import {
  barrier,
  doubleBarrier,
  goPriorityQueue,
  goQueue,
  queue,
  readWriteLock,
  semaphore,
  tasks,
  topic,
} from './index.js';

const { etcd } = await startTestedClient({ heartbeatMs: 20 });
await semaphore(etcd, 'semaphore', 1).acquire();
await readWriteLock(etcd, 'lock').write();
await barrier(etcd, 'barrier').hold();
const nobody = connect('http://127.0.0.1:1');

const waits: Record<string, (limits: Limits) => Promise<unknown>> = {
  'a queue': (limits) => queue(etcd, 'queue').take(limits),
  'the next item of a queue': (limits) => queue(etcd, 'queue').items(limits).next(),
  'a queue that has not started': (limits) => queue(etcd, 'late', { startsWhen: 'told' }).take(limits),
  'a queue of Go': (limits) => goQueue(etcd, 'go').take(limits),
  'a priority queue of Go': (limits) => goPriorityQueue(etcd, 'go-urgent').take(limits),
  'a semaphore': (limits) => semaphore(etcd, 'semaphore', 1).acquire(limits),
  'a lock for readers': (limits) => readWriteLock(etcd, 'lock').read(limits),
  'a double barrier': (limits) => doubleBarrier(etcd, 'group', 2).enter(limits),
  'a barrier': (limits) => barrier(etcd, 'barrier').wait(limits),
  'a barrier without a cluster': (limits) => barrier(nobody, 'barrier').hold(limits),
  'a queue without a cluster': (limits) => queue(nobody, 'queue').add('x', limits),
  'a topic without a cluster': (limits) => topic(nobody, 'topic').publish('x', limits),
  'a task without a cluster': (limits) => tasks(nobody, 'tasks').submit('x', limits),
  'the result of a task': async (limits) => (await tasks(etcd, 'tasks').submit('x')).result(limits),
  'the start of a queue without a cluster': (limits) => queue(nobody, 'queue').start(limits),
};

for (const [what, wait] of Object.entries(waits))
  test(`${what} is not waited for any longer`, () => rejects(wait({ timeoutMs: 100 }), /deadline exceeded/));
