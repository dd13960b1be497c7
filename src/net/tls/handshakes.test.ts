// Proves: the starts of handshakes count as long as they take, and a ClientHello is bounded however it arrives.
import { deepEqual, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { ofServer, trusting } from '../fixtures/tls-files.js';
import { Handshakes } from './handshakes.js';

async function start(t: TestContext, onHello = () => {}) {
  const outcomes: string[] = [];
  const accepted: Socket[] = [];
  const handshakes = new Handshakes(
    ofServer,
    { timeoutMs: 1e6, checksAddresses: false },
    {
      protocols() {
        onHello();
        return ['h2'];
      },
      secured: () => void outcomes.push('secured'),
      failed: ({ error }) => void outcomes.push(error),
      unreadable() {},
    },
  );
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    accepted.push(socket);
    handshakes.begin(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    for (const socket of accepted) socket.destroy();
    server.close();
  });
  const dial = () => connect({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', noDelay: true });
  return { outcomes, accepted, dial: () => dial().on('error', () => {}) };
}

const secure = (socket: Socket, padding: string[] = []) =>
  connectTls({ ...trusting, socket, servername: 'localhost', ALPNProtocols: ['h2', ...padding] }).on('error', () => {});

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await new Promise(setImmediate);
}

test('handshakes that take 10 ms each start a few at a time', async (t) => {
  let nowMs = 0;
  const { outcomes, accepted, dial } = await start(t, () => (nowMs += 10));
  t.mock.method(performance, 'now', () => nowMs);
  secure(dial());
  const sockets = Array.from({ length: 40 }, dial);
  await until(() => outcomes.length === 1 && accepted.length === 41);
  for (const socket of sockets) secure(socket);
  let [beforeMs, longestMs] = [nowMs, 0];
  await until(() => {
    [beforeMs, longestMs] = [nowMs, Math.max(longestMs, nowMs - beforeMs)];
    return outcomes.length === 41;
  });
  ok(longestMs > 0 && longestMs <= 30, `${longestMs} ms in one turn`);
});

const tooLong = 'tls: ClientHello is longer than 16384 bytes';

test('a ClientHello of 14 KB is accepted, and one of 20 KB is refused', async (t) => {
  const { outcomes, dial } = await start(t);
  for (const [i, kilobytes] of [12, 18].entries()) {
    secure(dial(), Array(4 * kilobytes).fill('x'.repeat(249)));
    await until(() => outcomes.length > i);
  }
  deepEqual(outcomes, ['secured', tooLong]);
});

test('a long ClientHello that arrives byte by byte is refused by its header', async (t) => {
  const { outcomes, accepted, dial } = await start(t);
  const socket = dial();
  for (const [i, byte] of [0x16, 3, 1, 0x40, 0, 1, 0, 0xea, 0x60].entries()) {
    socket.write(Uint8Array.of(byte));
    await until(() => (accepted[0]?.bytesRead ?? 0) > i || outcomes.length > 0);
  }
  socket.end();
  await until(() => outcomes.length > 0);
  deepEqual(outcomes, [tooLong]);
});
