// @ts-check
/** The states in which a member exists but cannot serve, and what is done to an etcd for comparison. */
import { ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { renameSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { pageOf } from '../../../harness/page.js';
import { defer } from '../../../harness/scope.js';
import { waitFor } from '../../../harness/wait.js';

/** @import { Cluster } from '../../../harness/cluster.js' */
/** @import { Member } from '../../../harness/member.js' */
/** @import { Scope } from '../../../harness/scope.js' */
/** @import { SmallDisk } from '../../../harness/small-disk.js' */

/**
 * @typedef {{ scope: Scope, cluster: Cluster, member: Member, other: Member, disk: SmallDisk }} Victim
 *
 * @typedef {object} State
 * @property {(victim: Victim) => Promise<() => Promise<void>>} enter Resolves once the member is in the state. The
 *   result checks at the end that the state has lasted.
 * @property {(victim: Victim) => Promise<unknown>} stopEtcd
 * @property {readonly string[]} [flags] For Quorate's members.
 * @property {boolean} [faultyLinks]
 * @property {boolean} [isShared] etcd's member is put into the same state, and not stopped.
 *
 * @typedef {{ name: string, state: State, victimLeads: boolean }} Cell
 */

/** @type {(victim: Victim) => Promise<unknown>} */
const kill = ({ member }) => member.stop('SIGKILL');

/** @type {State} A supervisor restarts the member whenever it exits, and the disk stays full. */
const full = {
  stopEtcd: kill,
  async enter({ scope, cluster, member, other, disk }) {
    const writer = other.connect({ requestTimeoutMs: 2000 });
    const first = member.process;
    disk.fill();
    const filling = setInterval(() => disk.fill(), 100);
    defer(scope, () => clearInterval(filling));
    await waitFor('the exit of the member', async () => {
      await writer.put('ballast', randomBytes(500_000)).catch(() => {});
      return !first?.isRunning;
    });
    ok((await first?.exited) === 74, first?.tail);
    const supervisor = setInterval(() => member.process?.isRunning || cluster.start(member), 1000);
    defer(scope, () => clearInterval(supervisor));
    return async () => {
      clearInterval(supervisor);
      ok(member.process !== first, 'the member was not restarted');
    };
  },
};

/** @type {State} The member has lost its log, and cannot reach its peers to catch up. */
const repair = {
  flags: ['--scrub-interval=1s'],
  faultyLinks: true,
  stopEtcd: kill,
  async enter(victim) {
    const { member } = victim;
    renameSync(join(member.dataDir, 'member', 'wal'), join(member.dataDir, 'lost-wal'));
    await member.process?.logged('repairing this member');
    isolate(victim);
    return async () => ok(await pageOf(member.metricsPort, '/quorate/repair', 10_000), 'the repair has not lasted');
  },
};

/**
 * The member has bound its ports, and cannot reach its peers to publish its URLs. It cannot know that they serve, so it
 * holds its clients, as a starting etcd does.
 *
 * @type {State}
 */
const starting = {
  faultyLinks: true,
  isShared: true,
  stopEtcd: (victim) => starting.enter(victim),
  async enter(victim) {
    const { cluster, member } = victim;
    await kill(victim);
    isolate(victim);
    const { process } = cluster.start(member);
    await process?.logged('restarting local member');
    return async () => ok(process?.isRunning && !process.stderr.includes('ready to serve'), 'the start has not lasted');
  },
};

/** @type {State} */
const stopping = {
  stopEtcd: stopSlowly,
  async enter(victim) {
    await stopSlowly(victim);
    return async () => ok((await victim.member.process?.ended()) !== 'SIGKILL', 'the member did not stop cleanly');
  },
};

/** @type {readonly Cell[]} */
export const cells = [
  { name: 'full.follower', state: full, victimLeads: false },
  { name: 'full.leader', state: full, victimLeads: true },
  { name: 'repair.follower', state: repair, victimLeads: false },
  { name: 'starting.follower', state: starting, victimLeads: false },
  { name: 'stopping.leader', state: stopping, victimLeads: true },
];

/**
 * Begins a stop that takes seconds, because a request is incomplete.
 *
 * @param {Victim} victim
 */
async function stopSlowly({ scope, member }) {
  const socket = createConnection(member.port, '127.0.0.1').on('error', () => {});
  defer(scope, () => socket.destroy());
  socket.write('POST /v3/kv/put HTTP/1.1\r\nHost: member\r\nExpect: 100-continue\r\nContent-Length: 99\r\n\r\n');
  await once(socket, 'data');
  void member.stop('SIGTERM');
}

/** @param {Victim} victim */
function isolate({ cluster: { members, links }, member }) {
  const own = members.indexOf(member);
  for (const other of members.keys()) {
    if (other === own) continue;
    links.blackhole(own, other);
    links.blackhole(other, own);
  }
}
