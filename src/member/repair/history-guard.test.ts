// Proves: raft gets a snapshot only once the leader has confirmed this member's history, even if it has done so before.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { newMessage } from '../../raft/message.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { HistoryMatch } from '../damage/history.js';
import { noPeers, type PeerResponse } from '../ports/peers.js';
import { HistoryGuard } from './history-guard.js';

for (const [history, outcome] of [
  ['same', 'accepted'],
  ['conflict', 'conflict'],
] as const) {
  test(`a snapshot of a known leader whose history is now "${history}" is held, and ends as ${outcome}`, () => {
    const cluster = new MemoryCluster(3);
    const leader = cluster.untilLeader();
    cluster.settle();
    const { assembled, localMember } = cluster.members.find((each) => each !== leader) as TestMember;
    const questions: ((response: PeerResponse) => void)[] = [];
    const outcomes: string[] = [];
    const guard = new HistoryGuard({
      ...assembled,
      world: { peers: { ...noPeers, request: (_id, _request, respond) => void questions.push(respond) } },
      boundary: {
        run: (act: () => void) => act(),
        report: ({ kind }: { kind: string }) => outcomes.push(kind),
      } as never,
      directory: { recordCopy() {} } as never,
      hadHashMismatch: () => false,
    });
    assembled.inbox.received = (message) => void (guard.admits(message) && outcomes.push('accepted'));
    const respond = (match: HistoryMatch) => {
      const report = { memberId: idToHex(leader.id), clusterId: idToHex(localMember.clusterId), history: match };
      questions.shift()?.({ status: 200, body: utf8(JSON.stringify(report)) });
    };
    const { term, committed, memberId } = localMember;
    const fromLeader = (type: Message['type']) => ({ ...newMessage(type, memberId), from: leader.id, term });

    equal(guard.admits(fromLeader(messageType.heartbeat)), true);
    respond('same');
    const metadata = { index: committed + 100, term, confState: emptyConfState };
    assembled.inbox.received({ ...fromLeader(messageType.snap), snapshot: { metadata, data: utf8('') } });
    deepEqual([outcomes, questions.length, guard.heldIndex], [[], 1, metadata.index]);
    respond(history);
    deepEqual(outcomes, [outcome]);
  });
}
