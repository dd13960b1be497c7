// Proves: a connection is charged for its largest read and write, and those that were quiet longest make room.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import type { ProcessMemory } from './buffer-policy.js';
import { TlsBuffers } from './tls-buffers.js';

function port(budgetBytes: number, memory?: ProcessMemory, nowMs = () => Date.now()) {
  const buffers = new TlsBuffers(
    () => budgetBytes,
    () => {},
    memory,
    nowMs,
  );
  const sockets: Duplex[] = [];
  const connect = (leave = (socket: Duplex): unknown => socket.destroy()) => {
    const socket = new Duplex({
      read() {},
      write: (_chunk, _encoding, done) => done(),
      writev: (_chunks, done) => done(),
    });
    const beneath = { bytesRead: 0 };
    buffers.observe(socket, beneath, () => leave(socket));
    sockets.push(socket);
    return {
      socket,
      send: (bytes: number) => socket.write(Buffer.alloc(bytes)),
      receive(bytes: number) {
        beneath.bytesRead += bytes;
        socket.push('a record');
      },
    };
  };
  const open = async () => {
    await new Promise(setImmediate);
    return sockets.map(({ destroyed }) => (destroyed ? '-' : 'o')).join('');
  };
  const poll = (bytes = budgetBytes) => {
    budgetBytes = bytes;
    buffers.checkBudget();
  };
  return { connect, open, poll };
}

test('small messages cost nothing, and a message of any size can be sent', async () => {
  const { connect, open } = port(0);
  const { send, receive } = connect();
  for (let i = 0; i < 100; i++) for (const carry of [send, receive]) carry(4000);
  connect().send(1e6);
  equal(await open(), 'oo');
});

test('the connection that has not needed its buffers for longest is closed', async () => {
  const { connect, open } = port(200_000);
  const [first, second, third] = [connect(), connect(), connect()];
  for (const { send } of [first, second, first]) send(50_000);
  equal(await open(), 'ooo');
  third.receive(50_000);
  equal(await open(), 'o-o');
  third.socket.cork();
  for (let i = 0; i < 10; i++) third.send(1000);
  third.socket.uncork();
  equal(await open(), '--o');
});

test('a closed connection gives back its room', async () => {
  const { connect, open } = port(200_000);
  const [first, second] = [connect(), connect()];
  for (const { send } of [first, second]) send(50_000);
  await once(second.socket.destroy(), 'close');
  connect().send(50_000);
  equal(await open(), 'o-o');
});

/** Memory is short above 550 MB. */
function measured(bytes: number) {
  const memory = {
    bytes,
    measurements: 0,
    limitBytes: () => 1000e6,
    anonymousBytes() {
      memory.measurements++;
      return memory.bytes;
    },
    trim() {},
  };
  return memory;
}

test('a shortage is found within 50 ms, and the checks end when the connections have left', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const memory = measured(550e6);
  const { connect, open } = port(0, memory);
  const connections = [connect(), connect(), connect(), connect()];
  for (const { send } of connections) send(50_000);
  t.mock.timers.tick(50);
  equal(await open(), 'oooo');
  memory.bytes += 150_000;
  t.mock.timers.tick(50);
  equal(await open(), '--oo');
  for (const { socket } of connections) socket.destroy();
  await open();
  const { measurements } = memory;
  for (let i = 0; i < 5; i++) t.mock.timers.tick(50);
  equal(memory.measurements, measurements);
});

test('a connection that is slow to close spares the others for a second', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const { connect, open } = port(0, measured(550e6 + 1));
  for (const { send } of [connect(() => {}), connect(), connect()]) send(50_000);
  for (let i = 0; i < 20; i++) t.mock.timers.tick(50);
  equal(await open(), 'ooo');
  t.mock.timers.tick(50);
  equal(await open(), 'o-o');
});

test('a budget that has shrunk is enforced by the next poll, without any traffic', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  for (const memory of [undefined, measured(600e6)]) {
    const { connect, open, poll } = port(300_000, memory);
    for (const { send } of [connect(), connect(), connect()]) send(50_000);
    poll();
    equal(await open(), 'ooo');
    poll(200_000);
    equal(await open(), '-oo');
  }
});

test('polls do not shorten the pause after a slow trim', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  // A trim of this length is followed by a pause of 800 ms.
  const trimMs = 200;
  let trims = 0;
  const memory = { ...measured(0), anonymousBytes: () => 600e6, trim: () => void trims++ };
  const { connect, poll } = port(0, memory, () => Date.now() + trimMs * trims);
  connect().send(50_000);
  for (let i = 0; i < 3; i++) {
    t.mock.timers.tick(250);
    poll();
  }
  equal(trims, 1);
  t.mock.timers.tick(50);
  equal(trims, 2);
});
