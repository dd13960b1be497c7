// Proves: a repeated request head leads to the method that is served now, as after the promotion of a learner.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { setUp, unary } from '../../server/fixtures/echo-service.js';
import { RawClient } from '../../server/fixtures/raw-client.js';
import { createGrpcServer } from './server.js';
import { grpcCode, type Method } from './service.js';

test('an open connection calls the method that has replaced another', () => {
  const rejecting: Method = { kind: 'unary', message: (call) => call.fail(grpcCode.unavailable, 'not yet') };
  const methods = new Map([[unary, rejecting]]);
  const client = new RawClient(createGrpcServer(methods)).greet();
  const statusOf = (id: number) => {
    client.send(client.openCall(id, unary), client.message(id, 1));
    return Number(client.headersOf(id)['grpc-status']);
  };
  for (const id of [1, 3, 5]) equal(statusOf(id), grpcCode.unavailable);
  methods.set(unary, setUp().methods.unary);
  equal(statusOf(7), grpcCode.ok);
});
