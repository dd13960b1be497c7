// Proves: requests about keys that take longer than 100 ms leave a line "trace" that says what they were and where the
// time went, and all others leave none.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../apply/request-field.js';
import { noBytes, utf8 } from '../base/bytes.js';
import { type Fields, type Logger, silentLogger } from '../base/logger.js';
import {
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import type { SlowCall } from '../wire/grpc/slow-calls.js';
import type { EncodedRequest } from './request-stats.js';
import { RequestTraces, type Trace } from './request-traces.js';

const method = { kind: 'unary', message() {} } as const;
const header = { revision: 34n };
const put = toBinary(PutRequestSchema, create(PutRequestSchema, { key: utf8('a'), value: utf8('b1') }));
const putResponse = toBinary(PutResponseSchema, create(PutResponseSchema, { header }));
const range = toBinary(RangeRequestSchema, create(RangeRequestSchema, { key: utf8('a'), rangeEnd: utf8('c') }));
const rangeResponse = toBinary(RangeResponseSchema, create(RangeResponseSchema, { header, kvs: [{}, {}], count: 2n }));

/** The lines for calls that took `tookMs`. An entry takes 60 ms to apply. */
function logged(
  path: string,
  tookMs: number,
  slow: Partial<SlowCall>,
  { applying, kept, calls = 1 }: { applying?: EncodedRequest; kept?: Uint8Array; calls?: number } = {},
): Fields[] {
  const lines: Fields[] = [];
  const log: Logger = { ...silentLogger, info: (msg, fields) => lines.push({ msg, ...fields }) };
  const timeAgo = (agoMs: number) => `${agoMs} ago`;
  const traces = new RequestTraces({
    log,
    nowMs: () => 0,
    timeAgo,
    applying: () => applying,
    applyingMs: () => 60,
    onTrace() {},
  });
  const call = Object.assign(new RecordingCall(method), { path, state: kept });
  const outcome = {
    stage: 'complete',
    requestBytes: 9,
    request: undefined,
    response: noBytes,
    responseBytes: 0,
    error: '',
  };
  for (let i = 0; i < calls; i++) traces.log({ call, tookMs, ...outcome, ...slow } as SlowCall);
  return lines;
}

test('a write', () => {
  const applying = { field: requestField.put, bytes: put, start: 0, end: put.length };
  deepEqual(logged('/etcdserverpb.KV/Put', 160, { response: putResponse }, { applying }), [
    {
      msg: 'trace',
      trace_id: 1,
      operation: 'put',
      detail: '{key:a; req_size:7; response_revision:34; }',
      duration: '160ms',
      start: '160 ago',
      end: '0 ago',
      steps: ["'process raft request'  (duration: 100ms)", "'apply the request'  (duration: 60ms)"],
      step_count: 2,
    },
  ]);
});

test('a read that waited for the leader, and one that did not', () => {
  const path = '/etcdserverpb.KV/Range';
  const [waited] = logged(path, 101, { response: rangeResponse }, { kept: range });
  equal(waited?.detail, '{range_begin:a; range_end:c; response_count:2; response_revision:34; }');
  deepEqual(waited?.steps, ["'agreement among raft nodes before linearized reading'  (duration: 101ms)"]);
  const [prompt] = logged(path, 101, { response: rangeResponse, request: range });
  deepEqual([prompt?.detail, prompt?.steps], [waited?.detail, []]);
});

test('no line for fast, refused and other calls', () => {
  deepEqual(logged('/etcdserverpb.KV/Put', 100, { response: putResponse }), []);
  deepEqual(logged('/etcdserverpb.KV/Put', 200, { error: 'etcdserver: no leader' }), []);
  deepEqual(logged('/etcdserverpb.Lease/LeaseGrant', 200, { response: putResponse }), []);
});

test('an overload does not fill the log', () => {
  equal(logged('/etcdserverpb.KV/Put', 200, { response: putResponse }, { calls: 1000 }).length, 100);
});

/** What the list of slow requests gets for one call that is reported at these stages. */
function listed(path: string, ...stages: Partial<SlowCall>[]): Trace[] {
  const found: Trace[] = [];
  const deps = { log: silentLogger, nowMs: () => 0, timeAgo: String, applying: () => undefined, applyingMs: () => 0 };
  const traces = new RequestTraces({ ...deps, onTrace: (trace) => found.push(trace) });
  const call = Object.assign(new RecordingCall(method), { path: `/etcdserverpb.KV/${path}` });
  for (const stage of stages) traces.log({ call, response: noBytes, error: '', ...stage } as SlowCall);
  return found;
}

test('the list has calls that timed out or were canceled, with their error and no invented key', () => {
  for (const path of ['Put', 'DeleteRange', 'Txn', 'Range'])
    for (const stage of ['complete', 'abandoned'] as const) {
      const [trace] = listed(path, { stage, tookMs: 7000, error: 'timed out' });
      deepEqual([trace?.tookMs, trace?.details], [7000, [['error', 'timed out']]]);
      deepEqual(trace?.steps, path === 'Range' ? [] : [['process raft request', 7000]]);
    }
});

test('the list has a large response once, with the time to send it', () => {
  const sent = { stage: 'sent', tookMs: 900 } as const;
  const stepsOf = (traces: Trace[]) => traces.map(({ steps }) => steps.join(' '));
  deepEqual(stepsOf(listed('Range', sent)), ['send the response,900']);
  deepEqual(stepsOf(listed('Range', { stage: 'started', tookMs: 200 }, sent)), [
    'start the response,200 send the response,700',
  ]);
});
