// Proves: slow and refused requests are logged with etcd's messages and fields.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import type { Outcome } from '../../apply/outcome.js';
import { requestField } from '../../apply/request-field.js';
import { utf8 } from '../../base/bytes.js';
import { type Logger, silentLogger } from '../../base/logger.js';
import { ServerCounters } from '../../base/metrics/counters.js';
import { PutRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { ApplyTimes } from './apply-times.js';

const put = toBinary(PutRequestSchema, create(PutRequestSchema, { key: utf8('k'), value: utf8('secret') }));
const entry = new InternalRaftRequest();
Object.assign(entry, { bytes: put, start: 0, end: put.length });
const request = 'put:<key:"k" value_size:6>';

function logsOf(tookMs: number, outcome: Outcome): unknown[] {
  const lines: unknown[] = [];
  const log: Logger = { ...silentLogger, debugEnabled: false, warn: (msg, fields) => lines.push([msg, fields]) };
  let nowMs = 0;
  const times = new ApplyTimes({
    log,
    counters: new ServerCounters(),
    nowMs: () => nowMs,
    settings: { warningApplyMs: 100 },
  });
  times.start();
  nowMs = tookMs;
  times.applied(requestField.put, outcome.kind !== 'rejected', entry, outcome);
  return lines;
}

test('slow and refused requests', () => {
  const done: Outcome = { kind: 'put', revision: 7, prevKv: undefined };
  deepEqual(logsOf(100, done), []);
  const expected = { 'expected-duration': '100ms', prefix: '' };
  deepEqual(logsOf(200, done), [
    ['apply request took too long', { took: '200ms', ...expected, request, response: 'size:4', error: undefined }],
  ]);
  const error = 'etcdserver: requested lease not found';
  deepEqual(logsOf(1, { kind: 'rejected', error: 'leaseNotFound', revision: 7 }), [
    ['failed to apply request', { took: '1ms', request, response: '', error }],
  ]);
});
