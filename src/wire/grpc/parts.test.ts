// Proves: a client that accepts large messages in parts gets every byte once and in order, and buffers none of them.
// No DATA frame has bytes of two messages.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Pipe } from '../../server/fixtures/pipe.js';
import { readFrames } from '../fixtures/raw-frames.js';
import { frameType } from '../http2/protocol.js';
import { CallHead, type ClientCall, type ClientEvents } from './client-call.js';
import { createGrpcServer } from './server.js';
import { type Call, grpcCode, type Method } from './service.js';

const path = '/test.Large/Answers';
const head = new CallHead(path, 'localhost');

/** Stores its calls, so that the test can answer them. */
class Responding implements Method {
  readonly kind = 'bidi';
  readonly calls: Call[] = [];
  open(call: Call): void {
    this.calls.push(call);
  }
  message(): void {}
  halfClosed(): void {}
}

class Taker implements ClientEvents {
  messages: Bytes[] = [];
  partBytesMost = 0;
  partsTaken = 0;
  status = '';
  #parts: Bytes[] = [];
  onPart = (_call: ClientCall) => {};

  message(_call: ClientCall, bytes: Bytes, start: number, end: number): void {
    this.messages.push(bytes.slice(start, end));
  }

  part(call: ClientCall, bytes: Bytes, start: number, end: number): void {
    this.#parts.push(bytes.slice(start, end));
    this.partsTaken++;
    this.partBytesMost = Math.max(this.partBytesMost, end - start);
    if (call.partBytesLeft === 0) this.messages.push(concatBytes(this.#parts.splice(0)));
    this.onPart(call);
  }

  ended(_call: ClientCall, code: number, text: string): void {
    this.status = `${code} ${text}`;
  }
}

function setUp() {
  const method = new Responding();
  const pipe = new Pipe(createGrpcServer(new Map([[path, method]])));
  const taker = new Taker();
  const call = pipe.client.open(head, taker);
  pipe.settle();
  return { pipe, taker, call, serverCall: method.calls[0] as Call };
}

/** Bytes without repeating sections. */
function filled(length: number): Bytes {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) bytes[at] = (at * 2_654_435_761) >>> 24;
  return bytes;
}

test('with any chunks and pauses, every message arrives whole and in order', () => {
  forSeeds(60, (random) => {
    const { pipe, taker, call, serverCall } = setUp();
    const sizes = Array.from({ length: 6 }, () => random.below(random.oneIn(2) ? 2_000 : 900_000));
    const messages = sizes.map(filled);
    taker.onPart = () => {
      if (random.oneIn(4)) call.pause();
    };
    for (const message of messages) serverCall.send(message);
    serverCall.end();
    while (pipe.step(random) || call.paused) {
      if (call.paused && random.oneIn(3)) call.resume();
    }
    equal(taker.status, '0 ');
    deepEqual(
      taker.messages.map((message) => message.length),
      sizes,
    );
    ok(taker.messages.every((message, i) => Buffer.compare(message, messages[i] as Bytes) === 0));
  });
});

test('each message begins a DATA frame, however it is sent and whenever the client reads', () => {
  forSeeds(30, (random) => {
    const { pipe, taker, serverCall } = setUp();
    const output: Bytes[] = [];
    const takeOutput = pipe.server.takeOutput.bind(pipe.server);
    pipe.server.takeOutput = () => {
      const chunks = takeOutput();
      for (const chunk of chunks) output.push(chunk.slice());
      return chunks;
    };
    const messages = Array.from({ length: 30 }, () => filled(random.below(random.pick([2, 50, 3000, 3000, 400_000]))));
    for (const message of messages) {
      if (random.oneIn(3)) {
        const cut = random.below(message.length + 1);
        serverCall.beginMessage(message.length);
        serverCall.sendPart(message.subarray(0, cut));
        serverCall.sendPart(message.subarray(cut));
      } else serverCall.send(message, 0, message.length, random.oneIn(2));
      if (random.oneIn(5)) pipe.step(random);
    }
    pipe.settle();
    deepEqual(taker.messages, messages);
    const frameEnds = new Set<number>();
    let end = 0;
    for (const { type, payload } of readFrames(concatBytes(output))) {
      if (type === frameType.data) end += payload.length;
      frameEnds.add(end);
    }
    end = 0;
    for (const { length } of messages) {
      end += 5 + length;
      ok(frameEnds.has(end), `a frame continues after the message that ends at ${end}`);
    }
  });
});

test('a message of many megabytes is never buffered', () => {
  const { pipe, taker, serverCall } = setUp();
  const bytes = filled(1 << 20);
  serverCall.beginMessage(40 << 20);
  let heldMost = 0;
  for (let sent = 0; sent < 40; sent++) {
    serverCall.sendPart(bytes);
    while (pipe.step()) heldMost = Math.max(heldMost, pipe.client.heldBytes);
  }
  serverCall.end();
  pipe.settle();
  equal(taker.status, '0 ');
  equal(taker.messages[0]?.length, 40 << 20);
  ok(taker.partsTaken > 40);
  ok(heldMost < 1_024, `${heldMost} bytes were held`);
});

test('a stream that ends in the middle of a message is an error', () => {
  const { pipe, taker, serverCall } = setUp();
  serverCall.beginMessage(1 << 20);
  serverCall.sendPart(filled(600_000));
  serverCall.end();
  pipe.settle();
  equal(taker.status, `${grpcCode.internal} unexpected EOF`);
  deepEqual(taker.messages, []);
  ok(taker.partsTaken > 0);
});

test('a server stream that fails in the middle of a message is reset, so that its client may retry', () => {
  const calls: Call[] = [];
  const method: Method = { kind: 'serverStream', message: (call) => void calls.push(call) };
  const [pipe, taker] = [new Pipe(createGrpcServer(new Map([[path, method]]))), new Taker()];
  const call = pipe.client.open(head, taker);
  call.send(filled(1));
  call.halfClose();
  pipe.settle();
  const serverCall = calls[0] as Call;
  serverCall.beginMessage(1000);
  serverCall.sendPart(filled(600));
  pipe.settle();
  serverCall.fail(grpcCode.unavailable, 'no leader');
  pipe.settle();
  match(taker.status, /^14 .*REFUSED_STREAM/);
});

test('large messages that must wait take turns with the same memory, and their sender may reuse its own', () => {
  const { pipe, taker, serverCall } = setUp();
  const buffers = new Set<ArrayBufferLike>();
  const message = filled(900_000);
  for (let i = 0; i < 10; i++) {
    const reused = message.slice();
    serverCall.send(reused);
    reused.fill(0);
    for (const stream of pipe.server.http2.sender.waiting()) for (const { buffer } of stream.queue) buffers.add(buffer);
    pipe.settle();
    equal(Buffer.compare(taker.messages[i] as Bytes, message), 0);
  }
  const bytes = buffers.values().reduce((sum, { byteLength }) => sum + byteLength, 0);
  ok(bytes > 0 && bytes < 2 * message.length, `${bytes} bytes`);
});
