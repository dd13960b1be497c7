/** Bugs that Quorate once had in the renewal of leases. */
import type { LeaseId } from '../../base/ids.js';
import { assert, assertEq } from '../checkers/checker.js';
import type { Scenario } from '../runs/scenario.js';

const lease = 7n as LeaseId;

export const leases: readonly Scenario[] = [
  ...(['leader', 'follower'] as const).map(
    (role): Scenario => ({
      name: `a lease that is revoked ahead of the leader's disk is not renewed through the ${role}`,
      /** A renewal checks only what the leader has applied. */
      fault({ assembled: { leaseTasks } }) {
        leaseTasks.revocations.has = () => false;
      },
      violation: /lease 7 had ended and is renewed/,
      async play(cluster) {
        const { leader, follower } = cluster;
        const client = cluster.clientOf(cluster[role]);
        client.leases.grant(lease, 600);
        await cluster.settle();
        leader.diskStallsToMs = cluster.schedule.nowMs + 700;
        cluster.clientOf(follower).leases.revoke(lease);
        await cluster.awaitResponses();
        assert(cluster.hostOf(leader).assembled.leases.has(lease), () => 'the leader has applied the revocation');
        client.leases.keepAlive(lease);
        await cluster.awaitResponses();
      },
    }),
  ),
  {
    name: "a renewal waits neither for the leader's disk nor for the revocation of another lease",
    fault({ assembled: { leaseTasks } }) {
      leaseTasks.revocations.has = () => true;
    },
    violation: /a renewal has waited/,
    async play(cluster) {
      const { leader, follower, schedule } = cluster;
      for (const id of [lease, 8n]) cluster.clientOf(leader).leases.grant(id, 600);
      await cluster.settle();
      leader.diskStallsToMs = schedule.nowMs + 1800;
      cluster.clientOf(follower).leases.revoke(8n);
      // Wait long enough that the leader has to reconfirm its leadership.
      await cluster.run(1000);
      for (const machine of [leader, follower]) cluster.clientOf(machine).leases.keepAlive(lease);
      await cluster.awaitResponses();
      assert(schedule.nowMs < leader.diskStallsToMs, () => 'a renewal has waited for the disk');
    },
  },
  {
    name: 'a leader that stops refuses a waiting renewal, and does not forward it to itself',
    /** The lessor mistakes a stop for a lost leadership, and so forwards the renewal to the leader that it knows. */
    fault({ assembled: { leaseTasks } }) {
      const { leadership } = leaseTasks;
      const { whenConfirmed } = leadership;
      leadership.whenConfirmed = (waiter) =>
        whenConfirmed.call(leadership, {
          confirmed: () => waiter.confirmed(),
          failed: () => waiter.failed('notPrimaryLessor'),
        });
    },
    violation: /the leader forwards a renewal to itself/,
    async play(cluster) {
      const { leader } = cluster;
      const host = cluster.hostOf(leader);
      cluster.clientOf(leader).leases.grant(lease, 600);
      await cluster.settle();
      // Without a quorum the leader cannot confirm that it still leads, so the renewal has to wait.
      cluster.cutOff(leader);
      await cluster.until(() => !host.assembled.leaseTasks.leadership.isConfirmed, 'the last confirmation to expire');
      const { lessor } = host.server.services;
      const results: string[] = [];
      cluster.enter(host, () =>
        lessor.renew(lease, { renewed: () => results.push('renewed'), failed: (error) => results.push(error) }),
      );
      assert(host.assembled.member.isLeader && results.length === 0, () => 'the renewal does not wait at the leader');
      // The bug recurses until the stack overflows. Report it at the first recursive call instead.
      lessor.renew = () => assert(false, () => 'the leader forwards a renewal to itself');
      // A leadership transfer cannot succeed either, so the process stops without one.
      host.server.stop();
      leader.kill();
      assertEq('result of the renewal', results.join(), 'stopped');
    },
  },
  {
    name: 'a renewal clears a checkpoint that is proposed but not yet applied',
    cluster: { member: { leaseCheckpointMs: 5000 } },
    /** A renewal checks only the checkpoints that have been applied. */
    fault({ assembled: { leaseTasks } }) {
      Object.defineProperty(leaseTasks, 'hasPendingCheckpoint', { get: () => false });
    },
    violation: /lease 7 ends at/,
    async play(cluster) {
      const { leader, follower: next } = cluster;
      const { member, loop, leases: store } = cluster.hostOf(leader).assembled;
      const client = cluster.clientOf(leader);
      client.leases.grant(lease, 12);
      await cluster.settle();
      await cluster.until(() => member.pendingProposals > 0, 'the proposal of a checkpoint');
      assert(
        store.checkpointedSecondsOf(store.slotOf(lease)) === 0,
        () => 'the checkpoint was applied before the renewal',
      );
      client.leases.keepAlive(lease);
      await cluster.until(() => !client.waiting && member.pendingProposals === 0, 'the renewal and the checkpoint');
      // The next leader starts from the checkpoint, if there is one. The checker knows what the renewal promised.
      leader.enter(() => loop.transferLeader(next.id));
      await cluster.until(() => cluster.hostOf(next).assembled.member.isLeader, 'a new leader');
      await cluster.until(() => !cluster.checker.model.leases.has(lease), 'the end of the lease');
    },
  },
];
