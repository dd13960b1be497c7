// Proves: an output that takes no more lines loses them, and reports how many once it takes lines again.
import { deepEqual, equal } from 'node:assert/strict';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { until } from '../../net/fixtures/peers.js';
import { bufferBytesMax, DroppedLines, LogStream } from './log-sink.js';
import { LogWriter } from './log-writer.js';

const line = `${'x'.repeat((1 << 18) - 1)}\n`;

test('a reader that does not read', async () => {
  const stuck: (() => void)[] = [];
  const stream = new Writable({ write: (_chunk, _encoding, done) => void stuck.push(done) });
  const reports: unknown[] = [];
  const sink = new LogStream(stream, new DroppedLines((loss) => reports.push(loss)));
  const fitting = bufferBytesMax / line.length + 1;
  for (let i = 0; i < fitting + 7; i++) sink.write(line);
  equal(stream.writableLength, fitting * line.length);
  await until(() => {
    for (const done of stuck.splice(0)) done();
    return stream.writableLength === 0 && reports.length > 0;
  }, 'the report');
  deepEqual(reports, [{ lines: 7, error: undefined }]);
});

class CountedLosses extends DroppedLines {
  failures = 0;

  override add(lines: number, error?: string): void {
    this.failures++;
    super.add(lines, error);
  }
}

test('a disk that fails for a while', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-sink-'));
  const path = join(dir, 'log');
  const file = { fd: openSync(path, 'a'), size: 0 };
  const good = file.fd;
  file.fd = openSync(path, 'r');
  const reports: unknown[] = [];
  const losses = new CountedLosses((loss) => reports.push(loss));
  const writer = new LogWriter(file, losses);
  writer.write('1\n');
  writer.write('2\n');
  await until(() => losses.failures === 2, 'both failures');
  closeSync(file.fd);
  file.fd = good;
  writer.write('3\n');
  await until(() => reports.length > 0, 'the report');
  deepEqual(reports, [{ lines: 2, error: 'EBADF: bad file descriptor, write' }]);
  equal(readFileSync(path, 'utf8'), '3\n');
  closeSync(good);
  rmSync(dir, { recursive: true });
});
