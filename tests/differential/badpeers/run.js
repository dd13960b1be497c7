/**
 * `node tests/differential/badpeers/run.js [--seed 1] [--only requests|messages|streams|snapshots|removed|starts]
 * [--verbose]`
 *
 * Each part has a loaded cluster of its own and mostly waits, so several parts run at the same time. `starts.js` has the
 * parts that start members wrongly. In the others, `tests/go/cluster/badpeers` sends invalid input, and controls the
 * cluster through the commands below.
 */
import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { parseArgs } from 'node:util';
import { LoadedCluster } from '../../harness/loaded-cluster/loaded-cluster.js';
import { needSnapshot } from '../../harness/loaded-cluster/snapshots.js';
import { startProcess } from '../../harness/processes.js';
import { commandOf, goProgram } from '../../harness/programs.js';
import { defer } from '../../harness/scope.js';
import { tokenFlag, wrongStarts } from './starts.js';

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    only: { type: 'string', default: 'starts,streams,snapshots,removed,requests,messages' },
    atOnce: { type: 'string', default: '3' },
    verbose: { type: 'boolean', default: false },
  },
});
const { seed, verbose } = options;
// A build would block this process while the other parts run.
for (const name of ['etcd', 'history', 'cluster/badpeers']) goProgram(name);

describe('invalid input from peers', { concurrency: Number(options.atOnce) }, () => {
  for (const part of options.only.split(',')) {
    test(part, async (t) => {
      const cluster = await LoadedCluster.open(t, { seed: Number(seed), flags: [tokenFlag], verbose });
      const { programs, play } = wrongStarts[part] ?? {};
      if (play === undefined) await sendInvalidInput(t, cluster, part);
      else {
        await bootUnderLoad(cluster, programs);
        await play(t, cluster);
        await cluster.verify();
      }
      t.diagnostic(cluster.summary);
      deepEqual(cluster.problems.slice(0, 40), []);
    });
  }
});

async function sendInvalidInput(t, cluster, part) {
  const url = await serve(t, commandsOf(cluster));
  const args = [`-harness=${url}`, `-part=${part}`, `-seed=${seed}`, `-verbose=${verbose}`];
  const child = startProcess(t, commandOf('cluster/badpeers', ...args), { echo: true });
  equal(await child.exited, 0, [child.tail, ...cluster.problems.slice(0, 40)].join('\n'));
}

async function bootUnderLoad(cluster, members) {
  await cluster.boot(members);
  // No member can join before this. The leader decides only while all answer, which the faults could prevent.
  for (const { member } of cluster.nodes)
    await cluster.waitFor('the cluster version', async () => {
      const { etcdcluster } = await (await fetch(`${member.url}/version`)).json();
      return etcdcluster === '3.7.0';
    });
  for (const { name } of cluster.nodes) await cluster.use(name);
  await cluster.load.command('start', { workers: 8, rate: 100, keep: 200 });
}

function commandsOf(cluster) {
  const nodes = {};
  let unsettled;
  return {
    async create(program) {
      const node = await cluster.create(program);
      const { name, endpoint, peerPort } = node.member;
      nodes[name] = node;
      const peer = `127.0.0.1:${peerPort}`;
      return { name, client: endpoint, peer, advertised: peer };
    },
    async boot(peerUrls) {
      for (const [name, url] of Object.entries(peerUrls)) nodes[name].member.peerUrl = url;
      await bootUnderLoad(cluster, Object.values(nodes));
    },
    async status(name) {
      const { header, leader, raftTerm } = await cluster.waitFor(`the status of ${name}`, () => nodes[name].status());
      return { id: `${header.memberId}`, leader: `${leader}`, raftTerm: `${raftTerm}` };
    },
    leader: async () => (await cluster.leader()).name,
    moveLeader: (name) => cluster.moveLeader(nodes[name]),
    kill: (name) => cluster.stop(nodes[name], 'SIGKILL'),
    restart: (name) => cluster.restart(nodes[name]),
    needSnapshot: (victim, sender) =>
      needSnapshot(cluster, { victim: nodes[victim], sender: nodes[sender], signal: 'SIGKILL' }),
    unsettle() {
      unsettled = cluster.timeline.open('handover');
    },
    settle: (spreadMs) => cluster.timeline.close(unsettled, spreadMs),
    verify: () => cluster.verify(),
  };
}

/** A command is a POST to its name, with its arguments as JSON. */
async function serve(t, commands) {
  const server = createServer(async (request, response) => {
    response.setHeader('connection', 'close');
    try {
      response.end(JSON.stringify(await commands[request.url.slice(1)](...(await json(request)))));
    } catch (error) {
      response.writeHead(500).end(error.stack);
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  defer(t, () => server.close());
  return `http://127.0.0.1:${server.address().port}`;
}
