// Proves: a snapshot is written as it was sent, however it is cut into pieces, and one that is damaged or incomplete is refused.
import { equal, ok, rejects } from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { ReceivedSnapshot } from './received-snapshot.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-received-'));
after(() => rmSync(home, { recursive: true }));
const mebibyte = 1 << 20;

function snapshotOf(databaseBytes: number): Buffer {
  const database = randomBytes(databaseBytes);
  return Buffer.concat([database, createHash('sha256').update(database).digest()]);
}

async function receive(sent: Buffer, pieceBytes = 32 << 10) {
  const path = join(home, 'snapshot');
  const file = await open(path, 'w');
  let writes = 0;
  const write = (bytes: Buffer) => {
    writes++;
    return file.writeFile(bytes);
  };
  try {
    const snapshot = new ReceivedSnapshot({ write, sync: () => file.sync() });
    for (let at = 0; at < sent.length; at += pieceBytes) await snapshot.add(sent.subarray(at, at + pieceBytes));
    await snapshot.finish();
    return { saved: readFileSync(path), writes };
  } finally {
    await file.close();
  }
}

test('the file has what was sent, and takes one write for each mebibyte', async () => {
  for (const bytes of [512, mebibyte - 512, mebibyte, mebibyte + 512, 2 * mebibyte]) {
    const sent = snapshotOf(bytes);
    for (const pieceBytes of [1009, 32 << 10, 3 * mebibyte]) {
      const { saved, writes } = await receive(sent, pieceBytes);
      ok(saved.equals(sent), `${bytes} in pieces of ${pieceBytes}`);
      equal(writes, Math.floor(bytes / mebibyte) + 1);
    }
  }
});

test('a changed byte is found wherever it is', async () => {
  const sent = snapshotOf(mebibyte + 512);
  for (const at of [0, mebibyte - 1, mebibyte, mebibyte + 31, mebibyte + 32, sent.length - 33, sent.length - 1]) {
    const changed = Buffer.from(sent);
    changed.writeUInt8(sent.readUInt8(at) ^ 1, at);
    await rejects(receive(changed), /checksum mismatch/);
  }
});

test('a snapshot that ends early is refused', async () => {
  const sent = snapshotOf(2 * mebibyte);
  for (const length of [0, 31, mebibyte, 2 * mebibyte, sent.length - 1])
    await rejects(receive(sent.subarray(0, length)), /checksum not found/);
  for (const length of [32, mebibyte + 32]) await rejects(receive(sent.subarray(0, length)), /checksum mismatch/);
});
