// Proves: frames that a client sends before it knows that its call was answered are not errors, however many there are.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { Bytes } from '../../base/bytes.js';
import { Pipe } from '../../server/fixtures/pipe.js';
import { RawClient } from '../../server/fixtures/raw-client.js';
import { rawFrame, uint32Bytes } from '../fixtures/raw-frames.js';
import { errorCode, flag, frameType } from '../http2/protocol.js';
import { CallHead, type ClientCall } from './client-call.js';
import { createGrpcServer } from './server.js';
import type { Method, Services } from './service.js';

const path = '/late.Test/Echo';
const rejectPath = '/late.Test/Refuse';
const echo: Method = { kind: 'unary', message: (call, bytes, start, end) => call.reply(bytes, start, end) };
const rejecting: Method = { kind: 'unary', message: (call) => call.fail(5, 'not found') };
const services = new Map([
  [path, echo],
  [rejectPath, rejecting],
]) as Services;

const callsAtOnce = 1_000;
const messageBytes = 15;

/**
 * Opens calls, receives all responses, and only then sends the frames that end the requests. Repeats this twenty times.
 * Returns the client and the number of calls answered.
 */
function send(
  method: string,
  late: (client: RawClient, id: number) => Bytes[],
): { client: RawClient; responded: number } {
  const client = new RawClient(createGrpcServer(services)).greet();
  let responded = 0;
  for (let round = 0; round < 20 && client.goAway() === undefined; round++) {
    client.frames.length = 0;
    client.send(rawFrame(frameType.windowUpdate, 0, 0, uint32Bytes(callsAtOnce * messageBytes)));
    const ids = Array.from({ length: callsAtOnce }, (_, i) => (round * callsAtOnce + i) * 2 + 1);
    for (const id of ids) client.send(client.openCall(id, method), client.message(id, messageBytes - 5, 0));
    responded += client.frames.filter(({ type, flags }) => type === frameType.headers && flags & flag.endStream).length;
    for (const id of ids) client.send(...late(client, id));
  }
  return { client, responded };
}

const lateFrames: Record<string, (client: RawClient, id: number) => Bytes[]> = {
  'END_STREAM in a frame of its own': (_, id) => [rawFrame(frameType.data, flag.endStream, id)],
  'more data, and END_STREAM': (client, id) => [client.message(id, 100, 0), client.message(id, 100)],
  'data without END_STREAM': (client, id) => [client.message(id, 100, 0)],
  trailers: (client, id) => [
    rawFrame(
      frameType.headers,
      flag.endHeaders | flag.endStream,
      id,
      client.encoder.encode([{ name: 'x', value: 'y' }]),
    ),
  ],
  RST_STREAM: (_, id) => [rawFrame(frameType.rstStream, 0, id, uint32Bytes(errorCode.cancel))],
  WINDOW_UPDATE: (_, id) => [rawFrame(frameType.windowUpdate, 0, id, uint32Bytes(100))],
  PRIORITY: (_, id) => [rawFrame(frameType.priority, 0, id, uint32Bytes(0, 0).subarray(0, 5))],
};

for (const [name, late] of Object.entries(lateFrames)) {
  test(`after the response: ${name}`, () => {
    for (const method of [path, rejectPath]) {
      const { client, responded } = send(method, late);
      equal(client.goAway(), undefined);
      equal(responded, 20 * callsAtOnce);
      // The server tells the client once per call to stop sending, without an error.
      const codes = client.frames.filter(({ type }) => type === frameType.rstStream).map(({ payload }) => payload[3]);
      deepEqual(codes, new Array(callsAtOnce).fill(errorCode.noError));
    }
  });
}

test('many waiting calls, each opened with a WINDOW_UPDATE as gRPC core sends it', () => {
  const waiting: Method = { kind: 'bidi', message() {} };
  const client = new RawClient(createGrpcServer(new Map([[path, waiting]]) as Services)).greet();
  for (let id = 1; id < 40_000; id += 2) {
    client.send(client.openCall(id, path), rawFrame(frameType.windowUpdate, 0, id, uint32Bytes(5)));
  }
  equal(client.goAway(), undefined);
  equal(client.connection.http2.streams, 20_000);
});

test('our client can cancel calls whose responses are in flight, and keep its connection', () => {
  const pipe = new Pipe(createGrpcServer(services));
  const call = () => pipe.client.call(new CallHead(path, 'localhost'), new Uint8Array(10), { message() {}, ended });
  const codes: number[] = [];
  const ended = (_call: ClientCall, code: number) => codes.push(code);
  const calls = Array.from({ length: callsAtOnce }, call);
  pipe.step();
  for (const each of calls) each.cancel();
  pipe.settle();
  codes.length = 0;
  call();
  pipe.settle();
  deepEqual(codes, [0]);
});

test('a client that has ended a call must not send more on it', () => {
  const client = new RawClient(createGrpcServer(services)).greet();
  client.send(client.openCall(1, path), client.message(1, 10), client.message(1, 10));
  deepEqual(client.resets(1), [errorCode.streamClosed]);
  client.send(client.openCall(3, path), client.message(3, 10), client.openCall(3, path));
  ok(client.goAway()?.[0] === errorCode.streamClosed);
});
