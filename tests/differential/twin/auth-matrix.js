/**
 * `node tests/differential/twin/auth-matrix.js [FLAGS of the twin]`: sends requests for every method, as every kind of caller, to the
 * leader and to a follower of a Go cluster and of a Quorate cluster.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compare, newPorts, serve } from './programs.js';

/** A busy machine must not cause an election, because each request is meant for the leader or for a follower. */
const flags = ['--heartbeat-interval=500', '--election-timeout=10000', '--strict-reconfig-check=false'];

const work = mkdtempSync(join(tmpdir(), 'quorate-auth-matrix-'));

async function serveCluster(kind) {
  const members = [];
  for (const name of ['m1', 'm2', 'm3']) members.push({ name, ...(await newPorts()) });
  const initialCluster = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join();
  return Promise.all(
    members.map((member) =>
      serve(kind, { ...member, initialCluster, flags, dir: join(work, `${kind}-${member.name}`) }),
    ),
  );
}

const [etcd, quorate] = await Promise.all([serveCluster('etcd'), serveCluster('quorate')]);
const listOf = (servers) => servers.map(({ endpoint }) => endpoint).join();
const areAlike = await compare(['-clusters', `-etcd=${listOf(etcd)}`, `-quorate=${listOf(quorate)}`]);
await Promise.all([...etcd, ...quorate].map((server) => server.stop()));
rmSync(work, { recursive: true, force: true });
process.exit(areAlike ? 0 : 1);
