// Proves: a connection is charged for its largest read and write, and those that were quiet longest make room.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { KeptBuffers } from './kept-buffers.js';

function port(roomBytes: number) {
  const buffers = new KeptBuffers(
    () => roomBytes,
    () => {},
  );
  const sockets: Duplex[] = [];
  const connect = () => {
    const socket = new Duplex({
      read() {},
      write: (_chunk, _encoding, done) => done(),
      writev: (_chunks, done) => done(),
    });
    const beneath = { bytesRead: 0 };
    buffers.observe(socket, beneath, () => socket.destroy());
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
  return { connect, open };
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
