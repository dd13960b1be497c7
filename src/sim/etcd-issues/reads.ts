/** etcd issues about linearizable reads that missed a write. */
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import type { EtcdIssue } from '../runs/scenario.js';

export const reads: readonly EtcdIssue[] = [
  {
    issue: 7331,
    name: 'a new leader answers reads only once it knows what its predecessors committed',
    fault({ assembled: { node } }) {
      Object.defineProperty(node.raft, 'committedInTerm', { get: () => true });
    },
    violation: /confirms a read at \d+, before \d+/,
    async play(cluster) {
      const { follower: next, network } = cluster;
      const staleCommit = cluster.checker.lastIndex;
      // The next leader has every entry, but does not learn that they are committed.
      network.tampering.arrives = (message) => [
        message.to === next.id ? { ...message, commit: Math.min(message.commit, staleCommit) } : message,
      ];
      await cluster.write(cluster.leader, 5);
      // Slow disks delay the commit of the new leader's first entry.
      for (const machine of cluster.machines) machine.diskMs = 30;
      cluster.leader.enter((host) => host.assembled.loop.transferLeader(next.id));
      await cluster.until(() => cluster.hostOf(next).assembled.member.isLeader, 'a new leader');
      cluster.clientOf(next).readAll();
      await cluster.awaitResponses();
      network.tampering = {};
    },
  },
  {
    issue: 20418,
    name: 'a late answer to a leader that hung confirms no newer read',
    /** A heartbeat response confirms every read that is waiting when it arrives. */
    fault({ assembled: { node } }) {
      const { readOnly } = node.raft;
      const { acknowledge } = readOnly;
      readOnly.acknowledge = (from, context) =>
        acknowledge.call(readOnly, from, readOnly.heartbeatContext() ?? context);
    },
    violation: /confirms a read in term \d+ without a quorum/,
    async play(cluster) {
      const { leader, follower: slow, network } = cluster;
      const late: Message[] = [];
      network.tampering.arrives = (message) => {
        const isLate = message.type === messageType.heartbeatResp && message.from === slow.id;
        if (isLate && message.context !== undefined) late.push(message);
        return isLate ? [] : [message];
      };
      const client = cluster.clientOf(leader);
      client.readAll();
      await cluster.until(
        () => !client.waiting && late.length > 0,
        'a read that one member confirms in time and the other late',
      );
      leader.sleep();
      cluster.cutOff(leader);
      await cluster.until(() => cluster.leader !== leader, 'a new leader');
      await cluster.write(cluster.leader, 5);
      leader.wake();
      client.readAll();
      await cluster.run(5);
      assert(cluster.hostOf(leader).assembled.member.isLeader, () => 'the old leader has already stepped down');
      leader.enter((host) => {
        for (const message of late) host.received(message);
      });
      await cluster.run(50);
      network.tampering = {};
      network.openAll();
    },
  },
];
