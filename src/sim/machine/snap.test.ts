// Proves: a `.snap` file that was reported as saved survives any power failure, and an unreadable one is set aside.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { Random } from '../../base/random.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import { decodeSnapFile, encodeSnapFile, snapName } from '../../formats/wal/snap-file.js';
import type { Snapshot } from '../../wire/raftpb/types.js';
import { SimCrash, SimDisk } from './disk.js';

const path = '/snap';
const voters = [1n as MemberId, 2n as MemberId];
const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function snapshot(index: number): Snapshot {
  return { data: utf8(`{"members":${index}}`), metadata: { confState, index, term: 2 } };
}

function newDisk(random: Random): SimDisk {
  const disk = new SimDisk(random);
  disk.makeDirectoryNow(path);
  disk.syncDirectoryNow('/');
  return disk;
}

test("the file has etcd's format: checksum and snapshot", () => {
  equal(snapName(2, 255), '0000000000000002-00000000000000ff.snap');
  const bytes = encodeSnapFile(snapshot(7), crc32c);
  deepEqual(decodeSnapFile(bytes, bytes.length, crc32c), { ok: true, snapshot: snapshot(7) });
  for (let at = 0; at < bytes.length; at++) {
    const flipped = bytes.slice();
    flipped[at] = (flipped[at] as number) ^ 1;
    ok(!decodeSnapFile(flipped, flipped.length, crc32c).ok, `byte ${at}`);
  }
  const empty = decodeSnapFile(bytes, 0, crc32c);
  ok(!empty.ok && empty.text === 'snap: empty snapshot');
});

test('saved snapshots survive a power failure at every call', () => {
  forSeeds(100, (seeded) => {
    let reported = 0;
    for (let call = 1; reported < 3; call++) {
      const random = new Random(seeded.seed * 100 + call);
      const disk = newDisk(random);
      disk.crashAtCall = disk.calls + call;
      reported = 0;
      try {
        const directory = new SnapDirectory(disk, path, crc32c, silentLogger);
        directory.clean();
        for (let index = 1; index <= 3; index++) {
          directory.save(snapshot(index), () => reported++);
          while (disk.turn());
        }
      } catch (error) {
        if (!(error instanceof SimCrash)) throw error;
      }
      disk.crash();
      const after = new SnapDirectory(disk, path, crc32c, silentLogger);
      after.clean();
      const newest = after.newest();
      ok((newest?.metadata.index ?? 0) >= reported, `${reported} were reported, newest is ${newest?.metadata.index}`);
      ok(
        disk.list(path)?.every((name) => name.endsWith('.snap')),
        'nothing unfinished or broken is left',
      );
    }
  });
});

test('unreadable files are set aside, and snapshots missing from the log are skipped', () => {
  const disk = newDisk(new Random(1));
  const directory = new SnapDirectory(disk, path, crc32c, silentLogger);
  for (const index of [5, 6, 7]) directory.save(snapshot(index), () => {});
  while (disk.turn());
  disk.corrupt(`${path}/${snapName(2, 7)}`, 20, 1);
  equal(text(directory.newest()?.data ?? new Uint8Array(0)), '{"members":6}');
  deepEqual(disk.list(path)?.slice(-1), [`${snapName(2, 7)}.broken`]);
  equal(directory.newest([{ term: 2, index: 5 }])?.metadata.index, 5);
  equal(directory.newest([{ term: 1, index: 5 }]), undefined);
});

test('the oldest snapshots and outdated databases are purged', () => {
  const disk = newDisk(new Random(1));
  const directory = new SnapDirectory(disk, path, crc32c, silentLogger);
  for (let index = 1; index <= 7; index++) directory.save(snapshot(index), () => {});
  for (const index of [3, 6]) disk.open(`${path}/000000000000000${index}.snap.db`);
  while (disk.turn());
  directory.purge(0, () => {});
  while (disk.turn());
  equal(disk.list(path)?.length, 9);
  directory.purge(5, () => {});
  directory.releaseDatabases(6, () => {});
  while (disk.turn());
  const names = [3, 4, 5, 6, 7].map((index) => snapName(2, index));
  deepEqual(disk.list(path), [...names, '0000000000000006.snap.db'].sort());
});

// In a case that occurred, the log adopted snapshot 3, because the leader that had sent snapshot 6 was deposed before
// raft saw the message. Without the database of snapshot 3 the member could not start.
test('a database is not purged because of one with a later index', () => {
  const disk = newDisk(new Random(1));
  const directory = new SnapDirectory(disk, path, crc32c, silentLogger);
  directory.save(snapshot(3), () => {});
  for (const index of [3, 6]) disk.open(`${path}/000000000000000${index}.snap.db`);
  while (disk.turn());
  directory.purge(1, () => {});
  directory.releaseDatabases(3, () => {});
  while (disk.turn());
  equal(disk.list(path)?.filter((name) => name.endsWith('.snap.db')).length, 2);
});
