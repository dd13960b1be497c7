/** A bug that Quorate once had in the comparison of members' hashes. */
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { assertEq } from '../checkers/checker.js';
import type { Scenario } from '../runs/scenario.js';

export const hashes: readonly Scenario[] = [
  {
    name: 'a compaction of a store without live keys raises no CORRUPT alarm',
    // Slow compactions and frequent checks, so that hashes are compared while members have dropped different values.
    cluster: { compactionBatchLimit: 1, member: { compactionSleepMs: 100, corruptCheckMs: 130 } },
    /** Hashes of a store without live keys are compared like any others. */
    fault({ server }) {
      const { hashing } = server.services;
      const { hashKv } = hashing;
      hashing.hashKv = (revision, done) =>
        hashKv.call(hashing, revision, (result) => done(result.ok ? { ...result, hasNoKeys: false } : result));
    },
    violation: /alarms: found CORRUPT/,
    async play(cluster) {
      const { leader, follower } = cluster;
      const client = cluster.clientOf(leader);
      await cluster.write(leader, 20);
      for (let i = 0; i < 7; i++) client.delete(`k${i}`);
      await cluster.settle();
      // The follower begins its compaction later than the others.
      follower.sleep();
      client.kv.compact(cluster.checker.revision, false);
      await cluster.run(500);
      follower.wake();
      await cluster.settle();
      const alarms = cluster.hostOf(leader).assembled.alarms.list(AlarmType.NONE);
      assertEq('alarms', alarms.map(({ alarm }) => AlarmType[alarm]).join(), '');
    },
  },
];
