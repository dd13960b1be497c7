// Proves: a follower that lacks more than the leader has in memory catches up from the leader's files, and gets a
// snapshot if they cannot be read. What is retained on disk is bounded.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '../../base/hashes/crc32c.js';
import { silentLogger } from '../../base/logger.js';
import { DiskFailure } from '../../formats/wal/disk.js';
import { emptyConfState, MemoryStorage } from '../../raft/memory-storage.js';
import { ScriptedCluster } from '../../sim/runs/scripted-cluster.js';
import { RetainedLog } from './retained-log.js';

for (const isReadable of [true, false])
  test(`a follower returns to a leader whose log is ${isReadable ? '' : 'not '}readable`, async (t) => {
    const cluster = await ScriptedCluster.start(1, { member: { catchUpEntries: 5000, logBytesMax: 2000 } });
    const { leader, follower } = cluster;
    const snapshots = t.mock.method(cluster.hostOf(follower).storage, 'receiveDatabase');
    await cluster.fallBehind(follower, async () => {
      for (let i = 0; i < 60; i++) {
        cluster.clientOf(leader).put('large', `${i}`.padEnd(3000));
        await cluster.run(50);
      }
    });
    ok(cluster.hostOf(leader).assembled.storage.firstIndex() > cluster.hostOf(follower).assembled.member.applied + 50);
    if (!isReadable)
      leader.world.disk.fails = ({ kind, path }) =>
        kind === 'read' && path.endsWith('.wal') ? new DiskFailure('EIO', path, 'EIO') : undefined;
    await cluster.end();
    equal(snapshots.mock.callCount(), isReadable ? 0 : 1);
  });

test('entries on disk are given up by index, by bytes, and for a snapshot from the leader', () => {
  const memory = new MemoryStorage();
  const data = new Uint8Array(10);
  memory.append([1, 1, 2, 2, 2, 5, 5, 5].map((term, at) => ({ type: 0, term, index: at + 1, data })));
  const files = { checksum: crc32c, segments: () => [], read() {} };
  const log = new RetainedLog({ memory, files, log: silentLogger });
  log.moveToDisk(7);
  log.compact(1, 1000);
  deepEqual(
    [0, 1, 2, 3, 5, 6, 8].map((index) => log.term(index)),
    ['compacted', 1, 1, 2, 2, 5, 5],
  );
  log.compact(1, 49);
  deepEqual([log.firstIndex(), log.term(5), log.entries(5, 9, 100)], [6, 2, 'compacted']);
  memory.applySnapshot({ data, metadata: { index: 20, term: 6, confState: emptyConfState } });
  deepEqual([log.firstIndex(), log.term(7)], [21, 'compacted']);
});

test('entries that their terms do not identify in the files are served only while they are in memory', () => {
  const memory = new MemoryStorage();
  memory.append(
    [1, 1, 1, 1, 2, 2, 2, 2].map((term, at) => ({ type: 0, term, index: at + 1, data: new Uint8Array(10) })),
  );
  const files = { checksum: crc32c, segments: () => [], read() {} };
  const log = new RetainedLog({ memory, files, ambiguousTo: 4, log: silentLogger });
  log.moveToDisk(2);
  deepEqual([log.firstIndex(), log.entries(2, 5, 1000), log.entries(3, 5, 1000).length], [3, 'compacted', 2]);
  log.moveToDisk(7);
  deepEqual([log.firstIndex(), log.term(4), log.entries(4, 9, 1000)], [5, 1, 'compacted']);
});
