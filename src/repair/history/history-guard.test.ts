// Proves: raft gets a leader's appends, read confirmations and snapshots only once that leader's history has been
// compared with this member's, and again whenever the leader may have returned with another disk.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import { jsonText } from '../../base/text/json.js';
import { memberJson } from '../../cluster/member.js';
import { noPeers, type PeerResponse } from '../../member/ports/peers.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { newMessage } from '../../raft/message.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { type Entry, entryType, type Message, messageType } from '../../wire/raftpb/types.js';
import { type HistoryMatch, historyMarkOf } from '../damage/history.js';
import { HistoryGuard, localHistory } from './history-guard.js';

/** A follower's guard, whose first check of the leader has passed. `outcomes` has what reached raft since. */
function guarded() {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const { assembled, localMember } = cluster.members.find((each) => each !== leader) as TestMember;
  const questions: ((response: PeerResponse | undefined) => void)[] = [];
  const outcomes: string[] = [];
  const sent: Message[] = [];
  let [nowMs, sinceMs] = [1, 0];
  const reconnect = () => {
    sinceMs = ++nowMs;
  };
  const guard = new HistoryGuard({
    ...assembled,
    member: {
      memberId: localMember.memberId,
      clusterId: localMember.clusterId,
      applied: localMember.applied,
      nowMs: () => nowMs,
    },
    world: {
      send: (_to, message) => void sent.push(message),
      peers: {
        ...noPeers,
        activeSinceMs: () => sinceMs,
        request: (_id, _request, respond) => void questions.push(respond),
      },
    },
    boundary: { run: (act) => act() },
    onConflict: () => void outcomes.push('conflict'),
    log: { warn: () => outcomes.push('warned') } as never,
    directory: { recordIsCopy() {} } as never,
    hadHashMismatch: () => false,
  });
  assembled.inbox.received = (message) => {
    if (guard.admits(message) && message.type !== messageType.heartbeat) outcomes.push('accepted');
  };
  const respond = (match: HistoryMatch) => {
    const report = { memberId: idToHex(leader.id), clusterId: idToHex(localMember.clusterId), history: match };
    questions.shift()?.({ status: 200, body: utf8(JSON.stringify(report)) });
  };
  const respondAsEtcd = () => {
    questions.shift()?.({ status: 404, body: utf8('') });
    questions.shift()?.({ status: 200, body: utf8(jsonText(assembled.members.list().map(memberJson))) });
  };
  const { term, committed, memberId } = localMember;
  const receive = (type: Message['type'], fields: Partial<Message> = {}) =>
    assembled.inbox.received({ ...newMessage(type, memberId), from: leader.id, term, ...fields });
  const append = (index = committed, entries: Entry[] = []) => receive(messageType.app, { index, entries });
  receive(messageType.heartbeat, { commit: committed });
  respond('same');
  receive(messageType.heartbeat, { commit: committed });
  const mark = historyMarkOf(localHistory(assembled));
  const [lastRequest] = assembled.node.raft.log.slice(mark.entryIndex, mark.entryIndex + 1, Infinity) as [Entry];
  return {
    guard,
    lastRequest,
    reconnect,
    questions,
    outcomes,
    sent,
    mark,
    respond,
    respondAsEtcd,
    receive,
    append,
  };
}
type Guarded = ReturnType<typeof guarded>;

const signs: Record<string, (member: Guarded) => void> = {
  'has reconnected between two ticks': ({ reconnect }) => reconnect(),
  'announces no commit index any more': ({ receive }) => receive(messageType.heartbeat),
  'probes below what it knew to match': ({ append, mark }) => append(mark.index - 1),
};

for (const [history, outcome] of [
  ['same', 'accepted'],
  ['conflict', 'conflict'],
] as const) {
  test(`a snapshot of a known leader whose history is now "${history}" is held, and ends as ${outcome}`, () => {
    const { guard, questions, outcomes, mark, respond, receive } = guarded();
    const metadata = { index: mark.index + 100, term: mark.term, confState: emptyConfState };
    receive(messageType.snap, { snapshot: { metadata, data: utf8('') } });
    deepEqual([outcomes, questions.length, guard.heldIndex], [[], 1, metadata.index]);
    respond(history);
    deepEqual(outcomes, [outcome]);
  });

  for (const [name, show] of Object.entries(signs))
    test(`appends and reads of a leader that ${name} are held, and end as ${outcome}`, () => {
      const member = guarded();
      show(member);
      member.append();
      member.receive(messageType.readIndexResp, { index: member.mark.index });
      deepEqual([member.outcomes, member.questions.length], [[], 1]);
      member.respond(history);
      deepEqual(member.outcomes, history === 'same' ? [outcome, outcome] : [outcome]);
    });
}

test('an unchanged leader is not asked again', () => {
  const { guard, questions, outcomes, append } = guarded();
  guard.tick();
  append();
  deepEqual([outcomes, questions], [['accepted'], []]);
});

/** The leaders that cannot compare histories. Each has sent an append. */
const unableToCompare: Record<string, (member: Guarded) => void> = {
  'runs etcd': ({ reconnect, append, respondAsEtcd }) => {
    reconnect();
    append();
    respondAsEtcd();
  },
  'responds to no check for 20 ticks, over a link that keeps failing': ({ guard, reconnect, questions, append }) => {
    for (let tick = 0; tick < 20; tick++) {
      reconnect();
      append();
      for (const respond of questions.splice(0)) respond(undefined);
      guard.tick();
    }
  },
};

for (const [name, begin] of Object.entries(unableToCompare)) {
  test(`a leader that ${name} must send the last committed request again`, () => {
    for (const [difference, outcome] of [
      [{}, 'accepted'],
      [{ data: utf8('other') }, 'conflict'],
      [{ type: entryType.confChange }, 'conflict'],
    ] as const) {
      const member = guarded();
      const { outcomes, sent, mark, append, lastRequest } = member;
      begin(member);
      append();
      deepEqual(
        sent.map(({ reject, rejectHint }) => [reject, rejectHint]),
        Array(2).fill([true, mark.entryIndex - 1]),
      );
      equal(outcomes.length, 0);
      append(mark.entryIndex - 1, [{ ...lastRequest, ...difference }]);
      deepEqual(outcomes, [outcome]);
    }
  });

  test(`a leader that ${name} gets no acknowledgement while its log ends before that request`, () => {
    const member = guarded();
    const { guard, outcomes, mark, questions, append, receive } = member;
    begin(member);
    append(mark.entryIndex - 1);
    const metadata = { index: mark.entryIndex - 1, term: 0, confState: emptyConfState };
    receive(messageType.snap, { snapshot: { metadata, data: utf8('') } });
    guard.tick();
    member.respondAsEtcd();
    deepEqual([outcomes, questions], [[], []]);
    for (let tick = 0; tick < 100; tick++) {
      guard.tick();
      receive(messageType.heartbeat);
      append(mark.entryIndex - 1);
    }
    deepEqual(outcomes, ['warned']);
  });
}

test('an etcd leader that still knows this member is followed after its next heartbeat', () => {
  const { reconnect, outcomes, mark, respondAsEtcd, receive, append } = guarded();
  reconnect();
  append();
  respondAsEtcd();
  receive(messageType.heartbeat, { commit: mark.index });
  append();
  deepEqual(outcomes, ['accepted']);
});
