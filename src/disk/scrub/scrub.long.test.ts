// Proves: each changed byte of a segment or a value file is found, and files that are written, replaced and purged
// during a pass are not reported.
import { deepEqual, equal, ok } from 'node:assert/strict';
import fs, { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { silentLogger as log } from '../../base/logger.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import { Random } from '../../base/random.js';
import { metadataBytes } from '../../formats/wal/records.js';
import { committed, openStoredValues } from '../values/stored-values.js';
import { MemberLog } from '../wal/member-log.js';
import type { FileCheck } from './file-check.js';
import { segmentChecks } from './log-checks.js';
import { memberScrub } from './member-scrub.js';
import { valueChecks } from './value-checks.js';

function filesOf(t: TestContext) {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-scrub-'));
  const counters = new DiskCounters();
  const [logFolder, valuesFolder] = [join(dir, 'wal'), join(dir, 'values')];
  const metadata = () => metadataBytes({ memberId: 1n as MemberId, clusterId: 2n as ClusterId });
  const memberLog = new MemberLog({ directory: logFolder, metadata, log, unsafeNoFsync: true, walsMax: 5, counters });
  const onFatal = (cause: unknown) => {
    throw cause;
  };
  const values = openStoredValues(valuesFolder, { onFatal, fileBytes: 64 << 10 });
  t.after(async () => {
    await Promise.all([memberLog.close(undefined), values.close()]);
    rmSync(dir, { recursive: true });
  });
  let index = 0;
  const write = async (bytes: number) => {
    const data = new Random(++index).bytes(bytes);
    const persisted = new Promise((resolve) => memberLog.onPersisted(resolve));
    const entries = [{ type: 0, term: 1, index, data }] as const;
    memberLog.append({ entries: [...entries], hardState: undefined, snapshot: undefined, mustSync: true });
    values.append(index, 0, false, data);
    values.setRecord('lease', utf8(`${index % 300}`), data.subarray(0, 100));
    await Promise.all([persisted, committed(values)]);
    return index;
  };
  const { writer, trimmer } = memberLog;
  return { values, valuesFolder, snapFolder: dir, logFolder, writer, trimmer, log, counters, memberLog, write };
}

const runOn = (check: FileCheck, bytes: Uint8Array) => check.run(async (at, length) => bytes.subarray(at, at + length));

test('each changed byte, and each shortened file, is found', async (t) => {
  const files = filesOf(t);
  for (const bytes of [10, 33, 100]) await files.write(bytes);
  files.trimmer.trim();
  for (const bytes of [50, 7]) await files.write(bytes);
  const checks = [...valueChecks(files.values), ...segmentChecks(files.logFolder, files.writer)];
  equal(checks.length, 3);
  const missed: string[] = [];
  for (const check of checks) {
    const intact = readFileSync(check.path);
    const bytes = intact.subarray(0, check === checks.at(-1) ? files.writer.writtenTo : intact.length);
    for (let at = 0; at < bytes.length; at++) {
      const changed = Buffer.from(bytes);
      changed[at] = (bytes[at] ?? 0) ^ 0x08;
      // The log's first record holds checksum 0, so corrupting its field tag has no effect.
      if (check === checks[1] && at === 10) continue;
      if ((await runOn(check, changed)) === undefined) missed.push(`byte ${at} of ${check.path}`);
      if ((await runOn(check, bytes.subarray(0, at))) === undefined) missed.push(`${at} bytes of ${check.path}`);
    }
    equal(await runOn(check, bytes), undefined);
  }
  deepEqual(missed, []);
});

test('files that change during a pass are not reported', async (t) => {
  const files = filesOf(t);
  const pace = { bytesPerSecond: 50 << 20, recheckMs: 20 };
  const scrub = memberScrub(files, { intervalMs: 1, autoRepair: false, rebuild: () => false, otherFiles: [], pace });
  let isOver = false;
  const random = new Random(1);
  const churn = (async () => {
    while (!isOver) {
      // Some records are longer than a slice.
      const index = await files.write(random.oneIn(20) ? 300_000 : 5000);
      if (index > 30) files.values.drop(index - 30, 0, false);
      if (index % 20 !== 0) continue;
      files.trimmer.trim();
      files.memberLog.release(index - 25);
      await new Promise((resolve) => files.values.defragment(resolve));
    }
  })();
  const isTrimmed = () => (files.writer.segments[0]?.sequence ?? 0) > 0;
  for (let passes = 0; passes < 6; passes += isTrimmed() ? 1 : 0) await scrub.runPass();
  isOver = true;
  await churn;
  equal(files.counters.damagedFiles, 0);
  ok(files.counters.lastScrubSeconds > 0);
});

test('a pass opens, lists and reads nothing on the main thread', async (t) => {
  const files = filesOf(t);
  for (const bytes of [10, 200_000]) await files.write(bytes);
  files.trimmer.trim();
  await files.write(50);
  writeFileSync(join(files.snapFolder, '1.snap'), 'damaged');
  const pace = { bytesPerSecond: Number.POSITIVE_INFINITY, recheckMs: 0 };
  const scrub = memberScrub(files, { intervalMs: 1, autoRepair: false, rebuild: () => false, otherFiles: [], pace });
  const blocking = (['openSync', 'readSync', 'readdirSync'] as const).map((name) => t.mock.method(fs, name));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  // The scrub's timers do not keep the process alive.
  const alive = setInterval(() => {}, 1000);
  await scrub.runPass().finally(() => clearInterval(alive));
  deepEqual(
    blocking.map(({ mock }) => mock.callCount()),
    [0, 0, 0],
  );
  deepEqual([files.counters.damagedFiles, files.counters.scrubbedBytes > 400_000], [1, true]);
});
