/** etcd issues about leases that ended too early or were renewed too late. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { noBytes } from '../../base/bytes.js';
import { LeaseKeepAliveRequestSchema, LeaseKeepAliveResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { assert } from '../checkers/checker.js';
import type { EtcdIssue } from '../runs/scenario.js';

export const leases: readonly EtcdIssue[] = [
  {
    issue: 15247,
    name: 'a leader that was deposed while it hung revokes no lease',
    fault({ assembled: { member, leaseTasks } }) {
      leaseTasks.tick = (nowMs) => leaseTasks.expiry.tick(nowMs);
      member.proposeAsLeader = (field, bytes, waiter) => member.propose(field, bytes, 0, bytes.length, waiter);
    },
    violation: /lease \d+ is expired by a leader that has had no quorum/,
    async play(cluster) {
      for (let id = 1n; id <= 4n; id++) {
        const { leader } = cluster;
        cluster.clientOf(leader).leases.grant(id, 5);
        await cluster.settle();
        leader.sleep();
        await cluster.until(() => cluster.leader !== leader, 'a new leader');
        // Let the lease expire by the old leader's clock only, then renew it on the new leader.
        await cluster.run(4500);
        cluster.clientOf(cluster.leader).leases.keepAlive(id);
        await cluster.awaitResponses();
        leader.wake();
        await cluster.run(1000);
        await cluster.settle();
      }
    },
  },
  {
    issue: 20590,
    name: 'a renewal does not succeed when the lease is revoked meanwhile',
    cluster: { size: 1, member: { leaseCheckpointMs: 500, leaseCheckpointPersist: true } },
    /** Looks up the lease only once, before the renewal waits for the log. */
    fault({ assembled: { leases: store }, server }) {
      const { lessor } = server.services;
      const { renew } = lessor;
      lessor.renew = (id, waiter) => {
        const slot = store.slotOf(id);
        const seconds = slot < 0 ? 0 : store.ttlSecondsOf(slot);
        renew.call(lessor, id, { renewed: () => waiter.renewed(seconds), failed: (error) => waiter.failed(error) });
      };
    },
    violation: /a revoked lease has 600 seconds/,
    async play(cluster) {
      const host = cluster.hostOf(cluster.leader);
      const client = cluster.clientOf(cluster.leader);
      client.leases.grant(7n, 600);
      // Wait for a lease checkpoint, which a renewal then has to reset through the log.
      await cluster.run(3000);
      client.leases.revoke(7n);
      const call = host.call('/etcdserverpb.Lease/LeaseKeepAlive');
      cluster.enter(host, () =>
        call.write(toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: 7n }))),
      );
      assert(call.sent.length === 0, () => 'the renewal did not wait');
      await cluster.until(() => call.sent.length > 0, 'a response to the renewal');
      const { TTL } = fromBinary(LeaseKeepAliveResponseSchema, call.sent[0] ?? noBytes);
      assert(TTL === 0n, () => `a revoked lease has ${TTL} seconds`);
    },
  },
];
