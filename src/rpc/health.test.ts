// Proves: the health service knows only the server as a whole, and sends each change to its watchers.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { silentLogger } from '../base/logger.js';
import { HealthCheckRequestSchema } from '../gen/grpc/health/v1/health_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import type { Method } from '../wire/grpc/service.js';
import { Health } from './health.js';

function send(method: Method | undefined, service: string): RecordingCall {
  const call = new RecordingCall(method ?? { kind: 'unary', message: () => {} });
  call.write(toBinary(HealthCheckRequestSchema, create(HealthCheckRequestSchema, { service })));
  return call;
}

test('check and watch', () => {
  const health = new Health(silentLogger, true);
  const methods = new Map(health.methods());
  const check = methods.get('/grpc.health.v1.Health/Check');
  const watch = methods.get('/grpc.health.v1.Health/Watch');
  const bytes = (call: RecordingCall) => call.sent.map((each) => [...each]);
  deepEqual(bytes(send(check, '')), [[8, 1]]);
  deepEqual(send(check, 'etcdserverpb.KV').status, { code: 5, text: 'unknown service' });
  const list = methods.get('/grpc.health.v1.Health/List');
  // As grpc-go encodes it: one entry with an empty name and its status.
  deepEqual(bytes(send(list, '')), [[10, 6, 10, 0, 18, 2, 8, 1]]);
  const watching = send(watch, '');
  const unknown = send(watch, 'etcdserverpb.KV');
  health.defragStarted();
  health.defragStarted();
  deepEqual(bytes(send(check, '')), [[8, 2]]);
  health.defragEnded();
  deepEqual(bytes(watching), [
    [8, 1],
    [8, 2],
    [8, 1],
  ]);
  deepEqual(bytes(unknown), [[8, 3]]);
  equal(unknown.ended, false);
  watching.cancel();
  health.defragStarted();
  equal(watching.sent.length, 3);
});

test('without its feature gate, defragmentation does not change the status', () => {
  const health = new Health(silentLogger, false);
  health.defragStarted();
  equal(health.isServing, true);
});
