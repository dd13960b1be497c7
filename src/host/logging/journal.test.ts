// Proves: the journal gets its header, and each line with its priority. While it cannot be reached, lines go to the
// fallback, and afterwards to the journal again.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import type { Level } from '../../base/logger.js';
import { until } from '../../net/fixtures/peers.js';
import { Journal } from './journal.js';
import { DroppedLines } from './log-sink.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-journal-'));
after(() => rmSync(dir, { recursive: true }));
const noLosses = new DroppedLines(() => {});

async function journald(path: string) {
  const sockets: Socket[] = [];
  let received = '';
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.push(socket);
    // Half-close the socket, as systemd does.
    socket.end();
    socket.on('data', (chunk) => {
      received += chunk;
    });
  });
  await once(server.listen(path), 'listening');
  const stop = () => {
    for (const socket of sockets) socket.destroy();
    server.close();
  };
  return { received: () => received, stop };
}

test('lines and priorities', { skip: process.platform === 'win32' }, async () => {
  const path = join(dir, 'stdout');
  const fallback: string[] = [];
  const first = await journald(path);
  const journal = new Journal({ write: (line) => void fallback.push(line) }, noLosses, path);
  const levels: readonly Level[] = ['debug', 'info', 'warn', 'error', 'fatal'];
  for (const level of levels) journal.write(`${level}\n`, level);
  await until(() => first.received().includes('fatal\n'), 'the lines');
  journal.write('trace\nstep\n', 'error');
  await until(() => first.received().includes('step\n'), 'the stack trace');
  const header = `${basename(process.argv[1] ?? '', '.js')}\n\n6\n1\n0\n0\n0\n`;
  equal(first.received(), `${header}<7>debug\n<6>info\n<4>warn\n<3>error\n<2>fatal\n<3>trace\n<3>step\n`);

  first.stop();
  await until(() => {
    journal.write('alone\n', 'info');
    return fallback.length > 0;
  }, 'the fallback');
  const again = await journald(path);
  await until(() => {
    journal.write('back\n', 'info');
    return again.received().includes('<6>back\n');
  }, 'the journal again');
  again.stop();
});

test('lines that the journal has not got when the process ends go to the fallback', () => {
  const fallback: string[] = [];
  const journal = new Journal({ write: (line) => void fallback.push(line) }, noLosses, dir);
  journal.write('last\n', 'info');
  journal.flush();
  deepEqual(fallback, ['last\n']);
});

test('a machine without a journal is refused', () => {
  throws(() => new Journal({ write: () => {} }, noLosses, join(dir, 'none')), /^Error: can't find journal \(dial unix/);
});
