// Proves: an addition to a queue that times out says whether its write got no answer.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { failure } from '../client/fixtures/failure.js';
import { ScriptedServer } from '../client/fixtures/scripted-server.js';
import { connect, EtcdError, type Limits, type Namespace } from '../client/index.js';
import { kvService } from '../gen/api.js';
import { barrier, goQueue, queue } from './index.js';

const { range, txn } = kvService;
const cases: readonly (readonly [string, string, (etcd: Namespace, limits: Limits) => Promise<unknown>])[] = [
  ['queue.add', txn.path, (etcd, limits) => queue(etcd, 'a').add('x', limits)],
  ['goQueue.add', txn.path, (etcd, limits) => goQueue(etcd, 'a').add('x', limits)],
  ['queue.add', range.path, (etcd, limits) => queue(etcd, 'a').add('x', limits)],
  ['barrier.wait', range.path, (etcd, limits) => barrier(etcd, 'a').wait(limits)],
];

for (const [name, unanswered, call] of cases)
  test(`${name} times out in ${unanswered}`, async () => {
    const limit = new AbortController();
    await using server = await ScriptedServer.start([range.path, txn.path], (path) => {
      if (path !== unanswered) return undefined;
      limit.abort(EtcdError.of('contextDeadlineExceeded'));
      return 'silence';
    });
    await using etcd = connect(server.url, { requestTimeoutMs: 180_000 });
    const error = await failure(call(etcd, { signal: limit.signal }));
    ok(error.is('contextDeadlineExceeded'), error.message);
    equal(error.is('outcomeUnknown'), unanswered === txn.path);
  });
