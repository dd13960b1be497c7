// Proves: a database received with a snapshot replaces all values, also for the current users of the store. A start
// finishes a replacement that a crash interrupted, and fails if the database is missing. An unused database is removed,
// and a disk that fails meanwhile ends the member.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { concatBytes, utf8 } from '../base/bytes.js';
import type { ClusterId, MemberId } from '../base/ids.js';
import { silentLogger } from '../base/logger.js';
import { DiskCounters } from '../base/metrics/counters.js';
import { snapDbName, snapName } from '../formats/wal/snap-file.js';
import { beginDump } from '../member/snapshot/dump.js';
import { appliedKey, readRecordedNumber } from '../mvcc/buckets.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { emptyConfState } from '../raft/memory-storage.js';
import { RecordingLogger } from '../server/fixtures/recording-logger.js';
import { diskStorage } from './disk-storage.js';
import { nodeIo } from './node-io.js';
import type { Storage } from './storage.js';
import { committed } from './values/stored-values.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-storage-'));
after(() => rmSync(home, { recursive: true }));

const identity = { memberId: 7n as MemberId, clusterId: 9n as ClusterId };
const confState = { ...emptyConfState, voters: [identity.memberId] };

const open = (dir: string, log = silentLogger, io = nodeIo) =>
  diskStorage(
    { dir, walDir: '', unsafeNoFsync: true, walsMax: 5, snapshotsMax: 5, log, io, counters: new DiskCounters() },
    async () => identity,
  );

function revisions(values: ValueStore): number[] {
  const found: number[] = [];
  values.scan(0, 0, Number.MAX_SAFE_INTEGER, (main) => {
    found.push(main);
    return true;
  });
  return found;
}

/** Writes a database with revisions 2 to 4 to the place where the member looks for the snapshot at `index`. */
function receive(dir: string, index: number): string {
  const values = new MemoryValues();
  for (let main = 2; main <= 4; main++) values.append(main, 0, false, utf8(`value ${main}`));
  const dump = beginDump(values, { index, term: 2, confState, revision: 4 });
  while (!dump.plan(1 << 20));
  const pieces = [];
  for (let piece = dump.next(1 << 16); piece !== undefined; piece = dump.next(1 << 16)) pieces.push(piece);
  const snap = join(dir, 'member', 'snap');
  mkdirSync(snap, { recursive: true });
  const path = join(snap, snapDbName(index));
  writeFileSync(path, concatBytes(pieces));
  return path;
}

/** Makes the log start at a snapshot at `index`, while the values are still empty. */
async function rest(storage: Storage, index: number): Promise<void> {
  const snapshot = { data: utf8('{}'), metadata: { index, term: 2, confState } };
  await new Promise<void>((resolve) => storage.saveSnapshot(snapshot, resolve));
  const persisted = new Promise<void>((resolve) => storage.onPersisted(() => resolve()));
  const hardState = { term: 2, vote: identity.memberId, commit: index };
  storage.append({ entries: [], hardState, snapshot, mustSync: true });
  await persisted;
}

test('a received database replaces all values', async () => {
  const dir = join(home, 'running');
  const storage = await open(dir);
  storage.values.append(9, 0, false, utf8('old'));
  await rest(storage, 100);
  const path = receive(dir, 100);
  await new Promise<void>((resolve) => storage.restore(100, resolve));
  deepEqual(revisions(storage.values), [2, 3, 4]);
  equal(existsSync(path), false);
  storage.values.append(5, 0, false, utf8('new'));
  await committed(storage.values);
  await storage.close(undefined);
  const again = await open(dir);
  deepEqual(revisions(again.values), [2, 3, 4, 5]);
  equal(readRecordedNumber(again.values, appliedKey), 100);
  await again.close(undefined);
});

test('a start finishes an interrupted replacement, and is refused without the database', async () => {
  const dir = join(home, 'cut');
  const storage = await open(dir);
  await rest(storage, 100);
  await storage.close(undefined);
  await rejects(open(dir), /catalog: database file \(index 0\) does not match with snapshot \(index 100\)/);
  const path = receive(dir, 100);
  // Raft never learned of this one.
  const unheard = receive(dir, 200);
  // Left over from an interrupted attempt.
  mkdirSync(join(dir, 'member', 'snap', 'values.next'));
  const log = new RecordingLogger();
  const again = await open(dir, log);
  deepEqual(log.find('Recovering from snapshot backend'), { 'consistent-index': 0, 'snapshot-index': 100 });
  deepEqual(revisions(again.values), [2, 3, 4]);
  ok(!existsSync(path) && !existsSync(unheard));
  equal(again.takeRecovered().snapshot.index, 100);
  await again.close(undefined);
});

test('a received database is removed, whether it is a file or a folder', async (t) => {
  const dir = join(home, 'unused');
  const storage = await open(dir);
  t.after(() => storage.close(undefined));
  const folder = join(dir, 'member', 'snap');
  mkdirSync(join(folder, snapDbName(8)));
  for (const name of [snapName(2, 6), ...[5, 6, 7].map(snapDbName), join(snapDbName(8), 'db')])
    writeFileSync(join(folder, name), '');
  for (const index of [7, 8]) storage.snapshotSpace?.removeDatabase(index);
  deepEqual(storage.snapshotSpace?.databases(), [
    { index: 5, hasSnapFile: false },
    { index: 6, hasSnapFile: true },
  ]);
  while (readdirSync(folder).some((name) => name.startsWith('tmp'))) await new Promise(setImmediate);
});

test('a failed sync during that removal ends the member, and its next start frees the space', async () => {
  const dir = join(home, 'unsynced');
  const io = { ...nodeIo };
  const exited = new Promise((resolve) => {
    io.exit = resolve;
  });
  const storage = await open(dir, silentLogger, io);
  receive(dir, 7);
  io.syncFolder = () => Promise.reject(new Error('input/output error'));
  storage.snapshotSpace?.removeDatabase(7);
  equal(await exited, 74);
  io.syncFolder = nodeIo.syncFolder;
  await storage.close(undefined);
  await (await open(dir)).close(undefined);
  ok(!readdirSync(join(dir, 'member', 'snap')).some((name) => name.endsWith('.snap.db')));
});

test('a snapshot file that is completed after closing is not reported, because the log cannot record it', async () => {
  const storage = await open(join(home, 'closing'));
  let isClosing = false;
  let isLate = false;
  storage.saveSnapshot({ data: utf8('{}'), metadata: { index: 5, term: 2, confState } }, () => (isLate = isClosing));
  isClosing = true;
  await storage.close(undefined);
  // Two more take longer than the first one.
  const control = await open(join(home, 'control'));
  for (const index of [5, 6]) await rest(control, index);
  await control.close(undefined);
  ok(existsSync(join(home, 'closing', 'member', 'snap', snapName(2, 5))));
  equal(isLate, false);
});
