// Proves: a connection ends without losing calls: a graceful shutdown serves them, and a dead or lost peer ends them.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { chat, head, keepAlive, Record, setUp, unary, watch } from '../../server/fixtures/echo-service.js';
import { RawClient } from '../../server/fixtures/raw-client.js';
import { uint32Bytes } from '../fixtures/raw-frames.js';
import { errorCode, frameType } from '../http2/protocol.js';
import { grpcCode } from './service.js';

test('a graceful shutdown serves calls in flight and refuses new ones', () => {
  const { pipe, methods } = setUp();
  const first = new Record();
  const call = pipe.client.open(head(chat), first);
  pipe.settle();
  pipe.server.drain();
  pipe.settle();
  const late = new Record();
  pipe.client.call(head(unary), utf8('late'), late);
  deepEqual(late.status, [14, 'connection is draining']);
  equal(pipe.server.http2.finished, false);
  call.send(utf8('still'));
  call.halfClose();
  pipe.settle();
  deepEqual(first.messages, ['still']);
  deepEqual(first.status, [0, '']);
  equal(pipe.server.http2.finished, true);
  deepEqual(methods.unary.events, []);
});

test('a graceful shutdown does not wait for long-lived calls', () => {
  const { pipe, methods } = setUp();
  const longLived = new Record();
  const late = new Record();
  pipe.client.open(head(watch), longLived);
  pipe.settle();
  // The client opens another call before it learns of the shutdown.
  pipe.server.drain();
  pipe.client.open(head(watch), late);
  pipe.settle();
  const stopped = [grpcCode.unavailable, 'etcdserver: server stopped'];
  deepEqual([longLived.status, late.status], [stopped, stopped]);
  deepEqual(methods.watch.events, ['open', 'canceled', 'open', 'canceled']);
  equal(pipe.server.http2.finished, true);
});

test("a shutdown ends a keep-alive with an error after which Go's client tries another member", () => {
  const { pipe } = setUp();
  const renewal = new Record();
  pipe.client.open(head(keepAlive), renewal);
  pipe.settle();
  pipe.server.drain();
  pipe.settle();
  deepEqual(renewal.status, [grpcCode.unavailable, 'etcdserver: server stopped; try another member']);
});

test('a graceful shutdown sends two GOAWAY frames, the second after a timeout if its ping is not answered', () => {
  const { server } = setUp();
  const client = new RawClient(server).greet();
  client.send(client.openCall(1, chat));
  client.connection.drain();
  client.collect();
  const lastIds = () =>
    client.frames.filter(({ type }) => type === frameType.goAway).map(({ payload }) => payload.slice(0, 4));
  deepEqual(lastIds(), [uint32Bytes(0x7fff_ffff)]);
  client.send(client.openCall(3, chat)); // Sent before the client has received the GOAWAY, so it is still served.
  client.pass(5_000);
  deepEqual(lastIds(), [uint32Bytes(0x7fff_ffff), uint32Bytes(3)]);
  client.send(client.openCall(5, chat));
  deepEqual(client.resets(5), [errorCode.refusedStream]);
});

test('the server detects a dead peer with its own pings', () => {
  const { server } = setUp();
  const client = new RawClient(server).greet();
  client.pass(7_199_000);
  equal(client.frames.length, 0);
  client.pass(1_000);
  deepEqual(
    client.frames.map(({ type }) => type),
    [frameType.ping],
  );
  client.pass(19_000);
  equal(client.connection.http2.finished, false);
  client.pass(1_000);
  equal(client.connection.http2.finished, true);
});

test('a lost connection ends every call', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  pipe.client.open(head(chat), record);
  pipe.settle();
  pipe.client.lost();
  pipe.server.lost();
  deepEqual(record.status, [14, 'connection lost']);
  deepEqual(methods.chat.events, ['open', 'canceled']);
});

test('a peer that answers no ping has canceled its calls, unlike one whose connection the server closes', () => {
  const { server, methods } = setUp();
  const byServer: unknown[] = [];
  methods.chat.canceled = (...args: unknown[]) => void byServer.push(args[1]);
  const [dead, closed] = [new RawClient(server).greet(), new RawClient(server).greet()];
  for (const client of [dead, closed]) client.send(client.openCall(1, chat));
  dead.pass(7_200_000);
  dead.pass(20_000);
  closed.connection.close();
  deepEqual(byServer, [false, true]);
});
