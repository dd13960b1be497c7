// @ts-check
/** A cluster of real processes with read replicas. */
import { createCluster } from './cluster.js';
import { waitFor } from './wait.js';

/** @import { Cluster, ClusterOptions } from './cluster.js' */
/** @import { Member, MemberOptions } from './member.js' */
/** @import { Scope } from './scope.js' */

/**
 * Starts the voters, which `programs` names, and then adds the replicas one by one. They come last in `cluster.members`.
 *
 * @param {Scope} scope
 * @param {ClusterOptions & Pick<MemberOptions, 'flags'> & { replicas: number }} options
 * @returns {Promise<{ cluster: Cluster, voters: Member[], replicas: Member[] }>}
 */
export async function startWithReplicas(scope, { replicas: count, flags = [], ...options }) {
  const { programs = ['quorate', 'quorate', 'quorate'] } = options;
  const cluster = await createCluster(scope, {
    ...options,
    programs: [...programs, ...Array(count).fill('quorate')],
    flags: [`--max-learners=${count + 1}`, ...flags],
  });
  const replicas = cluster.members.splice(programs.length);
  const voters = [...cluster.members];
  await cluster.boot();
  const etcd = (await cluster.leader()).connect();
  for (const replica of replicas) {
    // Members refuse additions until they have been connected for five seconds.
    await waitFor('an addition', () => etcd.cluster.add([replica.peerUrl], { isLearner: true }).catch(() => false));
    for (const voter of voters)
      await waitFor('the new list', async () => (await membersAt(voter)) > cluster.members.length);
    replica.flags = [...replica.flags, '--replica'];
    await cluster.join(replica).ready();
  }
  return { cluster, voters, replicas };
}

/** @param {Member} member */
async function membersAt(member) {
  const etcd = member.connect();
  return etcd.cluster
    .members()
    .then(({ length }) => length)
    .finally(() => etcd.close());
}
