// Proves: a server does not read a client that leaves megabytes of replies unread. A client always reads, because two
// sides that wait for each other would wait forever.
import { equal } from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { noBytes } from '../base/bytes.js';
import type { Connection } from '../wire/http2/connection.js';
import { defaultSendLimits } from '../wire/http2/limits.js';
import type { Stream } from '../wire/http2/stream.js';
import { type Http2Machine, Http2Socket } from './http2-socket.js';
import { Turn } from './turn.js';

/** A socket whose peer takes nothing until `accept` is called. */
class UnreadSocket extends Duplex {
  accept = () => {};
  setNoDelay(): void {}
  override _read(): void {}
  override _write(_bytes: Buffer, _encoding: string, done: () => void): void {
    this.accept = done;
  }
}

/** A machine with 2 MB of output. */
function machineOf(isServer: boolean): Http2Machine<Stream> {
  const output = { pendingBytes: 0, written() {} };
  const sender = { blocked: false, queuedBytes: 0, output, limits: defaultSendLimits, pump() {} };
  const http2 = { isServer, sender, finished: false } as unknown as Connection<Stream>;
  let chunks = [new Uint8Array(2_000_000)];
  const takeOutput = () => {
    const taken = chunks;
    chunks = [];
    return taken;
  };
  return { http2, takeOutput, receive() {}, tick() {}, lost() {}, drain() {} };
}

for (const isServer of [true, false])
  test(`${isServer ? 'a server' : 'a client'} whose peer does not read`, async () => {
    const socket = new UnreadSocket();
    // The clock makes every chunk look slow, so that the connection also yields to others.
    let nowMs = 0;
    const held = new Http2Socket(
      socket as unknown as Socket,
      new Turn(),
      () => (nowMs += 10),
      () => {},
    );
    held.attach(machineOf(isServer));
    held.receive(noBytes);
    held.flush();
    held.receive(noBytes);
    await new Promise(setImmediate);
    equal(socket.isPaused(), isServer);
    socket.accept();
    await new Promise(setImmediate);
    equal(socket.isPaused(), false);
  });

test('a connection that is finished sends all of its last response', () => {
  for (let parts = 1; parts < 10; parts++) {
    let sent = 0;
    const socket = new UnreadSocket();
    socket._write = (bytes, _, done) => {
      sent += bytes.length;
      done();
    };
    const output = { pendingBytes: 0, written() {} };
    const pump = () => {
      output.pendingBytes++;
      http2.finished = --http2.sender.queuedBytes === 0;
    };
    const http2 = {
      sender: { queuedBytes: parts, output, limits: defaultSendLimits, pump },
      finished: false,
      failure: '',
    };
    const takeOutput = () => {
      const bytes = new Uint8Array(output.pendingBytes);
      output.pendingBytes = 0;
      return [bytes];
    };
    const held = new Http2Socket(
      socket as unknown as Socket,
      new Turn(),
      () => 0,
      () => {},
    );
    held.attach({ ...machineOf(true), http2: http2 as unknown as Connection<Stream>, takeOutput });
    for (let turn = 0; turn < 4; turn++) held.flush();
    equal(sent, parts);
    equal(socket.writableEnded, true);
  }
});
