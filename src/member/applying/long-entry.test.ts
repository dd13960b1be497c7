// Proves: a large entry is applied over many turns, and the cluster keeps working in between. No member campaigns,
// reads see the state before the entry, and later entries wait. `sim/runs/member.long.test.ts` proves that a crash in the middle
// leaves nothing half done.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../../apply/request-field.js';
import { type Bytes, utf8 } from '../../base/bytes.js';
import { Maintenance } from '../../gen/etcdserverpb/rpc_pb.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { Writer } from '../../wire/proto/writer.js';

const keyCount = 300;

/** A request that deletes all keys from `key` up to `end`. */
function deletion(key = 'k', end = 'l'): Bytes {
  const request = new Writer();
  request.bytesField(0x0a, utf8(key), 0, key.length);
  request.bytesField(0x12, utf8(end), 0, end.length);
  return request.copy();
}

test('the cluster keeps working during a large deletion', () => {
  const cluster = new MemoryCluster(3, { sliceCost: 40 });
  const leader = cluster.untilLeader();
  for (let i = 0; i < keyCount; i++) leader.put(`k${i}`);
  cluster.settle();
  const { term } = leader.localMember;
  const deleted = leader.propose(requestField.deleteRange, deletion());
  cluster.until(() => leader.localMember.isApplying, 'a deletion in progress');
  const { applied } = leader.localMember;
  const later = leader.put('later');
  const read = leader.read('k7');
  let turns = 0;
  for (; leader.localMember.applied === applied; turns++) {
    deepEqual([leader.get('k7'), leader.get(`k${keyCount - 1}`), deleted, later, read], ['v', 'v', [], [], []]);
    equal(leader.assembled.store.revision, keyCount + 1);
    cluster.turn();
  }
  ok(turns > 50, `${turns} turns`);
  cluster.settle();
  deepEqual([deleted, later, read], [['deleteRange'], ['put'], ['']]);
  deepEqual([leader.localMember.isLeader, leader.localMember.term], [true, term]);
  for (const { assembled } of cluster.members)
    deepEqual([assembled.store.revision, assembled.store.index.liveKeys], [keyCount + 3, 1]);
});

test('the values are committed although every turn ends inside an entry', () => {
  const cluster = new MemoryCluster(1, { sliceCost: 40 });
  const leader = cluster.untilLeader();
  const folders = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const folder of folders) for (let i = 0; i < keyCount; i++) leader.put(`${folder}/${i}`);
  cluster.until(() => leader.assembled.store.index.liveKeys === keyCount * folders.length, 'all puts');
  const { applied } = leader.localMember;
  for (const folder of folders) leader.propose(requestField.deleteRange, deletion(`${folder}/`, `${folder}0`));
  cluster.until(() => leader.localMember.applied === applied + folders.length - 1, 'all deletions but the last');
  const lag = leader.localMember.applied - leader.assembled.committer.durable;
  ok(lag <= 2, `${lag} entries are not durable`);
});

test('backups, defragmentation and a follower get their turn although every turn ends inside an entry', () => {
  const servers = new MemoryServers(3, { sliceCost: 40, snapshotCount: 20, catchUpEntries: 1 });
  const leader = servers.leader as TestMember;
  const away = servers.members.find((member) => member !== leader) as TestMember;
  servers.isolate(Number(away.id));
  servers.pass(2500);
  const folders = Array.from({ length: 12 }, (_, i) => `${i}/`);
  for (const folder of folders) for (let i = 0; i < 100; i++) leader.put(`${folder}${i}`);
  servers.until(() => leader.localMember.revision > 1200, 'all puts');
  servers.pass(300);
  for (const folder of folders) leader.propose(requestField.deleteRange, deletion(folder, `${folder}a`));
  servers.until(() => leader.localMember.isApplying, 'a deletion in progress');
  const { snapshot, defragment } = Maintenance.method;
  const calls = [servers.call(Number(leader.id), snapshot, {}), servers.call(Number(leader.id), defragment, {})];
  servers.heal();
  servers.until(() => away.received.size > 0 && calls.every(({ error }) => error === ''), 'all three');
  ok(leader.assembled.store.index.liveKeys > 600, 'most deletions are still to be applied');
});
