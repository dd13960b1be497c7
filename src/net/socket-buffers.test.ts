// Proves: the kernel's buffers for client sockets follow the memory limit, and only stalled connections pay for an excess.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { addressOfUrl } from './address.js';
import { bind } from './bind.js';
import { ReceiveQueue } from './receive-queue.js';
import { SocketBuffers } from './socket-buffers.js';
import { type SocketOptions, socketOptions } from './socket-options.js';

const [kib, mib] = [2 ** 10, 2 ** 20];

class FakeSocket extends EventEmitter {
  bytesRead = 0;
  acknowledgedBytes = 0;
  queuedBytes = 0;
  unsentBytesMax = 0;
  isDiscarded = false;
  isReset = false;

  destroy(): void {
    this.isReset = this.isDiscarded;
    this.emit('close');
  }
}

const fakeOptions: SocketOptions = {
  limitReceived() {},
  hasPeerClosed: () => false,
  limitUnsent: (socket, bytes) => void Object.assign(socket, { unsentBytesMax: bytes }),
  queuedBytes: (socket) => (socket as FakeSocket).queuedBytes,
  acknowledgedBytes: (socket) => (socket as FakeSocket).acknowledgedBytes,
  discardOnClose: (socket) => void Object.assign(socket, { isDiscarded: true }),
};

function setUp() {
  const world = { limitBytes: 256 * mib, nowMs: 0, resets: 0 };
  const buffers = new SocketBuffers({
    limitBytes: () => world.limitBytes,
    nowMs: () => world.nowMs,
    onReset: () => world.resets++,
    loadOptions: () => fakeOptions,
  });
  const add = (count: number, queuedBytes = 0) =>
    Array.from({ length: count }, () => {
      const socket = Object.assign(new FakeSocket(), { queuedBytes });
      buffers.add(socket);
      return socket;
    });
  const pass = (ms: number, onCheck = () => {}) => {
    for (const endMs = world.nowMs + ms; world.nowMs < endMs; world.nowMs += 200) {
      onCheck();
      buffers.check();
    }
  };
  return { world, add, pass };
}

const limitsOf = (sockets: FakeSocket[]) => [...new Set(sockets.map(({ unsentBytesMax }) => unsentBytesMax))];
const resetsOf = (sockets: FakeSocket[]) => sockets.filter(({ isReset }) => isReset).length;

test('the share of each socket follows their number and the memory limit', () => {
  const { world, add, pass } = setUp();
  const first = add(2);
  pass(200);
  deepEqual(limitsOf(first), [0]);
  const more = add(126);
  equal(more.at(-1)?.unsentBytesMax, 64 * kib);
  pass(200);
  deepEqual(limitsOf([...first, ...more]), [64 * kib]);
  world.limitBytes *= 4;
  pass(200);
  deepEqual(limitsOf([...first, ...more]), [256 * kib]);
  for (const socket of more) socket.destroy();
  pass(200);
  deepEqual(limitsOf(first), [0]);
});

test('in a crowd, the receive queue of a client that connects and uploads never shrinks', () => {
  const { add, pass } = setUp();
  add(3000);
  const queue = ReceiveQueue.of(add(1)[0] as FakeSocket);
  const sizes = new Set([queue.bytesMax]);
  for (let round = 0; round < 10; round++)
    for (const input of ['held', 'reserved', 'open'] as const) {
      queue.input = input;
      add(50);
      pass(200);
      sizes.add(queue.bytesMax);
    }
  deepEqual([...sizes], [128 * kib]);
});

test('the receive queues of a crowd stay within a quarter of the limit, whatever they have carried', () => {
  for (const count of [513, 1024, 2048, 5000]) {
    const queues = setUp().add(count).map(ReceiveQueue.of);
    for (const queue of queues) for (const input of ['reserved', 'open'] as const) queue.input = input;
    const totalBytes = queues.reduce((sum, { bytesMax }) => sum + bytesMax, 0);
    ok(totalBytes <= 64 * mib, `${count} queues may take ${totalBytes} bytes`);
  }
});

test('stalled connections stay while their queues fit', () => {
  const { world, add, pass } = setUp();
  add(1024, 64 * kib);
  pass(60_000);
  equal(world.resets, 0);
});

test('an excess resets just enough stalled connections, and no idle or slow one', () => {
  const { world, add, pass } = setUp();
  const [idle, readers, senders, frozen] = [add(3000), add(300, 64 * kib), add(300, 64 * kib), add(600, 64 * kib)];
  const moveSlowly = () => {
    if (world.nowMs % 2000 !== 0) return;
    for (const socket of readers) socket.acknowledgedBytes++;
    for (const socket of senders) socket.bytesRead++;
  };
  pass(2800, moveSlowly);
  equal(world.resets, 0);
  pass(20_000, moveSlowly);
  deepEqual([idle, readers, senders, frozen].map(resetsOf), [0, 0, 0, 1200 - 1024]);
});

test('a connection whose input waits for its turn has not stalled', () => {
  const { world, add, pass } = setUp();
  const reader = { isWaiting: true, servedCount: 0 };
  for (const socket of add(1200, 64 * kib)) ReceiveQueue.of(socket).reader = reader;
  pass(20_000);
  equal(world.resets, 0);
  reader.isWaiting = false;
  pass(20_000, () => reader.servedCount++);
  equal(world.resets, 0);
  pass(4000);
  equal(world.resets, 1200 - 1024);
});

test('a connection with one small message on its way is not reset', () => {
  const { add, pass } = setUp();
  const [renewing, frozen] = [add(1, 2 * kib), add(2000, 64 * kib)];
  pass(20_000);
  deepEqual([renewing, frozen].map(resetsOf), [0, 2000 - 1023]);
});

test('far above the budget, a short stall is enough', () => {
  const { add, pass } = setUp();
  const frozen = add(4000, 64 * kib);
  pass(400);
  equal(resetsOf(frozen), 4000 - 1536);
});

const options = socketOptions();

test('the kernel limits, reports and discards the queue of a real socket', { skip: !options }, async (t) => {
  ok(options);
  const accepted = new EventEmitter();
  const { server, address } = await bind(addressOfUrl('http://127.0.0.1:0'), (each) => accepted.emit('socket', each));
  const client = connect(address.port, address.host).pause();
  t.after(() => [server.close(), client.destroy()]);
  const [socket] = (await once(accepted, 'socket')) as [Socket];
  options.limitUnsent(socket, 16 * kib);
  socket.on('error', () => {}).write(Buffer.alloc(16 * mib));
  while (options.acknowledgedBytes(socket) === 0) await new Promise((resolve) => setTimeout(resolve, 10));
  const queuedBytes = options.queuedBytes(socket);
  ok(queuedBytes > 0 && queuedBytes < 256 * kib, `${queuedBytes}`);
  options.discardOnClose(socket);
  socket.destroy();
  equal(options.queuedBytes(socket), 0);
  let receivedBytes = 0;
  client.on('error', () => {}).on('data', ({ length }) => (receivedBytes += length));
  await new Promise((resolve) => client.resume().on('close', resolve));
  ok(receivedBytes < 16 * mib);
});

test('a limited receive queue does not grow while it is read quickly', { skip: !options }, async (t) => {
  ok(options);
  const accepted = new EventEmitter();
  const { server, address } = await bind(addressOfUrl('http://127.0.0.1:0'), (each) => accepted.emit('socket', each));
  const client = connect(address.port, address.host).on('error', () => {});
  const [socket] = (await once(accepted, 'socket')) as [Socket];
  t.after(() => [server.close(), client.destroy(), socket.destroy()]);
  options.limitReceived(socket, 128 * kib);
  let queuedBytesMax = 0;
  socket.on('data', () => (queuedBytesMax = Math.max(queuedBytesMax, options.queuedBytes(socket))));
  client.end(Buffer.alloc(16 * mib));
  await once(socket, 'end');
  ok(queuedBytesMax <= 256 * kib, `${queuedBytesMax}`);
});
