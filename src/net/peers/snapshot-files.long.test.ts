// Proves: a value that is larger than the largest request between peers passes a file transfer, and many small ones pass
// in a few buffers.
import { deepEqual, ok } from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { noBytes, text } from '../../base/bytes.js';
import { checksum } from '../../disk/checksum.js';
import { ExportedFiles } from '../../disk/snapshot/exported-files.js';
import { IncomingFiles } from '../../disk/snapshot/incoming-files.js';
import { committed, openStoredValues } from '../../disk/values/stored-values.js';
import { servePeer } from '../../sim/machine/peer-process.js';
import { type FileTransport, receiveFiles, sendFiles } from './snapshot-files.js';

/** Checks that the first file arrives intact, and returns the number of buffers in which chunks were sent. */
async function transfer(t: TestContext, count: number, valueBytes: number): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-transfer-'));
  const onFatal = (cause: unknown) => Promise.reject(cause);
  const values = openStoredValues(join(folder, 'values'), { onFatal });
  t.after(() => values.close().then(() => rmSync(folder, { recursive: true })));
  for (let i = 0; i < count; i++) values.append(2 + i, 0, false, new Uint8Array(valueBytes).fill(7 + i));
  await committed(values);
  const intake = IncomingFiles.in(values.io, folder);
  const buffers = new Set<ArrayBufferLike>();
  const post: FileTransport['post'] = (path, headers, body = noBytes) =>
    new Promise((resolve, reject) =>
      servePeer(
        (exchange) => receiveFiles(exchange, intake),
        { method: 'POST', path, headers, body, timeoutMs: 0 },
        (response) => (response.status === 200 ? resolve(response.body) : reject(new Error(text(response.body)))),
      ),
    );
  await sendFiles(ExportedFiles.of(values, join(folder, 'index'), onFatal) as ExportedFiles, {
    post(path, headers, body = noBytes) {
      buffers.add(body.buffer);
      return post(path, headers, body);
    },
    pace: async () => {},
  });
  const path = values.files?.all[0]?.path ?? '';
  const [sent, received] = [readFileSync(path), readFileSync(join(intake.folder, basename(path)))];
  deepEqual(
    [received.length, checksum(received, 0, received.length, 0)],
    [sent.length, checksum(sent, 0, sent.length, 0)],
  );
  return buffers.size;
}

test('a value of 65 MiB passes a file transfer', async (t) => {
  await transfer(t, 1, 65 << 20);
});

test('more than a hundred chunks share a few buffers', async (t) => {
  const buffers = await transfer(t, 20_000, 3000);
  ok(buffers < 50, `${buffers} buffers`);
});
