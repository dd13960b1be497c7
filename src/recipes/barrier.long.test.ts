// Proves: nobody passes a barrier that is up, and everybody does when it falls.
import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { barrier } from './index.js';

const { etcd } = await startTestedClient({ heartbeatMs: 20 });

test('everybody waits until the barrier falls', async () => {
  const gate = barrier(etcd, 'gate');
  await gate.wait();
  await gate.hold();
  await gate.hold();
  let passed = 0;
  const waiting = Array.from({ length: 5 }, () => gate.wait().then(() => passed++));
  await etcd.put('another', 'key');
  equal(passed, 0);
  await gate.release();
  await Promise.all(waiting);
  equal(await etcd.count('gate'), 0);
});

test('a wait can be aborted', async () => {
  const gate = barrier(etcd, 'aborted');
  await gate.hold();
  const controller = new AbortController();
  const waiting = gate.wait({ signal: controller.signal });
  controller.abort(new Error('gave up'));
  await rejects(waiting, /gave up/);
  await gate.release();
});

test('a barrier falls with the lease of its holder', async () => {
  const gate = barrier(etcd, 'leased');
  const lease = await etcd.lease(60);
  await gate.hold({ lease });
  const waiting = gate.wait();
  await lease.revoke();
  await waiting;
});
