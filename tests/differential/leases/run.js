/**
 * `node tests/differential/leases/run.js [--programs etcd,quorate,quorate]`
 *
 * Tests leases on every member of a cluster, for clusters of Quorate members only and for mixed clusters with either
 * program as the leader. Leases are renewed and queried at followers. Only the leader ends them, never early, and they are
 * extended if the leader is killed or hangs. Also compares the peer port's responses about leases and hashes with those
 * of Go, and checks that a corrupted member is detected. The last member must be Quorate's.
 */
import { describe, test } from 'node:test';
import { parseArgs } from 'node:util';
import { startCluster } from '../../harness/cluster.js';
import { testSteps } from '../../harness/scenarios.js';
import { comparedAfterRestarts, corruptMember, noAlarm } from './hashes.js';
import { everyMemberResponds, keptAtFollowers, leaderHangs, leaderIsKilled } from './leases.js';
import { peerPortResponses } from './peer-port.js';

const { values: options } = parseArgs({ options: { programs: { type: 'string', multiple: true } } });
const clusters = options.programs ?? ['quorate,quorate,quorate', 'etcd,quorate,quorate', 'etcd,etcd,quorate'];
const flags = [
  // On a busy machine, a leader with the usual timeout may lose its followers in the middle of a step.
  '--election-timeout=3000',
  '--corrupt-check-time=2s',
  '--compact-hash-check-time=2s',
  '--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true',
];

// The clusters mostly wait, so they all run at the same time.
describe('leases', { concurrency: true }, () => {
  for (const programs of clusters) {
    test(programs, { concurrency: 1 }, async (t) => {
      const cluster = await startCluster(t, { programs: programs.split(','), flags });
      const leaders = ['quorate', 'etcd'].flatMap(
        (name) => cluster.members.find(({ program }) => program === name) ?? [],
      );
      await testSteps(t, [
        ...leaders.flatMap((leader) => [
          [`led by ${leader.program}`, () => cluster.moveLeader(leader)],
          ['every member responds', () => everyMemberResponds(cluster)],
          ['kept alive at a follower, then left alone', () => keptAtFollowers(cluster)],
          ['responses of the peer port', () => peerPortResponses(cluster)],
        ]),
        ['compacted, restarted, compared', () => comparedAfterRestarts(cluster)],
        ['the leader hangs', () => leaderHangs(cluster)],
        ['the leader is killed', () => leaderIsKilled(cluster)],
        ['no alarm', () => noAlarm(cluster)],
        ['a corrupt member', () => corruptMember(cluster)],
      ]);
    });
  }
});
