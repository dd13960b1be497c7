// Proves: errors of the cluster say which recipe has met them, and are still errors of the client.
import { ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { connect, EtcdError } from '../client/index.js';
import { barrier, goQueue, queue, readWriteLock, semaphore } from './index.js';

test('errors name the recipe and its name', async () => {
  const etcd = connect('http://127.0.0.1:1');
  await etcd.close();
  for (const [what, call] of Object.entries({
    "semaphore 'a/b'": semaphore(etcd, 'a/b', 1).acquire(),
    "read-write lock 'a/b'": readWriteLock(etcd, 'a/b').read(),
    "barrier 'a/b'": barrier(etcd, 'a/b').wait(),
    "queue 'a/b'": queue(etcd, 'a/b').take(),
    "queue 'c'": goQueue(etcd, 'c').add('x'),
  }))
    await rejects(call, (cause) => {
      ok(cause instanceof EtcdError);
      ok(cause.message.startsWith(`${what}: the client is closed`), cause.message);
      return true;
    });
});
