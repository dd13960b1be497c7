// Proves: a short write blocks the thread only while no long writes show that many clients are being served,
// and never while the member must send heartbeats.
import { deepEqual } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeDisk } from './node-disk.js';

test('short writes between long ones go to the thread pool', async (t) => {
  // The disk always seems fast.
  t.mock.method(performance, 'now', () => 0);
  t.mock.getter(performance.nodeTiming, 'idleTime', () => 0);
  const folder = mkdtempSync(join(tmpdir(), 'quorate-disk-'));
  t.after(() => rmSync(folder, { recursive: true }));
  let mayBlock = true;
  const file = new NodeDisk({ unsafeNoFsync: true, mayBlock: () => mayBlock }).open(join(folder, 'file'));
  const blocks = async (length: number) => {
    let isDone = false;
    const done = new Promise<void>((resolve) =>
      file.write(new Uint8Array(length), length, 0, () => {
        isDone = true;
        resolve();
      }),
    );
    // Only a blocking write ends before the event loop has turned.
    await Promise.resolve();
    const blocked = isDone;
    await done;
    return blocked;
  };
  const blocked: boolean[] = [];
  for (const length of [100, 100, 100, 10_000, 100, 10_000, 100, 100, 100, 100]) blocked.push(await blocks(length));
  mayBlock = false;
  blocked.push(await blocks(100));
  file.close();
  deepEqual(blocked, [false, true, true, false, false, false, false, false, false, true, false]);
});
