/**
 * `node tests/chaos/migrate/run.js [--path go,quorate,go] [--seed 1] [--rounds 1] [--verbose]`
 *
 * Migrates a cluster from one kind of member to the next, one member at a time. Meanwhile an ordinary Go client that knows
 * the cluster's endpoints puts it under load, and keeps a lease alive. Requests may only fail because of leader changes.
 */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { compareHashesUnderLoad } from '../../harness/loaded-cluster/agreement.js';
import { LoadedCluster } from '../../harness/loaded-cluster/loaded-cluster.js';
import { addMember, removeMember } from '../../harness/loaded-cluster/membership.js';

const { values: options } = parseArgs({
  options: {
    path: { type: 'string', default: 'go,quorate,go' },
    seed: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
  },
});
const [first, ...later] = options.path.split(',').map((kind) => (kind === 'go' ? 'etcd' : kind));
const target = 'the cluster';
const endpointsOf = (nodes) => nodes.map(({ member }) => member.url);

for (let seed = Number(options.seed); seed < Number(options.seed) + Number(options.rounds); seed++) {
  test(`migration ${options.path}, seed ${seed}`, async (t) => {
    const cluster = await LoadedCluster.open(t, { seed, verbose: options.verbose });
    const { load } = cluster;
    await cluster.boot([first, first, first]);
    await load.command('connect', { target, endpoints: endpointsOf(cluster.nodes), retries: true });
    await cluster.use(target);
    for (const { name } of cluster.nodes) await load.command('watch', { target: name });
    // A compaction must not overtake ordinary watchers while their member is replaced.
    await load.command('start', { workers: 32, rate: 400, keep: 5000 });
    await load.command('session', { target });
    for (const program of later) {
      for (const old of cluster.present()) await replace(cluster, old, program);
      await compareHashesUnderLoad(cluster);
    }
    await cluster.verify();
    t.diagnostic(cluster.summary);
    deepEqual(cluster.problems.slice(0, 40), []);
  });
}

/** The client's endpoints are updated before a member leaves and after one has joined. */
async function replace(cluster, old, program) {
  const { load } = cluster;
  await load.command('endpoints', { target, endpoints: endpointsOf(cluster.present(old)) });
  await cluster.moveLeader(cluster.present(old)[0]);
  await load.command('drain');
  await removeMember(cluster, old);
  const joining = await cluster.create(program);
  await addMember(cluster, joining);
  await load.command('watch', { target: joining.name });
  await load.command('endpoints', { target, endpoints: endpointsOf(cluster.present()) });
}
