// @ts-check
/** A cluster of real processes on loopback. Its members may be different programs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Maintenance } from '../../dist/gen/etcdserverpb/rpc_pb.js';
import { freePort, Member } from './member.js';
import { Links } from './network/links.js';
import { defer, tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { MemberOptions } from './member.js' */
/** @import { Scope } from './scope.js' */

/**
 * @typedef {object} ClusterOptions
 * @property {readonly string[]} [programs] One for each member. By default, three of `quorate`.
 * @property {boolean} [faultyLinks] Routes peer traffic through `cluster.links`, which can block, cut and delay it.
 */

/** A paused member must not hold up the search for the leader. */
const pollTimeoutMs = 2000;

/**
 * Starts the members and waits until all of them serve.
 *
 * @param {Scope} scope
 * @param {ClusterOptions & Pick<MemberOptions, 'dir' | 'flags' | 'env' | 'certificates'>} [options]
 * @returns {Promise<Cluster>}
 */
export async function startCluster(scope, options) {
  const cluster = await createCluster(scope, options);
  await cluster.boot();
  return cluster;
}

/**
 * Returns a cluster whose members can be changed before `boot` starts them.
 *
 * @type {typeof startCluster}
 */
export const createCluster = async (scope, options = {}) => {
  const { programs = ['quorate', 'quorate', 'quorate'], faultyLinks, dir = tempDir(scope), ...shared } = options;
  const members = [];
  const proxies = [];
  for (const [i, program] of programs.entries()) {
    const proxied = faultyLinks ? { advertisedPeerPort: await freePort() } : {};
    const member = await Member.create(scope, { ...shared, ...proxied, program, dir, name: `m${i + 1}` });
    members.push(member);
    proxies.push({ port: member.peerPort, proxyPort: proxied.advertisedPeerPort });
  }
  const links = faultyLinks ? await Links.start(proxies) : undefined;
  defer(scope, () => links?.close());
  return new Cluster(members, links);
};

export class Cluster {
  #links;

  /**
   * @param {Member[]} members
   * @param {Links} [links]
   */
  constructor(members, links) {
    this.members = members;
    this.#links = links;
  }

  get links() {
    if (this.#links === undefined) throw new Error('links can be disturbed only in a cluster with faultyLinks: true');
    return this.#links;
  }

  get urls() {
    return this.members.map(({ url }) => url);
  }

  /** Starts all members as a new cluster, and waits until they serve. */
  async boot() {
    for (const member of this.members) {
      member.initialCluster = this.#initialCluster();
      this.start(member);
    }
    await Promise.all(this.members.map((member) => member.ready()));
  }

  /**
   * Starts a member without data that has been added through the API, or that takes the place of one that was removed.
   *
   * @param {Member} member
   * @param {string} [initialCluster] By default, all members.
   */
  join(member, initialCluster) {
    if (!this.members.includes(member)) this.members.push(member);
    member.initialCluster = initialCluster ?? this.#initialCluster();
    member.flags = [...new Set([...member.flags, '--initial-cluster-state=existing'])];
    return this.start(member);
  }

  #initialCluster() {
    return this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  }

  /** @param {NodeJS.Signals} [signal] */
  stop(signal) {
    return Promise.all(this.members.map((member) => member.stop(signal)));
  }

  /**
   * Starts a member that is stopped. Use this rather than `member.start`, because the links recognize a member by its
   * process id.
   *
   * @param {Member} member
   */
  start(member) {
    member.start();
    this.#links?.pids(this.members.map(({ process }) => process?.pid));
    return member;
  }

  /**
   * Waits until exactly one of the members that answer says that it leads, and returns it.
   *
   * @returns {Promise<Member>}
   */
  leader() {
    return waitFor('a leader', async () => {
      if (!this.members.some(({ process }) => process?.isRunning)) throw new Error('no member is running');
      // A member that is repairing itself has only a few metrics.
      const leads = await Promise.all(this.members.map((each) => each.series('etcd_server_is_leader', pollTimeoutMs)));
      const leaders = this.members.filter((_, i) => leads[i]?.[0] === 1);
      return leaders.length === 1 && leaders[0];
    });
  }

  /**
   * Makes a member the leader, in a cluster without TLS.
   *
   * @param {Member} to
   * @param {string} [token] Of root, if the cluster has users.
   */
  async moveLeader(to, token) {
    const { header } = await to.call(Maintenance.method.status, {}, { token });
    await waitFor(`${to} to lead`, async () => {
      const from = await this.leader();
      if (from === to) return true;
      const request = { targetID: header?.memberId ?? 0n };
      await from.call(Maintenance.method.moveLeader, request, { token, timeoutMs: 20_000 }).catch(() => {});
      return false;
    });
  }
}

/**
 * For two election timeouts, a leader keeps all entries that an unreachable follower lacks. Call this before the writes
 * that should make the follower need a snapshot. It assumes the default election timeout.
 *
 * @param {{ put(key: string, value: string): Promise<unknown> }} etcd A client of the remaining members.
 */
export async function untilFollowerIsForgotten(etcd) {
  // The leader notices the absence when it fails to send an entry.
  await etcd.put('other', '');
  await sleep(3000);
}
