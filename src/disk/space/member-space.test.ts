// Proves: space that is freed between two measurements counts at once, so a disarmed alarm is not raised again.
import { equal, ok } from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import { nodeIo } from '../node-io.js';
import { MemberSpace } from './member-space.js';
import { mebibyte } from './volume.js';

/** A disk of 64 MiB, of which 2 MiB are the margin. */
function spaceOf(t: TestContext, freeMebibytes: number) {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-space-'));
  mkdirSync(join(dataDir, 'member'));
  const stats = { type: 0, bsize: mebibyte, blocks: 64, bavail: freeMebibytes, files: 1000, ffree: 1000 };
  const options = { dataDir, walDir: '', reserveBytes: -1, log: silentLogger, counters: new DiskCounters() };
  const space = new MemberSpace({ ...options, io: { ...nodeIo, volumeNow: () => stats } });
  const values = { sizeBytes: () => 0, appendedBytes: 0, unwrittenBytes: 0 };
  space.start({ values, writer: { unwrittenBytes: 0 }, trimmer: { wantsSnapshot: false, trimIfLow() {} } });
  t.after(() => {
    space.close();
    rmSync(dataDir, { recursive: true });
  });
  return { space, stats, values };
}

test('a shortage ends as soon as there is room', async (t) => {
  const { space, stats } = spaceOf(t, 3);
  equal(space.admits(mebibyte), false);
  ok(space.shortage);
  await Promise.resolve();
  stats.bavail = 40;
  ok(space.admits(10));
  equal(space.shortage, undefined);
});

test('a request stops counting once it is written, even if it was deleted before the next measurement', (t) => {
  const { space, values } = spaceOf(t, 40);
  ok(space.admits(18 * mebibyte));
  equal(space.admits(18 * mebibyte), false);
  values.appendedBytes += 18 * mebibyte;
  ok(space.admits(18 * mebibyte));
});

test('a member waits for space after a snapshot that did not fit, until the disk has more', async (t) => {
  const { space, stats } = spaceOf(t, 3);
  const isWaiting = async () => {
    await new Promise(setImmediate);
    ok(space.headroom > -1);
    return space.isWaiting;
  };
  space.onSnapshotRejected();
  equal(await isWaiting(), true);
  stats.bavail = 40;
  equal(await isWaiting(), false);
});
