// Proves: all members have the same v2 store, also after restarts and snapshots. Writes are refused while a member does
// not keep it, and a member that has lost it says so.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../../apply/request-field.js';
import type { MemberId } from '../../base/ids.js';
import type { MemberOptions } from '../../member/config/options.js';
import { buckets } from '../../mvcc/buckets.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { requestV2, serveV2, type V2Response } from '../../server/fixtures/v2-member.js';
import { memberMarker, storeLease } from '../../v2/marker-leases.js';
import { defaultV2Request, writeV2Request } from '../../wire/messages/v2-request.js';
import { Writer } from '../../wire/proto/writer.js';

function send(member: TestMember, method: string, target: string, body = ''): V2Response {
  const headers = body === '' ? {} : { 'content-type': 'application/x-www-form-urlencoded' };
  return requestV2(serveV2(member), method, `/keys${target}`, { headers, body });
}

function responseTo(few: MemoryCluster, member: TestMember, method: string, target: string, form?: string): string {
  const sent = send(member, method, target, form);
  few.until(() => sent.status > 0, `${method} ${target}`);
  return `${sent.status} ${sent.body.trim()}`;
}

const put = (few: MemoryCluster, member: TestMember, path: string, value = '1') =>
  responseTo(few, member, 'PUT', path, `value=${value}`).slice(0, 3);
const tree = (few: MemoryCluster, member: TestMember) => responseTo(few, member, 'GET', '?recursive=true&sorted=true');

function cluster(count: number, options: Partial<MemberOptions> = {}): MemoryCluster {
  const few = new MemoryCluster(count, { servesV2: true, clientUrls: ['http://client'], ...options });
  few.untilLeader();
  return few;
}

function allEqual(few: MemoryCluster): void {
  few.settle();
  const trees = few.members.map((member) => tree(few, member));
  deepEqual(new Set(trees).size, 1, trees.join('\n'));
}

test('a write on any member is there on all, and after a restart', () => {
  const few = cluster(3);
  // The first write comes before the members have said that they keep the store.
  for (const member of few.members) equal(put(few, member, `/on/${member.id}`), '201');
  equal(responseTo(few, few.member(2), 'GET', '/on/1?quorum=true').slice(0, 3), '200');
  allEqual(few);
  const before = tree(few, few.member(3));
  for (const member of few.members) member.crash();
  for (const member of few.members) member.restart();
  few.untilLeader();
  few.settle();
  equal(tree(few, few.member(3)), before);
  equal(put(few, few.member(3), '/on/1'), '200');
  allEqual(few);
});

test('a member that fell behind gets the store with a snapshot, and its history', () => {
  const few = cluster(3, { snapshotCount: 20, catchUpEntries: 5 });
  put(few, few.member(1), '/early');
  const late = few.members.find((member) => member !== few.leader) as TestMember;
  few.isolate(Number(late.id));
  for (let i = 0; i < 60; i++) put(few, few.leader as TestMember, `/many/${i}`);
  few.pass(2000);
  // No log entry that is still there belongs to this event.
  const since = (few.leader as TestMember).assembled.v2.index - 50;
  few.heal();
  few.until(() => late.received.size > 0 && late.assembled.mode.current === 'running', 'a snapshot');
  allEqual(few);
  const past = few.members.map((member) =>
    responseTo(few, member, 'GET', `/?recursive=true&wait=true&waitIndex=${since}`),
  );
  equal(new Set(past).size, 1);
  equal(late.assembled.v2.state, 'open');
});

test('a member that loads a snapshot lets nobody past the users', () => {
  const few = cluster(3, { snapshotCount: 20, catchUpEntries: 5 });
  const leader = few.leader as TestMember;
  const headers = { 'content-type': 'application/json' };
  for (const target of ['/auth/users/root', '/auth/enable']) {
    const request = requestV2(serveV2(leader), 'PUT', target, { headers, body: '{"user":"root","password":"root"}' });
    few.until(() => request.status > 0, target);
  }
  few.settle();
  const late = few.members.find((member) => member !== leader) as TestMember;
  few.isolate(Number(late.id));
  for (let i = 0; i < 60; i++) put(few, leader, `/many/${i}`);
  few.pass(2000);
  const statuses: number[] = [];
  const { v2 } = late.assembled;
  const clear = v2.clear.bind(v2);
  v2.clear = () => {
    clear();
    for (const target of ['/auth/users/root', '/members/1', '/keys/a'])
      statuses.push(requestV2(serveV2(late), 'DELETE', target).status);
  };
  few.heal();
  few.until(() => statuses.length > 0, 'a snapshot');
  deepEqual(statuses, [500, 500, 500]);
});

test('a member that has halted reads nothing', () => {
  const few = cluster(1);
  const member = few.member(1);
  put(few, member, '/k');
  member.assembled.boundary.halt();
  equal(send(member, 'GET', '/k').status, 500);
});

test('the leader ends nodes, and those who wait are told on all members', () => {
  const few = cluster(3);
  put(few, few.member(1), '/t');
  few.settle();
  const polls = few.members.map((member) => send(member, 'GET', '/t?wait=true&waitIndex=6'));
  responseTo(few, few.member(2), 'PUT', '/t', 'value=1&ttl=2');
  few.pass(1900);
  ok(polls.every(({ status }) => status === 0));
  few.until(() => polls.every(({ status }) => status > 0), 'the end of the node', 700);
  for (const { body } of polls) match(body, /^\{"action":"expire","node":\{"key":"\/t"/);
  deepEqual(
    few.members.map(({ assembled }) => assembled.v2.watchers.size),
    [0, 0, 0],
  );
});

test('nothing is written while a member does not keep the store', () => {
  const few = cluster(3);
  put(few, few.member(1), '/a');
  // Like a member of etcd, it publishes itself but has no lease.
  const foreign = 9n as MemberId;
  const known = { id: foreign, name: 'go', peerUrls: [], clientUrls: ['http://go'], isLearner: true };
  for (const { assembled } of few.members) {
    const list = assembled.members.list.bind(assembled.members);
    assembled.members.list = () => [...list(), known];
  }
  const rejected = responseTo(few, few.member(1), 'PUT', '/a', 'value=2');
  match(rejected, /^500 .*"errorCode":300.*not all members keep the v2 store: 9"/);
  match(responseTo(few, few.member(1), 'GET', '/a'), /^200 .*"value":"1"/);
});

test('a member whose data comes from one without the store says so, until the store is given up', () => {
  const few = cluster(3);
  put(few, few.member(1), '/a');
  few.settle();
  const member = few.members.find((each) => each !== few.leader) as TestMember;
  member.crash();
  const keys: Uint8Array[] = [];
  member.values.scanRecords(buckets.v2, (key) => keys.push(key.slice()));
  for (const key of keys) member.values.deleteRecord(buckets.v2, key);
  member.restart();
  match(responseTo(few, member, 'GET', '/a'), /^500 .*this member got its data from one without the v2 store/);
  few.until(
    () => !few.member(1).assembled.leases.has(memberMarker(member.id)),
    'the member to say that it lost the store',
  );
  match(responseTo(few, few.leader as TestMember, 'PUT', '/a', 'value=2'), /not all members keep the v2 store/);
  match(responseTo(few, few.leader as TestMember, 'GET', '/a'), /^200/);

  few.leader?.propose(requestField.leaseRevoke, new Uint8Array([0x08, ...varint(storeLease)]));
  few.settle();
  equal(put(few, member, '/b'), '201');
  allEqual(few);
});

test('requests that mean nothing change nothing, and end no member', () => {
  const few = cluster(1);
  equal(put(few, few.member(1), '/a'), '201');
  const { v2 } = few.member(1).assembled;
  const writer = new Writer();
  for (const odd of [{ method: 'QGET', path: '/1/a' }, { path: '/' }, { method: '' }]) {
    writeV2Request(writer, { ...defaultV2Request, ...odd });
    few.member(1).propose(requestField.v2, writer.copy());
    few.settle();
    deepEqual([few.member(1).isUp, v2.index], [true, 4]);
  }
});

test('no snapshot shows a directory that is half removed', () => {
  const few = cluster(1, { sliceCost: 40 });
  const member = few.member(1);
  for (let i = 0; i < 300; i++) send(member, 'PUT', `/d/${i}?value=1`);
  few.settle();
  const removed = send(member, 'DELETE', '/d?recursive=true');
  few.until(() => member.localMember.isApplying, 'the removal');
  equal(member.assembled.beginDump(), undefined);
  few.until(() => removed.status > 0, 'the end of the removal');
  few.settle();
  const dump = member.assembled.beginDump();
  ok(dump !== undefined);
  dump.close();
});

function varint(value: bigint): number[] {
  const bytes: number[] = [];
  for (let left = value; left > 0n; left >>= 7n) bytes.push(Number(left & 0x7fn) | (left > 0x7fn ? 0x80 : 0));
  return bytes;
}
