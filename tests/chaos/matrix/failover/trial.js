// @ts-check
/** One cluster with Patroni, load balancers and their clients. It records what each client sees, and does not judge. */
import { ok } from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster } from '../../../harness/cluster.js';
import { defer } from '../../../harness/scope.js';
import { SmallDisk } from '../../../harness/small-disk.js';
import { waitFor } from '../../../harness/wait.js';
import { startGateway, startHaproxy } from './balancers.js';
import { grpcClient, jsonClient } from './clients.js';
import { startPatroni } from './patroni.js';

/** @import { Member } from '../../../harness/member.js' */
/** @import { Scope } from '../../../harness/scope.js' */
/** @import { Backends } from './balancers.js' */
/** @import { Client } from './clients.js' */
/** @import { Cell, Victim } from './states.js' */
/** @import { Attempt } from './verdict.js' */

const pauseMs = 200;

/**
 * The victim is the member that Patroni has chosen. Every other client begins with it too.
 *
 * @param {Scope} scope
 * @param {Cell} cell
 * @param {{ program: string, logs: string }} setup
 */
export async function startTrial(scope, { state, victimLeads }, { program, logs }) {
  const isOurs = program === 'quorate';
  const { flags = [], faultyLinks = false } = isOurs || state.isShared ? state : {};
  const cluster = await createCluster(scope, { programs: Array(3).fill(program), dir: logs, flags, faultyLinks });
  const { members } = cluster;
  /** @type {Map<Member, SmallDisk>} */
  const disks = new Map();
  for (const member of members) {
    const disk = await SmallDisk.mount(scope, { megabytes: 400 });
    disks.set(member, disk);
    member.dataDir = join(disk.path, 'data');
  }
  defer(scope, () => cluster.stop('SIGKILL'));
  await cluster.boot();
  const patroni = await startPatroni(scope, members, join(logs, 'patroni.log'));
  const member = patroni.member();
  const others = members.filter((each) => each !== member);
  const [other] = others;
  const disk = member && disks.get(member);
  ok(member && other && disk, "Patroni's log does not name its member");
  await makeLeader(victimLeads ? member : other, await cluster.leader());
  const clients = await startClients({ scope, program, members, logs }, member, others);
  clients.set('Patroni', patroni.checkPrimary);
  return {
    /** @type {Victim} */
    victim: { scope, cluster, member, other, disk },
    /** Lets the clients run. The returned function stops them, and gives their attempts. */
    record() {
      ok(patroni.member() === member, 'Patroni has moved before the fault');
      return record(scope, clients);
    },
  };
}

/**
 * @param {Member} member
 * @param {Member} leader
 */
async function makeLeader(member, leader) {
  if (member === leader) return;
  const { memberId } = await member.connect().maintenance.status();
  await leader.connect().maintenance.moveLeader(memberId);
}

/**
 * @param {Backends} backends
 * @param {Member} victim
 * @param {readonly Member[]} others
 */
async function startClients(backends, victim, others) {
  const { scope } = backends;
  const ports = [victim, ...others].map(({ port }) => port);
  const { memberId } = await victim.connect().maintenance.status();
  /** @type {Map<string, Client>} */
  const clients = new Map([
    ['JSON, one connection', jsonClient(scope, ports, { keepsConnection: true })],
    ['JSON, new connections', jsonClient(scope, ports, { keepsConnection: false })],
  ]);
  const balancers = {
    gateway: await startGateway(backends),
    HAProxy: await startHaproxy(backends, true),
    'HAProxy without /readyz': await startHaproxy(backends, false),
  };
  for (const [name, port] of Object.entries(balancers)) {
    clients.set(`${name}, JSON`, jsonClient(scope, [port], { keepsConnection: false }));
    clients.set(`${name}, gRPC`, await grpcClient(scope, port, memberId));
  }
  for (const [name, client] of clients)
    await waitFor(name, () =>
      client().then(
        () => true,
        () => false,
      ),
    );
  return clients;
}

/**
 * @param {Scope} scope
 * @param {ReadonlyMap<string, Client>} clients
 */
function record(scope, clients) {
  let isOver = false;
  defer(scope, () => (isOver = true));
  const running = [...clients].map(async ([name, client]) => {
    /** @type {Attempt[]} */
    const attempts = [];
    for (; !isOver; await sleep(pauseMs)) {
      const beganMs = Date.now();
      const error = await client().then(
        () => undefined,
        ({ message }) => String(message),
      );
      attempts.push({ beganMs, endedMs: Date.now(), error });
    }
    return /** @type {const} */ ([name, attempts]);
  });
  return async () => {
    isOver = true;
    return Object.fromEntries(await Promise.all(running));
  };
}
