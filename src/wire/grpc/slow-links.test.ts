// Proves: a call that shares a slow link with its client's other calls does not count as stalled, and a frozen one does.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, noBytes } from '../../base/bytes.js';
import { pingTimeoutReason } from '../http2/connection.js';
import { ChunkPool } from '../http2/output.js';
import { TransitBudget } from '../transit/budget.js';
import type { Claim, Lane } from '../transit/lane.js';
import { CallHead, ClientConnection } from './client.js';
import { createGrpcServer } from './server.js';
import type { Method } from './service.js';

const path = '/test.Sizes/Unary';
const largeBytes = 600_000;
const kernelBytes = 1 << 20;

function setUp(responseBytes: number, connectionWindowBytes = 65_535) {
  const transit = new TransitBudget(() => 256 << 20);
  const method: Method = { kind: 'unary', message: (call) => call.reply(new Uint8Array(responseBytes)) };
  const host = { pool: new ChunkPool(), nowMs: 0, wake() {} };
  const facts = { peer: '127.0.0.1:1', secure: false };
  const link = { acknowledgedBytes: 0, queuedBytes: 0, isInputWaiting: false };
  const server = createGrpcServer(new Map([[path, method]]), { transit }).connect({ ...host, facts, link });
  const client = new ClientConnection(host, { connectionWindowBytes, streamWindowBytes: 65_535 });
  const failures: string[] = [];
  let [nowMs, up, down] = [0, noBytes, noBytes];
  return {
    transit,
    failures,
    link,
    http2: server.http2,
    call: (bytes: number) =>
      client.call(new CallHead(path, 'server'), new Uint8Array(bytes), {
        message() {},
        ended: (_call, code, text) => code === 0 || failures.push(text),
      }),
    /** Passes time, in which the link carries `bytesPerSecond` in each direction. */
    pass(ms: number, bytesPerSecond: number) {
      const stepBytes = bytesPerSecond / 10;
      for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 100) {
        for (const { http2 } of [client, server]) http2.sender.pump();
        up = concatBytes([up, ...client.takeOutput()]);
        if (down.length < kernelBytes) down = concatBytes([down, ...server.takeOutput()]);
        server.receive(up.subarray(0, stepBytes), nowMs);
        client.receive(down.subarray(0, stepBytes), nowMs);
        link.acknowledgedBytes += Math.min(stepBytes, down.length);
        [up, down] = [up.subarray(stepBytes), down.subarray(stepBytes)];
        link.queuedBytes = down.length;
        transit.tick(nowMs);
      }
    },
  };
}

/** Makes another client wait for the entire lane. */
function waitFor(lane: Lane) {
  const claim = lane.reserve({}, lane.bytesMax, { granted() {}, progress: () => undefined, giveWay() {} });
  equal(claim.state, 'waiting');
  return claim;
}

/** Makes slow clients take whatever they can of the lane and of the space beside it, so that a stall has to end a call. */
function crowd(lane: Lane) {
  let progress = 0;
  const holder = { granted() {}, progress: () => progress++, giveWay() {} };
  const claims: Claim[] = Array.from({ length: 100 }, () => lane.reserve({}, largeBytes, holder));
  /** What the calls of the real connection hold. */
  return () => claims.reduce((bytes, claim) => bytes - (claim.isGranted ? claim.bytes : 0), lane.usedBytes);
}

test('a sender does not stall while its input waits for its turn', () => {
  const { transit, link, call, pass } = setUp(1);
  call(largeBytes);
  pass(300, 200_000);
  const heldBytes = crowd(transit.requests(largeBytes));
  link.isInputWaiting = true;
  pass(30_000, 0);
  ok(heldBytes() >= largeBytes);
  link.isInputWaiting = false;
  pass(3000, 0);
  equal(heldBytes(), 0);
});

test('a ping does not time out while the input waits for its turn', () => {
  const { http2, pass } = setUp(1);
  pass(300, 20_000);
  http2.tick(8e6);
  http2.isInputWaiting = true;
  http2.tick(9e6);
  equal(http2.failure, '');
  http2.isInputWaiting = false;
  http2.tick(9e6);
  equal(http2.failure, pingTimeoutReason);
});

test('a response may wait long behind the other responses of its connection', () => {
  const { transit, failures, call, pass } = setUp(largeBytes);
  for (let count = 0; count < 10; count++) call(1);
  pass(500, 20_000);
  const lane = transit.responses(largeBytes);
  const heldBytes = crowd(lane);
  pass(30_000, 20_000);
  deepEqual([failures, lane.hasWaiting, heldBytes()], [[], true, 10 * largeBytes]);
  pass(5500, 0);
  equal(heldBytes(), 0);
});

test('a response may wait long in the buffers of its link', () => {
  const { transit, failures, call, pass } = setUp(largeBytes, 16 << 20);
  for (let count = 0; count < 10; count++) call(1);
  pass(500, 20_000);
  const lane = transit.responses(largeBytes);
  const heldBytes = crowd(lane);
  pass(60_000, 20_000);
  deepEqual([failures, lane.hasWaiting, heldBytes() > 0], [[], true, true]);
  pass(5500, 0);
  equal(heldBytes(), 0);
});

test('a request may wait long behind the other requests of its connection', () => {
  const { transit, failures, call, pass } = setUp(1);
  for (const bytes of [largeBytes, 60_000, 60_000, 60_000]) call(bytes);
  pass(1500, 20_000);
  const lane = transit.requests(largeBytes);
  const heldBytes = crowd(lane);
  pass(7000, 20_000);
  deepEqual([failures, lane.hasWaiting, heldBytes() > 0], [[], true, true]);
  pass(2500, 0);
  equal(heldBytes(), 0);
});

test('a request advances while one of its frames takes seconds to arrive', () => {
  const { transit, failures, call, pass } = setUp(1);
  call(largeBytes);
  pass(1500, 20_000);
  const heldBytes = crowd(transit.requests(largeBytes));
  pass(30_000, 3000);
  deepEqual([failures, heldBytes() > 0], [[], true]);
  pass(2500, 0);
  equal(heldBytes(), 0);
});

test('among many TLS connections, the first ones that upload get their full window', () => {
  const transit = new TransitBudget(() => 256 << 20);
  const method: Method = { kind: 'unary', message: (call) => call.reply(noBytes) };
  const grpc = createGrpcServer(new Map([[path, method]]), { transit });
  const host = { pool: new ChunkPool(), nowMs: 0, wake() {} };
  const servers = Array.from({ length: 200 }, () => grpc.connect({ ...host, facts: { peer: '@', secure: true } }));
  const roundTripsOf = (server: (typeof servers)[number]) => {
    const client = new ClientConnection(host);
    const roundTrip = () => {
      client.http2.sender.pump();
      for (const chunk of client.takeOutput()) server.receive(chunk, 0);
      for (const chunk of server.takeOutput()) client.receive(chunk, 0);
    };
    roundTrip();
    const call = client.call(new CallHead(path, 'server'), new Uint8Array(200_000), { message() {}, ended() {} });
    let count = 0;
    for (; !call.ended; count++) roundTrip();
    return count;
  };
  const counts = servers.slice(0, 129).map(roundTripsOf);
  deepEqual(new Set(counts.slice(0, 128)), new Set([2]));
  ok((counts[128] as number) > 10);
  servers[0]?.lost();
  equal(roundTripsOf(servers[129] as (typeof servers)[number]), 2);
});

test('slow uploads step aside for a request that waits', () => {
  const { transit, failures, call, pass } = setUp(1);
  call(1_000_000);
  pass(100, 200_000);
  const other = waitFor(transit.requests(1_000_000));
  pass(1000, 200_000);
  ok(other.isGranted);
  pass(6000, 200_000);
  deepEqual([failures, other.lane.usedBytes], [[], other.bytes]);
});

test('large responses are completed after an odd window has been halved', () => {
  const method: Method = { kind: 'unary', message: (call) => call.reply(new Uint8Array(100_000)) };
  const host = { pool: new ChunkPool(), nowMs: 0, wake() {} };
  const server = createGrpcServer(new Map([[path, method]])).connect({ ...host, facts: { peer: '@', secure: false } });
  const client = new ClientConnection(host, { streamWindowBytes: 65_535, windowsBytesMax: 100_000 });
  const calls = Array.from({ length: 5 }, () =>
    client.call(new CallHead(path, 'server'), noBytes, { message() {}, ended() {} }),
  );
  for (let trips = 0; trips < 20; trips++) {
    for (const chunk of client.takeOutput()) server.receive(chunk, 0);
    server.http2.sender.pump();
    for (const chunk of server.takeOutput()) client.receive(chunk, 0);
  }
  ok(calls.every(({ ended }) => ended));
});
