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
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const puts = few.members.map((member) => member.put(`k${member.id}`, '1'));
  few.settle();
  few.sent.clear();
  const more = few.members.flatMap((member) => Array.from({ length: 50 }, (_, i) => member.put(`more${i}`, '2')));
  few.turn();
  equal(few.sent.get(prop), 2, 'each follower forwards its proposals in one message');
  equal(few.sent.get(messageType.app), 2, 'the leader sends its entries to each follower in one message');
  few.settle();
  deepEqual(puts, [['put'], ['put'], ['put']]);
  ok(more.every(([told]) => told === 'put'));
  const reads = few.members.flatMap((member) => Array.from({ length: 20 }, () => member.read('more7')));
  few.until(() => reads.every(({ length }) => length > 0), 'all reads');
  ok(reads.every(([value]) => value === '2'));
  equal(
    few.members.every(({ replica }) => replica.revision === leader.replica.revision),
    true,
  );
  for (let turn = 0; turn < 10; turn++) {
    for (const member of few.members) for (let i = 0; i < 5; i++) member.put(`t${i}`);
    few.sent.clear();
    few.turn();
    const { app, appResp } = messageType;
    ok((few.sent.get(app) ?? 0) <= 2, 'no matter which member proposed');
    ok((few.sent.get(appResp) ?? 0) <= 2, 'no matter how much was committed');
  }
});

test('a follower answers a read after half a second if the question or the answer was lost', () => {
  for (const lost of [readIndex, messageType.readIndexResp, heartbeatResp]) {
    const few = new MemoryCluster(3);
    const leader = few.untilLed();
    few.settle();
    const follower = few.member(leader.id === 1n ? 2 : 1);
    let toLose = lost === heartbeatResp ? 2 : 1;
    few.lose = ({ type }) => type === lost && toLose-- > 0;
    const read = follower.read('nothing');
    const startedMs = few.nowMs;
    few.until(() => read.length > 0, 'an answer');
    deepEqual(read, ['']);
    const tookMs = few.nowMs - startedMs;
    if (lost === heartbeatResp) ok(tookMs < 300, `the next heartbeat asks again: ${tookMs} ms`);
    else ok(tookMs >= 500 && tookMs <= 700, `${tookMs} ms`);
  }
});

test('a membership change is dropped when its client has gone', () => {
  const few = new MemoryCluster(3);
  few.untilLed();
  few.settle();
  few.isolate(3);
  const member = few.member(3);
  few.until(() => member.replica.leader === noMember, 'a member without a leader');
  const removal = (nodeId: number) => {
    const context = { ...backgroundContext };
    const change = { type: confChangeType.removeNode, nodeId: BigInt(nodeId) as MemberId, context: undefined };
    member.replica.proposeConfChange(change, { context, applied() {}, failed() {} });
    return context;
  };
  removal(1).canceled = true;
  removal(2);
  equal(member.replica.pendingProposals, 2);
  few.pass(200);
  equal(member.replica.pendingProposals, 1);
  few.heal();
  few.until(() => member.parts.members.isRemoved(2n as MemberId), 'the change whose client still waits');
  equal(member.parts.members.isRemoved(1n as MemberId), false);
  equal(member.replica.pendingProposals, 0);
});

test('reads that arrive during a round share the next one', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const follower = few.member(leader.id === 1n ? 2 : 1);
  few.sent.clear();
  const reads = [follower.read('a')];
  few.turn();
  reads.push(follower.read('b'));
  few.turn();
  reads.push(follower.read('c'));
  few.pass(100);
  ok(reads.every(({ length }) => length === 1));
  equal(few.sent.get(readIndex), 2);
});

test('an isolated leader answers nothing, and passes its requests on when it learns of the next leader', () => {
  const few = new MemoryCluster(3);
  const old = few.untilLed();
  few.settle();
  few.isolate(Number(old.id));
  const [stale, lost] = [old.read('k'), old.put('other', 'x')];
  few.until(() => few.members.some((member) => member !== old && member.replica.isLeader), 'another leader');
  const next = few.members.find((member) => member !== old && member.replica.isLeader);
  const put = next?.put('k', 'y');
  few.until(() => put?.length === 1, 'a write');
  deepEqual([stale, lost, put], [[], [], ['put']]);
  few.heal();
  few.until(() => stale.length > 0, 'the end of the read');
  deepEqual(stale, ['y']);
  equal(old.parts.counters.server.readIndexesFailed, 1);
  const fresh = old.read('k');
  few.until(() => fresh.length > 0, 'a fresh read');
  deepEqual(fresh, ['y']);
  few.until(() => lost.length > 0, 'the end of the write');
  deepEqual(lost, ['put']);
  equal(
    few.members.every((member) => member.get('k') === 'y' && member.replica.revision === 3),
    true,
  );
});

test('proposals that wait while there is no leader go to the next one', () => {
  const few = new MemoryCluster(3);
  const old = few.untilLed();
  few.settle();
  old.crash();
  const others = few.members.filter((member) => member !== old);
  few.until(() => others.every(({ replica }) => replica.leader === 0n), 'two members without a leader');
  const told = others.map((member) => member.put('late', 'z'));
  const reads = others.map((member) => member.read('late'));
  few.until(() => told.every(({ length }) => length > 0) && reads.every(({ length }) => length > 0), 'answers');
  deepEqual(told, [['put'], ['put']]);
  few.settle();
});

test('a lost proposal times out, with an error that depends on the connection to the leader', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const follower = few.member(leader.id === 1n ? 2 : 1);
  few.lose = ({ type }) => type === prop;
  const unconnected = follower.put('a');
  few.pass(1000);
  follower.activeSince.set(leader.id, few.nowMs - 500);
  const connected = follower.put('b');
  few.pass(8000);
  deepEqual(unconnected, ['timeoutConnectionLost']);
  deepEqual(connected, ['timeout']);
});

test('if a proposal was lost with a Go leader, only the next leader reports that as the cause', () => {
  const few = new MemoryCluster(3);
  few.hasFeatures = false;
  const old = few.untilLed();
  few.settle();
  const puts = few.members.filter((member) => member !== old).map((member) => ({ member, told: member.put('k') }));
  few.turn();
  old.crash();
  few.until(() => puts.some(({ member }) => member.replica.isLeader), 'another leader', 1900);
  few.until(() => puts.every(({ told }) => told.length > 0), 'the end of both');
  for (const { member, told } of puts)
    deepEqual(told, [member.replica.isLeader ? 'timeoutLeaderFailure' : 'timeoutConnectionLost']);
});

test('a new leader answers reads only after it has committed an entry of its term', () => {
  const few = new MemoryCluster(3);
  const old = few.untilLed();
  few.settle();
  old.crash();
  few.lose = ({ type }) => type === messageType.appResp;
  few.until(() => few.leader !== undefined, 'another leader');
  const leader = few.leader;
  const read = leader?.read('k') ?? [];
  few.pass(500);
  deepEqual(read, []);
  few.lose = () => false;
  few.until(() => read.length > 0, 'the read');
  deepEqual(read, ['']);
});

test('a member acknowledges no entries that are not on its disk', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const followers = few.members.filter((member) => member !== leader);
  for (const member of few.members) member.isStalled = true;
  const put = leader.put('k', 'w');
  few.pass(500);
  deepEqual(put, [], 'the entry is on none of the three disks');
  for (const member of followers) member.isStalled = false;
  few.until(
    () => followers.every((member) => member.replica.committed > leader.replica.applied),
    'a commit by the two disks that have the entry',
  );
  deepEqual(put, [], 'the state is never ahead of the log');
  leader.isStalled = false;
  few.until(() => put.length > 0, 'the write');
});

test('crashes of any member lose no acknowledged write', () => {
  const few = new MemoryCluster(3, { snapshotCount: 10, catchUpEntries: 3 });
  few.untilLed();
  let answered = 0;
  for (let round = 0; round < 12; round++) {
    const puts = few.members.filter(({ isUp }) => isUp).map((member) => member.put(`r${round}`, String(round % 10)));
    few.pass(30 + 7 * round);
    const victim = few.members[round % 3];
    victim?.crash();
    few.until(() => few.leader !== undefined, 'a leader');
    few.pass(200);
    victim?.restart();
    few.untilLed();
    few.settle();
    if (puts.some(([told]) => told === 'put')) {
      answered++;
      ok(few.members.every((member) => member.get(`r${round}`) === String(round % 10)));
    }
  }
  ok(answered > 6, `${answered} rounds were answered`);
});

test('invalid and forged messages change nothing', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const peer = leader.id === 1n ? (2n as MemberId) : (1n as MemberId);
  const huge = 2 ** 52;
  const bad = (type: Message['type'], fields: Partial<Message>): Message => ({
    ...newMessage(type, leader.id),
    from: peer,
    term: leader.replica.term,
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
  for (const member of few.members)
    for (const message of messages) {
      member.parts.inbox.received({ ...message, to: message.to === leader.id ? member.id : message.to });
      few.pass(200);
    }
  few.untilLed();
  const put = few.member(2).put('k', 'q');
  few.until(() => put.length > 0, 'a write');
  few.settle();
  deepEqual(
    few.members.map((member) => member.get('k')),
    ['q', 'q', 'q'],
  );
});

test('a removed member learns of it and stops, and the others ignore it', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const gone = few.member(leader.id === 3n ? 2 : 3);
  const told: string[] = [];
  leader.replica.proposeConfChange(
    { type: confChangeType.removeNode, nodeId: gone.id, context: undefined },
    { context: backgroundContext, applied: ({ kind }) => told.push(kind), failed: (error) => told.push(error) },
  );
  few.until(() => told.length > 0, 'the change');
  deepEqual(told, ['done']);
  ok(leader.peerChanges.includes(`remove ${gone.id}`));
  // The leader sends it nothing more. The transport tells it why its own messages are rejected.
  few.lose = ({ from, to }) => {
    if (few.member(Number(to)).parts.members.isRemoved(from))
      few.member(Number(from)).parts.departure.removedByPeer(to);
    return false;
  };
  few.until(() => gone.hasLeft, 'its own removal');
  const { term } = leader.replica;
  few.pass(5000);
  equal(leader.replica.term, term, 'its campaigns disturb no other member');
  const put = leader.put('k', 'a');
  few.until(() => put.length > 0, 'a write of the two');
});

test('a removed leader stops after the others have learned of its removal', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  leader.replica.proposeConfChange(
    { type: confChangeType.removeNode, nodeId: leader.id, context: undefined },
    { context: backgroundContext, applied() {}, failed() {} },
  );
  few.until(() => leader.hasLeft, 'the change');
  leader.crash();
  const others = few.members.filter((member) => member !== leader);
  few.until(() => others.some(({ replica }) => replica.isLeader), 'a leader among the two');
  const put = others[0]?.put('k', 'b');
  few.until(() => put?.length === 1, 'a write of the two');
  deepEqual(put, ['put']);
});

test('writes count against the limit of bytes in flight only until they are answered', () => {
  const few = new MemoryCluster(1, { bufferScale: 1 / 64 });
  const leader = few.untilLed();
  few.settle();
  for (let round = 0; round < 2; round++) {
    const told = Array.from({ length: 12 }, () => leader.put('k', 'v'.repeat(250_000)));
    few.settle();
    deepEqual(told.flat(), [...Array(9).fill('put'), ...Array(3).fill('tooManyRequests')]);
  }
});

test('a member that lags too far behind in applying refuses new requests', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  leader.isStalled = true;
  const told = Array.from({ length: 5010 }, () => leader.put('k'));
  few.pass(1000);
  deepEqual(leader.put('k'), ['tooManyRequests']);
  leader.isStalled = false;
  few.settle();
  ok(told.every(([how]) => how === 'put'));
  const put = leader.put('k');
  few.until(() => put.length > 0, 'a write');
});

test('a follower that installs a snapshot keeps its leader in office, but draws few probes', () => {
  const few = new MemoryCluster(3, { snapshotCount: 5, catchUpEntries: 1 });
  const leader = few.untilLed();
  few.settle();
  const lagging = few.member(3);
  few.isolate(3);
  for (let i = 0; i < 40; i++) {
    leader.put('k');
    few.pass(100);
  }
  few.heal();
  few.until(() => lagging.received.size > 0, 'a snapshot');
  lagging.isStalled = true;
  few.member(2).crash();
  few.sent.clear();
  for (let turn = 0; turn < 300; turn++) {
    leader.read('k');
    few.turn();
  }
  equal(few.leader?.id, leader.id);
  ok((few.sent.get(messageType.app) ?? 0) <= 12);
});

test("only a write that never left its member gets the error that Go's client retries", () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  few.isolate(Number(leader.id));
  const appended = leader.put('appended');
  few.pass(3000);
  const held = leader.put('held');
  few.pass(8000);
  deepEqual([appended, held], [['timeout'], ['contextDeadlineExceeded']]);
  few.heal();
  few.pass(5000);
  equal(leader.parts.store.index.liveKeys, 0);
});

test('members store the commit index within two heartbeats of the last write, and then write nothing', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const put = leader.put('k');
  few.until(() => put.length > 0, 'the put');
  few.pass(220);
  const written = () => few.members.map(({ batches }) => batches.length);
  const before = written();
  for (const { batches } of few.members) equal(recoveredFrom(batches).hardState?.commit, leader.replica.applied);
  few.pass(3000);
  deepEqual(written(), before);
});

test('a founder announces itself only after its first write in the cluster is on its disk', () => {
  const few = new MemoryCluster(3);
  const late = few.member(3);
  late.isStalled = true;
  const leader = few.untilLed();
  few.pass(500);
  const hasAnnounced = () => leader.parts.members.member(late.id)?.name !== '';
  equal(hasAnnounced(), false);
  late.isStalled = false;
  few.until(hasAnnounced, 'the announcement');
});

test('in a burst of writes, the commit of a change to users or members is sent at once', () => {
  const roleAdd = (leader: TestMember) => leader.propose(requestField.roleAdd, Uint8Array.of(0x0a, 1, 0x72));
  const removal = (leader: TestMember) =>
    leader.replica.proposeConfChange(
      { type: confChangeType.removeNode, nodeId: 3n as MemberId, context: undefined },
      { context: backgroundContext, applied() {}, failed() {} },
    );
  for (const change of [roleAdd, removal]) {
    const few = new MemoryCluster(3);
    const leader = few.untilLed();
    few.settle();
    // The clock stands still, so no notice ever becomes due.
    const turns = (count: number) => {
      for (let i = 0; i < count; i++) {
        few.nowMs -= 10;
        few.turn();
      }
    };
    leader.put('a');
    turns(1);
    leader.put('b');
    turns(6);
    ok(few.member(3).replica.committed < leader.replica.committed, 'the notice of a put is held back');
    change(leader);
    turns(8);
    equal(few.member(3).replica.committed, leader.replica.committed);
  }
});
