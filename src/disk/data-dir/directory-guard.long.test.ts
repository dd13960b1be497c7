// Proves: once a member's folder has been replaced, no call changes anything by path. Its own renames and removals, and a
// folder that is only missing, do not count as that.
import { deepEqual, equal, rejects, throws } from 'node:assert/strict';
import fs, { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { segmentName } from '../../formats/wal/format.js';
import { filesIn } from '../fixtures/power-failures.js';
import { type Io, withFileNow, writeFileNow } from '../io.js';
import { DirectoryGuard, DirectoryLost } from './directory-guard.js';

const byte = Uint8Array.of(1);

function running(t: TestContext, walDir = '') {
  const home = mkdtempSync(join(tmpdir(), 'own-'));
  const at = (path: string) => join(home, path);
  const wal = at(walDir || 'data/member/wal');
  for (const folder of [wal, at('data/member/snap/values')]) mkdirSync(folder, { recursive: true });
  const lost: string[] = [];
  const own = new DirectoryGuard({ dataDir: at('data'), walDir: walDir && wal }, ({ path }) => lost.push(path));
  t.after(() => {
    own.close();
    rmSync(home, { recursive: true });
  });
  const [value, segment] = [at('data/member/snap/values/1'), join(wal, segmentName(0, 0))];
  writeFileNow(own.io, value, byte);
  withFileNow(own.io, segment, 'writeThrough', (file) => file.writeNow(byte, 0));
  return { home, at, own, lost, value, segment };
}

const changes: readonly ((io: Io, path: string) => unknown)[] = [
  ...(['update', 'create', 'replace', 'writeThrough'] as const).flatMap((mode) => [
    (io: Io, path: string) => io.openNow(path, mode),
    (io: Io, path: string) => io.open(path, mode),
  ]),
  (io, path) => io.removeNow(path),
  (io, path) => io.remove(path),
  (io, path) => io.makeFolderNow(`${path}.new`),
  ...(['renameNow', 'rename', 'link', 'copy'] as const).map(
    (name) => (io: Io, path: string) => io[name](path, `${path}.new`),
  ),
];

const segmentPath = `data/member/wal/${segmentName(0, 0)}`;
const replaceable = [
  'data',
  'data/member',
  'data/member/wal',
  segmentPath,
  'data/member/snap',
  'data/member/snap/values',
];

for (const path of [...replaceable, 'log']) {
  test(`no call changes what has replaced ${path}`, async (t) => {
    for (const [i, change] of changes.entries()) {
      const { home, at, own, lost, value, segment } = running(t, path === 'log' ? 'log' : '');
      cpSync(at(path), at('copy'), { recursive: true });
      equal(own.isLogInPlace, true);
      // A new folder could get the inode number of a deleted one.
      if (i % 2 === 0) rmSync(at(path), { recursive: true });
      else renameSync(at(path), at('aside'));
      cpSync(at('copy'), at(path), { recursive: true });
      equal(own.isLogInPlace, path.includes('snap'));
      const files = filesIn(home);
      for (const each of [value, segment]) await rejects(async () => change(own.io, each), DirectoryLost);
      deepEqual(filesIn(home), files);
      deepEqual(lost, [at(path === 'data' ? 'data/member' : path)]);
    }
  });
}

test('a member whose folder is gone creates no new one, even if the old one comes back', (t) => {
  const { at, own, value } = running(t);
  renameSync(at('data/member'), at('aside'));
  throws(() => own.io.makeFolderNow(at('data/member')), DirectoryLost);
  renameSync(at('aside'), at('data/member'));
  throws(() => own.io.removeNow(value), DirectoryLost);
});

test('a missing log is reported, and a repair can create a new one', (t) => {
  const { at, own, segment } = running(t);
  const wal = at('data/member/wal');
  rmSync(segment);
  deepEqual(own.check(), { state: 'incomplete', path: segment });
  rmSync(wal, { recursive: true });
  deepEqual(own.check(), { state: 'incomplete', path: wal });
  own.io.makeFolderNow(wal);
  writeFileNow(own.io, join(wal, '0.tmp'), byte);
  own.io.renameNow(join(wal, '0.tmp'), segment);
  equal(own.check().state, 'intact');
  renameSync(segment, at('aside'));
  writeFileSync(segment, byte);
  deepEqual(own.check(), { state: 'lost', path: segment });
});

test('the member may replace its own values, and purge its segments', async (t) => {
  const { at, own, value, segment } = running(t);
  const { io } = own;
  const values = at('data/member/snap/values');
  io.makeFolderNow(`${values}.next`);
  io.renameNow(values, `${values}.old`);
  io.renameNow(`${values}.next`, values);
  writeFileNow(io, value, byte);
  writeFileNow(io, at('data/member/wal/0.tmp'), byte);
  await io.rename(at('data/member/wal/0.tmp'), at(`data/member/wal/${segmentName(1, 9)}`));
  await io.remove(segment);
  equal(own.check().state, 'intact');
  renameSync(values, at('aside'));
  deepEqual(own.check(), { state: 'incomplete', path: values });
});

for (const hasBirthTimes of [true, false])
  test(`a folder that returns is ${hasBirthTimes ? 'told from a new one' : 'not trusted without birth times'}`, (t) => {
    const { at, own } = running(t);
    const birthTimeOf = ({ ino }: fs.BigIntStats) => (hasBirthTimes ? ino : 0n);
    for (const name of ['statSync', 'fstatSync'] as const) {
      const stat = fs[name] as (...args: unknown[]) => fs.BigIntStats;
      t.mock.method(fs, name, (...args: unknown[]) => {
        const stats = stat(...args);
        return stats && Object.assign(stats, { birthtimeNs: birthTimeOf(stats) });
      });
    }
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });
    renameSync(at('data/member'), at('aside'));
    throws(
      () => own.requireOwned(),
      (lost: DirectoryLost) => {
        own.close();
        const seen = [lost.isBack()];
        cpSync(at('aside'), at('data/member'), { recursive: true });
        seen.push(lost.isBack());
        rmSync(at('data/member'), { recursive: true });
        renameSync(at('aside'), at('data/member'));
        deepEqual([...seen, lost.isBack()], [false, false, hasBirthTimes]);
        return true;
      },
    );
  });
