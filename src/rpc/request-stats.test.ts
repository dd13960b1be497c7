// Proves: a slow call is logged once, with etcd's fields, and a fast one costs nothing.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../apply/request-field.js';
import { noBytes, utf8 } from '../base/bytes.js';
import { type Fields, type Logger, silentLogger } from '../base/logger.js';
import {
  PutRequestSchema,
  RangeResponseSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { type SlowCall, SlowCalls } from '../wire/grpc/slow-calls.js';
import { type EncodedRequest, logRequestStats } from './request-stats.js';

const method = { kind: 'unary', message() {} } as const;
const encoded = (field: number, bytes: Uint8Array): EncodedRequest => ({ field, bytes, start: 0, end: bytes.length });

function logged(
  path: string,
  entry: EncodedRequest | undefined,
  response: Uint8Array,
  kept?: Uint8Array,
  request?: Uint8Array,
) {
  const lines: Fields[] = [];
  const log: Logger = { ...silentLogger, debugEnabled: false, warn: (_msg, fields) => lines.push(fields ?? {}) };
  const call = Object.assign(new RecordingCall(method), { path, state: kept });
  const deps = { log, warningMs: 300, timeAgo: (agoMs: number) => `${agoMs} ago`, applying: () => entry };
  const slow = {
    call,
    requestBytes: 9,
    request,
    response,
    responseBytes: response.length,
    error: '',
    stage: 'complete' as const,
  };
  logRequestStats(deps, { ...slow, tookMs: 299 });
  logRequestStats(deps, { ...slow, tookMs: 500, error: 'quorate: rate limit exceeded: user a' });
  logRequestStats(deps, { ...slow, stage: 'started', tookMs: 1500 });
  logRequestStats(deps, { ...slow, tookMs: 1500 });
  equal(lines.length, 1);
  const { 'request count': requestCount, 'response count': responseCount, 'request content': content } = lines[0] ?? {};
  equal(lines[0]?.['time spent'], '1.5s');
  equal(lines[0]?.['start time'], '1500 ago');
  return [requestCount, lines[0]?.['request size'], responseCount, lines[0]?.['response size'], content];
}

test('the fields for each kind of request', () => {
  const put = toBinary(PutRequestSchema, create(PutRequestSchema, { key: utf8('k'), value: utf8('v') }));
  const entry = encoded(requestField.put, put);
  deepEqual(logged('/etcdserverpb.KV/Put', entry, utf8('xx')), [1, 9, 0, 2, 'key:"k" value_size:1']);
  deepEqual(logged('/etcdserverpb.KV/Put', undefined, noBytes), [1, 9, 0, 0, ''], 'the call timed out');
  deepEqual(logged('/etcdserverpb.Lease/LeaseRevoke', entry, utf8('x')), [-1, -1, -1, -1, '']);

  const range = toBinary(RangeResponseSchema, create(RangeResponseSchema, { count: 70n }));
  const kept = Uint8Array.of(10, 1, 97);
  deepEqual(logged('/etcdserverpb.KV/Range', entry, range, kept), [0, 9, 70, 2, 'key:"a"']);

  deepEqual(logged('/etcdserverpb.KV/Range', undefined, range, undefined, kept), [0, 9, 70, 2, 'key:"a"']);

  const requestPut = create(PutRequestSchema, { key: utf8('k') });
  const op = { request: { case: 'requestPut', value: requestPut } } as const;
  const txn = toBinary(TxnRequestSchema, create(TxnRequestSchema, { success: [op, op], failure: [op] }));
  const succeeded = toBinary(TxnResponseSchema, create(TxnResponseSchema, { succeeded: true }));
  equal(logged('/etcdserverpb.KV/Txn', encoded(requestField.txn, txn), succeeded)[0], 2);
  equal(logged('/etcdserverpb.KV/Txn', encoded(requestField.txn, txn), Uint8Array.of(0x0a, 0))[0], 1);
});

test('only calls that take longer than the limit are reported', () => {
  const slowMs: number[] = [];
  const slow = new SlowCalls({ longerThanMs: 300, clock: () => 1350, onSlow: ({ tookMs }) => slowMs.push(tookMs) });
  for (const beganMs of [1150, 1050, 1000])
    slow.reportEnd(Object.assign(new RecordingCall(method), { startedMs: beganMs, requestBytes: 1 }), noBytes, 0, 0);
  deepEqual(slowMs, [350]);
});

test('a call that ends while its request is delivered is reported with it', () => {
  const requests: (Uint8Array | undefined)[] = [];
  const onSlow = ({ request }: SlowCall) => requests.push(request?.slice());
  const slow = new SlowCalls({ longerThanMs: -1, clock: () => 0, onSlow });
  const call = Object.assign(new RecordingCall(method), { startedMs: 0, requestBytes: 1 });
  const end = () => slow.reportEnd(call, noBytes, 0, 0);
  slow.deliver({ kind: 'unary', message: end }, call, utf8('abc'), 1, 3);
  end();
  deepEqual(requests, [utf8('bc'), undefined]);
});

test('a transaction with too many operations is logged without being decoded', () => {
  const contentOf = (compares: number) =>
    logged('/etcdserverpb.KV/Txn', undefined, noBytes, undefined, Buffer.alloc(2 * compares, Uint8Array.of(0x0a, 0)));
  deepEqual(
    [contentOf(1), contentOf(1_000_000)].map((line) => line?.at(-1)),
    ['compare:<> success:<> failure:<>', ''],
  );
});
