/**
 * `node tests/differential/metrics/run.js`: three members of Go etcd and three of Quorate do the same. Then both must have the same
 * metrics, with the same types, labels and buckets. And `go tool pprof` must be able to read our profiles.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startCluster } from '../../harness/cluster.js';
import { outputOf } from '../../harness/processes.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { readFamilies } from './exposition.js';
import { raiseAlarm, useEverything } from './ordinary-use.js';
import { differences } from './same-metrics.js';

const work = tempDir(processScope);
/** These appear with the first failure, which a member that stands still for a moment can cause. */
const ofFailures = ['etcd_network_disconnected_peers_total{', 'etcd_network_peer_sent_failures_total{'];
const problems = [];

const etcd = await scrapesOf('etcd');
const quorate = await scrapesOf('quorate', profilesAreReadable);
problems.push(...differences(etcd, quorate));

for (const problem of problems) console.log(`WRONG ${problem}`);
console.log(`metrics: ${problems.length === 0 ? '1 passed, 0 failed' : '0 passed, 1 failed'}`);
process.exit(problems.length === 0 ? 0 : 1);

/** Returns the metrics of each member after ordinary use. */
async function scrapesOf(kind, more = () => {}) {
  const cluster = await startCluster(processScope, {
    programs: [kind, kind, kind],
    // Nothing here has to elect another leader.
    flags: ['--metrics=extensive', '--election-timeout=10000', ...(kind === 'quorate' ? ['--enable-pprof'] : [])],
  });
  try {
    const leader = await cluster.leader();
    await loseFollower(cluster, leader);
    for (const member of cluster.members) await useEverything(member.port);
    await more(leader.port);
    await raiseAlarm(leader.port, 'NOSPACE');
    const texts = await Promise.all(cluster.members.map(({ port }) => page(port, 'metrics')));
    return texts.map((text) => readFamilies(`${text}`));
  } finally {
    await Promise.all(cluster.members.map((member) => member.stop('SIGKILL')));
  }
}

/** Until the leader has noticed. Then the follower returns. */
async function loseFollower({ members }, leader) {
  const follower = members.find((member) => member !== leader);
  await follower.stop('SIGKILL');
  const noticed = async () => {
    const text = `${await page(leader.port, 'metrics')}`;
    return ofFailures.every((metric) => text.includes(metric));
  };
  await waitFor(`the leader to have ${ofFailures.join(' and ')}`, noticed);
  await follower.start().ready();
}

async function profilesAreReadable(port) {
  for (const [path, unit] of [
    ['profile?seconds=5', 'cpu'],
    ['heap', 'inuse_space'],
  ]) {
    const file = join(work, unit);
    let isRecorded = false;
    const recorded = page(port, `debug/pprof/${path}`).finally(() => {
      isRecorded = true;
    });
    do await useEverything(port);
    while (!isRecorded);
    writeFileSync(file, await recorded);
    const top = await outputOf(['go', 'tool', 'pprof', '-top', '-lines', file], { cwd: work });
    if (!top.includes(`Type: ${unit}`)) problems.push(`go tool pprof finds no ${unit} in ${path}: ${top}`);
    if (!/ src\/\S+\.ts:\d+/.test(top)) problems.push(`go tool pprof finds no source in ${path}: ${top}`);
  }
}

async function page(port, path) {
  const answer = await fetch(`http://127.0.0.1:${port}/${path}`);
  if (!answer.ok) throw new Error(`/${path} of port ${port}: ${answer.status} ${await answer.text()}`);
  return Buffer.from(await answer.arrayBuffer());
}
