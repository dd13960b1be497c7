// Proves: a slow range is logged with etcd's fields, whether it succeeds, fails or is sent in parts.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { noBytes, utf8 } from '../base/bytes.js';
import { type Logger, silentLogger } from '../base/logger.js';
import { RangeRequestSchema, RangeResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { KeyValueSchema } from '../gen/mvccpb/kv_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { logSlowRange } from './slow-ranges.js';

const method = { kind: 'unary', message() {} } as const;
const state = toBinary(RangeRequestSchema, create(RangeRequestSchema, { key: utf8('a'), limit: 2n }));
const range = Object.assign(new RecordingCall(method), { path: '/etcdserverpb.KV/Range', state });
const kvs = ['a', 'b'].map((key) => create(KeyValueSchema, { key: utf8(key) }));
const response = toBinary(RangeResponseSchema, create(RangeResponseSchema, { kvs, count: 2n }));

test('slow ranges', () => {
  const lines: unknown[] = [];
  const log: Logger = { ...silentLogger, debugEnabled: false, warn: (msg, fields) => lines.push([msg, fields]) };
  const deps = { log, counters: { slowApplies: 0 }, warningMs: 100 };
  const slow = {
    call: range,
    tookMs: 1500,
    requestBytes: 5,
    request: undefined,
    response,
    responseBytes: response.length,
    error: '',
    stage: 'complete' as const,
  };
  logSlowRange(deps, { ...slow, tookMs: 100 });
  logSlowRange(deps, { ...slow, stage: 'sent' });
  logSlowRange(deps, { ...slow, call: Object.assign(new RecordingCall(method), { path: '/etcdserverpb.KV/Put' }) });
  deepEqual(lines, []);

  logSlowRange(deps, slow);
  logSlowRange(deps, { ...slow, response: noBytes, responseBytes: 0, error: 'etcdserver: request timed out' });
  logSlowRange(deps, { ...slow, response: noBytes, responseBytes: 5_000_000 });
  const took = { took: '1.5s', 'expected-duration': '100ms', prefix: 'read-only range ', request: 'key:"a" limit:2' };
  const line = (response: string, error?: string) => ['apply request took too long', { ...took, response, error }];
  deepEqual(lines, [
    line(`range_response_count:2 size:${response.length}`),
    line('', 'etcdserver: request timed out'),
    line('size:5000000'),
  ]);
  equal(deps.counters.slowApplies, 3);
});
