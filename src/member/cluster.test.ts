// Proves: three members agree on writes and reads from any of them, whichever messages are lost and whichever member
// leads.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../apply/request-field.js';
import { noBytes } from '../base/bytes.js';
import { type MemberId, noMember } from '../base/ids.js';
import { newMessage } from '../raft/message.js';
import { MemoryCluster, recoveredFrom, type TestMember } from '../server/fixtures/memory-cluster.js';
import { confChangeType, entryType, type Message, messageType } from '../wire/raftpb/types.js';
import { backgroundContext } from './ports/member-api.js';

const { prop, readIndex, heartbeatResp, heartbeat } = messageType;

test('every member takes writes and reads, with one message per follower and turn', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const puts = cluster.members.map((member) => member.put(`k${member.id}`, '1'));
  cluster.settle();
  cluster.sent.clear();
  const more = cluster.members.flatMap((member) => Array.from({ length: 50 }, (_, i) => member.put(`more${i}`, '2')));
  cluster.turn();
  equal(cluster.sent.get(prop), 2, 'each follower forwards its proposals in one message');
  equal(cluster.sent.get(messageType.app), 2, 'the leader sends its entries to each follower in one message');
  cluster.settle();
  deepEqual(puts, [['put'], ['put'], ['put']]);
  ok(more.every(([results]) => results === 'put'));
  const reads = cluster.members.flatMap((member) => Array.from({ length: 20 }, () => member.read('more7')));
  cluster.until(() => reads.every(({ length }) => length > 0), 'all reads');
  ok(reads.every(([value]) => value === '2'));
  equal(
    cluster.members.every(({ localMember }) => localMember.revision === leader.localMember.revision),
    true,
  );
  for (let turn = 0; turn < 10; turn++) {
    for (const member of cluster.members) for (let i = 0; i < 5; i++) member.put(`t${i}`);
    cluster.sent.clear();
    cluster.turn();
    const { app, appResp } = messageType;
    ok((cluster.sent.get(app) ?? 0) <= 2, 'no matter which member proposed');
    ok((cluster.sent.get(appResp) ?? 0) <= 2, 'no matter how much was committed');
  }
});

test('a follower answers a read after half a second if the question or the answer was lost', () => {
  for (const lost of [readIndex, messageType.readIndexResp, heartbeatResp]) {
    const cluster = new MemoryCluster(3);
    const leader = cluster.untilLeader();
    cluster.settle();
    const follower = cluster.member(leader.id === 1n ? 2 : 1);
    let toLose = lost === heartbeatResp ? 2 : 1;
    cluster.lose = ({ type }) => type === lost && toLose-- > 0;
    const read = follower.read('nothing');
    const startedMs = cluster.nowMs;
    cluster.until(() => read.length > 0, 'an answer');
    deepEqual(read, ['']);
    const tookMs = cluster.nowMs - startedMs;
    if (lost === heartbeatResp) ok(tookMs < 300, `the next heartbeat asks again: ${tookMs} ms`);
    else ok(tookMs >= 500 && tookMs <= 700, `${tookMs} ms`);
  }
});

test('a membership change is dropped when its client has gone', () => {
  const cluster = new MemoryCluster(3);
  cluster.untilLeader();
  cluster.settle();
  cluster.isolate(3);
  const member = cluster.member(3);
  cluster.until(() => member.localMember.leader === noMember, 'a member without a leader');
  const removal = (nodeId: number) => {
    const context = { ...backgroundContext };
    const change = { type: confChangeType.removeNode, nodeId: BigInt(nodeId) as MemberId, context: undefined };
    member.localMember.proposeConfChange(change, { context, applied() {}, failed() {} });
    return context;
  };
  removal(1).canceled = true;
  removal(2);
  equal(member.localMember.pendingProposals, 2);
  cluster.pass(200);
  equal(member.localMember.pendingProposals, 1);
  cluster.heal();
  cluster.until(() => member.assembled.members.isRemoved(2n as MemberId), 'the change whose client still waits');
  equal(member.assembled.members.isRemoved(1n as MemberId), false);
  equal(member.localMember.pendingProposals, 0);
});

test('reads that arrive during a round share the next one', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const follower = cluster.member(leader.id === 1n ? 2 : 1);
  cluster.sent.clear();
  const reads = [follower.read('a')];
  cluster.turn();
  reads.push(follower.read('b'));
  cluster.turn();
  reads.push(follower.read('c'));
  cluster.pass(100);
  ok(reads.every(({ length }) => length === 1));
  equal(cluster.sent.get(readIndex), 2);
});

test('an isolated leader answers nothing, and passes its requests on when it learns of the next leader', () => {
  const cluster = new MemoryCluster(3);
  const old = cluster.untilLeader();
  cluster.settle();
  cluster.isolate(Number(old.id));
  const [stale, lost] = [old.read('k'), old.put('other', 'x')];
  cluster.until(
    () => cluster.members.some((member) => member !== old && member.localMember.isLeader),
    'another leader',
  );
  const next = cluster.members.find((member) => member !== old && member.localMember.isLeader);
  const put = next?.put('k', 'y');
  cluster.until(() => put?.length === 1, 'a write');
  deepEqual([stale, lost, put], [[], [], ['put']]);
  cluster.heal();
  cluster.until(() => stale.length > 0, 'the end of the read');
  deepEqual(stale, ['y']);
  equal(old.assembled.counters.server.readIndexesFailed, 1);
  const fresh = old.read('k');
  cluster.until(() => fresh.length > 0, 'a fresh read');
  deepEqual(fresh, ['y']);
  cluster.until(() => lost.length > 0, 'the end of the write');
  deepEqual(lost, ['put']);
  equal(
    cluster.members.every((member) => member.get('k') === 'y' && member.localMember.revision === 3),
    true,
  );
});

test('proposals that wait while there is no leader go to the next one', () => {
  const cluster = new MemoryCluster(3);
  const old = cluster.untilLeader();
  cluster.settle();
  old.crash();
  const others = cluster.members.filter((member) => member !== old);
  cluster.until(() => others.every(({ localMember }) => localMember.leader === 0n), 'two members without a leader');
  const results = others.map((member) => member.put('late', 'z'));
  const reads = others.map((member) => member.read('late'));
  cluster.until(() => results.every(({ length }) => length > 0) && reads.every(({ length }) => length > 0), 'answers');
  deepEqual(results, [['put'], ['put']]);
  cluster.settle();
});

test('a lost proposal times out, with an error that depends on the connection to the leader', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const follower = cluster.member(leader.id === 1n ? 2 : 1);
  cluster.lose = ({ type }) => type === prop;
  const unconnected = follower.put('a');
  cluster.pass(1000);
  follower.activeSince.set(leader.id, cluster.nowMs - 500);
  const connected = follower.put('b');
  cluster.pass(8000);
  deepEqual(unconnected, ['timeoutConnectionLost']);
  deepEqual(connected, ['timeout']);
});

test('if a proposal was lost with a Go leader, only the next leader reports that as the cause', () => {
  const cluster = new MemoryCluster(3);
  cluster.hasFeatures = false;
  const old = cluster.untilLeader();
  cluster.settle();
  const puts = cluster.members
    .filter((member) => member !== old)
    .map((member) => ({ member, results: member.put('k') }));
  cluster.turn();
  old.crash();
  cluster.until(() => puts.some(({ member }) => member.localMember.isLeader), 'another leader', 1900);
  cluster.until(() => puts.every(({ results }) => results.length > 0), 'the end of both');
  for (const { member, results } of puts)
    deepEqual(results, [member.localMember.isLeader ? 'timeoutLeaderFailure' : 'timeoutConnectionLost']);
});

test('a new leader answers reads only after it has committed an entry of its term', () => {
  const cluster = new MemoryCluster(3);
  const old = cluster.untilLeader();
  cluster.settle();
  old.crash();
  cluster.lose = ({ type }) => type === messageType.appResp;
  cluster.until(() => cluster.leader !== undefined, 'another leader');
  const leader = cluster.leader;
  const read = leader?.read('k') ?? [];
  cluster.pass(500);
  deepEqual(read, []);
  cluster.lose = () => false;
  cluster.until(() => read.length > 0, 'the read');
  deepEqual(read, ['']);
});

test('a member acknowledges no entries that are not on its disk', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const followers = cluster.members.filter((member) => member !== leader);
  for (const member of cluster.members) member.isStalled = true;
  const put = leader.put('k', 'w');
  cluster.pass(500);
  deepEqual(put, [], 'the entry is on none of the three disks');
  for (const member of followers) member.isStalled = false;
  cluster.until(
    () => followers.every((member) => member.localMember.committed > leader.localMember.applied),
    'a commit by the two disks that have the entry',
  );
  deepEqual(put, [], 'the state is never ahead of the log');
  leader.isStalled = false;
  cluster.until(() => put.length > 0, 'the write');
});

test('crashes of any member lose no acknowledged write', () => {
  const cluster = new MemoryCluster(3, { snapshotCount: 10, catchUpEntries: 3 });
  cluster.untilLeader();
  let answered = 0;
  for (let round = 0; round < 12; round++) {
    const puts = cluster.members
      .filter(({ isUp }) => isUp)
      .map((member) => member.put(`r${round}`, String(round % 10)));
    cluster.pass(30 + 7 * round);
    const victim = cluster.members[round % 3];
    victim?.crash();
    cluster.until(() => cluster.leader !== undefined, 'a leader');
    cluster.pass(200);
    victim?.restart();
    cluster.untilLeader();
    cluster.settle();
    if (puts.some(([results]) => results === 'put')) {
      answered++;
      ok(cluster.members.every((member) => member.get(`r${round}`) === String(round % 10)));
    }
  }
  ok(answered > 6, `${answered} rounds were answered`);
});

test('invalid and forged messages change nothing', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const peer = leader.id === 1n ? (2n as MemberId) : (1n as MemberId);
  const huge = 2 ** 52;
  const bad = (type: Message['type'], fields: Partial<Message>): Message => ({
    ...newMessage(type, leader.id),
    from: peer,
    term: leader.localMember.term,
    ...fields,
  });
  const entry = (data: Uint8Array) => [{ type: entryType.normal, term: 0, index: 0, data }];
  const messages = [
    bad(messageType.app, { index: huge }),
    bad(messageType.appResp, { index: 2 ** 40 }),
    bad(heartbeat, { commit: 2 ** 40 }),
    bad(messageType.vote, { term: 2 ** 53 - 1 }),
    bad(messageType.storageAppendResp, { index: 3 }),
    bad(messageType.storageAppendResp, { from: 0xffff_ffff_ffff_ffffn as MemberId, index: 3 }),
    bad(messageType.hup, {}),
    bad(prop, { term: 0, entries: entry(Uint8Array.of(0xff, 0xff, 0xff)) }),
    bad(prop, { term: 0, entries: entry(noBytes) }),
    bad(prop, { term: 0, entries: [{ type: entryType.confChange, term: 0, index: 0, data: Uint8Array.of(9, 9) }] }),
    bad(readIndex, { term: 0, entries: entry(Uint8Array.of(1)) }),
    bad(messageType.readIndexResp, { entries: entry(Uint8Array.of(1)) }),
    bad(messageType.snap, {}),
    bad(heartbeat, { to: 77n as MemberId }),
    bad(heartbeat, { from: leader.id }),
  ];
  for (const member of cluster.members)
    for (const message of messages) {
      member.assembled.inbox.received({ ...message, to: message.to === leader.id ? member.id : message.to });
      cluster.pass(200);
    }
  cluster.untilLeader();
  const put = cluster.member(2).put('k', 'q');
  cluster.until(() => put.length > 0, 'a write');
  cluster.settle();
  deepEqual(
    cluster.members.map((member) => member.get('k')),
    ['q', 'q', 'q'],
  );
});

test('a removed member learns of it and stops, and the others ignore it', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const gone = cluster.member(leader.id === 3n ? 2 : 3);
  const results: string[] = [];
  leader.localMember.proposeConfChange(
    { type: confChangeType.removeNode, nodeId: gone.id, context: undefined },
    { context: backgroundContext, applied: ({ kind }) => results.push(kind), failed: (error) => results.push(error) },
  );
  cluster.until(() => results.length > 0, 'the change');
  deepEqual(results, ['done']);
  ok(leader.peerChanges.includes(`remove ${gone.id}`));
  // The leader sends it nothing more. The transport tells it why its own messages are rejected.
  cluster.lose = ({ from, to }) => {
    if (cluster.member(Number(to)).assembled.members.isRemoved(from))
      cluster.member(Number(from)).assembled.permanentStop.onRemovalReported(to);
    return false;
  };
  cluster.until(() => gone.hasLeft, 'its own removal');
  const { term } = leader.localMember;
  cluster.pass(5000);
  equal(leader.localMember.term, term, 'its campaigns disturb no other member');
  const put = leader.put('k', 'a');
  cluster.until(() => put.length > 0, 'a write of the two');
});

test('a removed leader stops after the others have learned of its removal', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  leader.localMember.proposeConfChange(
    { type: confChangeType.removeNode, nodeId: leader.id, context: undefined },
    { context: backgroundContext, applied() {}, failed() {} },
  );
  cluster.until(() => leader.hasLeft, 'the change');
  leader.crash();
  const others = cluster.members.filter((member) => member !== leader);
  cluster.until(() => others.some(({ localMember }) => localMember.isLeader), 'a leader among the two');
  const put = others[0]?.put('k', 'b');
  cluster.until(() => put?.length === 1, 'a write of the two');
  deepEqual(put, ['put']);
});

test('writes count against the limit of bytes in flight only until they are answered', () => {
  const cluster = new MemoryCluster(1, { bufferScale: 1 / 64 });
  const leader = cluster.untilLeader();
  cluster.settle();
  for (let round = 0; round < 2; round++) {
    const results = Array.from({ length: 12 }, () => leader.put('k', 'v'.repeat(250_000)));
    cluster.settle();
    deepEqual(results.flat(), [...Array(9).fill('put'), ...Array(3).fill('tooManyRequests')]);
  }
});

test('a member that lags too far behind in applying refuses new requests', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  leader.isStalled = true;
  const results = Array.from({ length: 5010 }, () => leader.put('k'));
  cluster.pass(1000);
  deepEqual(leader.put('k'), ['tooManyRequests']);
  leader.isStalled = false;
  cluster.settle();
  ok(results.every(([how]) => how === 'put'));
  const put = leader.put('k');
  cluster.until(() => put.length > 0, 'a write');
});

test('a follower that installs a snapshot keeps its leader in office, but draws few probes', () => {
  const cluster = new MemoryCluster(3, { snapshotCount: 5, catchUpEntries: 1 });
  const leader = cluster.untilLeader();
  cluster.settle();
  const lagging = cluster.member(3);
  cluster.isolate(3);
  for (let i = 0; i < 40; i++) {
    leader.put('k');
    cluster.pass(100);
  }
  cluster.heal();
  cluster.until(() => lagging.received.size > 0, 'a snapshot');
  lagging.isStalled = true;
  cluster.member(2).crash();
  cluster.sent.clear();
  for (let turn = 0; turn < 300; turn++) {
    leader.read('k');
    cluster.turn();
  }
  equal(cluster.leader?.id, leader.id);
  ok((cluster.sent.get(messageType.app) ?? 0) <= 12);
});

test("only a write that never left its member gets the error that Go's client retries", () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  cluster.isolate(Number(leader.id));
  const appended = leader.put('appended');
  cluster.pass(3000);
  const held = leader.put('held');
  cluster.pass(8000);
  deepEqual([appended, held], [['timeout'], ['contextDeadlineExceeded']]);
  cluster.heal();
  cluster.pass(5000);
  equal(leader.assembled.store.index.liveKeys, 0);
});

test('members store the commit index within two heartbeats of the last write, and then write nothing', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const put = leader.put('k');
  cluster.until(() => put.length > 0, 'the put');
  cluster.pass(220);
  const written = () => cluster.members.map(({ batches }) => batches.length);
  const before = written();
  for (const { batches } of cluster.members)
    equal(recoveredFrom(batches).hardState?.commit, leader.localMember.applied);
  cluster.pass(3000);
  deepEqual(written(), before);
});

test('a founder announces itself only after its first write in the cluster is on its disk', () => {
  const cluster = new MemoryCluster(3);
  const late = cluster.member(3);
  late.isStalled = true;
  const leader = cluster.untilLeader();
  cluster.pass(500);
  const hasAnnounced = () => leader.assembled.members.member(late.id)?.name !== '';
  equal(hasAnnounced(), false);
  late.isStalled = false;
  cluster.until(hasAnnounced, 'the announcement');
});

test('in a burst of writes, the commit of a change to users or members is sent at once', () => {
  const roleAdd = (leader: TestMember) => leader.propose(requestField.roleAdd, Uint8Array.of(0x0a, 1, 0x72));
  const removal = (leader: TestMember) =>
    leader.localMember.proposeConfChange(
      { type: confChangeType.removeNode, nodeId: 3n as MemberId, context: undefined },
      { context: backgroundContext, applied() {}, failed() {} },
    );
  for (const change of [roleAdd, removal]) {
    const cluster = new MemoryCluster(3);
    const leader = cluster.untilLeader();
    cluster.settle();
    // The clock stands still, so no notice ever becomes due.
    const turns = (count: number) => {
      for (let i = 0; i < count; i++) {
        cluster.nowMs -= 10;
        cluster.turn();
      }
    };
    leader.put('a');
    turns(1);
    leader.put('b');
    turns(6);
    ok(cluster.member(3).localMember.committed < leader.localMember.committed, 'the notice of a put is held back');
    change(leader);
    turns(8);
    equal(cluster.member(3).localMember.committed, leader.localMember.committed);
  }
});
