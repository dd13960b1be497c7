/** Starts and stops several members of one kind as a cluster on loopback. */
import { join } from 'node:path';
import { pageOf } from '../tests/harness/page.js';
import { freePort, startServer } from './servers.js';

const pollMs = 20;
const leaderPatienceMs = 120_000;

/**
 * `dir` holds a data directory for each member. `memberOptions(i, { port, peerPort })` returns additional `startServer`
 * options for member i, such as other ports.
 */
export async function startCluster(kind, { dir, count = 3, memberOptions = () => ({}), ...options }) {
  const places = [];
  for (let i = 0; i < count; i++) {
    const ports = { port: await freePort(), peerPort: await freePort() };
    places.push({ name: `m${i + 1}`, dir: join(dir, `m${i + 1}`), ...ports, ...memberOptions(i, ports) });
  }
  const advertised = ({ peerPort, advertisedPeer }) => advertisedPeer ?? `http://127.0.0.1:${peerPort}`;
  const initialCluster = places.map((place) => `${place.name}=${advertised(place)}`).join();
  const starts = places.map((place) => startServer(kind, { ...options, ...place, initialCluster }));
  const ends = await Promise.allSettled(starts);
  const cluster = new Cluster(
    kind,
    ends.flatMap(({ value = [] }) => value),
  );
  const failed = ends.find(({ status }) => status === 'rejected');
  if (failed === undefined) return cluster;
  await cluster.stop('SIGKILL');
  throw failed.reason;
}

export class Cluster {
  constructor(kind, members) {
    this.kind = kind;
    this.members = members;
  }

  /** The endpoints in the form that the load generators expect. They spread their connections over all members. */
  get endpoint() {
    return this.members.map(({ port }) => `127.0.0.1:${port}`).join();
  }

  get pid() {
    return this.members.map(({ pid }) => pid).join();
  }

  /** Waits until a member reports itself as the leader, and returns it. */
  async leader() {
    for (const deadline = Date.now() + leaderPatienceMs; Date.now() < deadline; await sleep(pollMs)) {
      for (const member of this.members) if (await leads(member)) return member;
    }
    throw new Error(`no member of the ${this.kind} cluster leads`);
  }

  async stop(signal) {
    await Promise.all(this.members.map((member) => member.stop(signal)));
  }
}

async function leads({ port }) {
  return /^etcd_server_is_leader 1$/m.test((await pageOf(port, '/metrics', 1000)) ?? '');
}

function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
