// @ts-check
/** A cluster of real processes on loopback. Its members may be different programs. */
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
 * @param {ClusterOptions & Pick<MemberOptions, 'dir' | 'flags' | 'certificates'>} [options]
 * @returns {Promise<Cluster>}
 */
export async function startCluster(scope, options = {}) {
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
  const cluster = new Cluster(members, links);
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const member of members) {
    member.initialCluster = initialCluster;
    cluster.start(member);
  }
  await Promise.all(members.map((member) => member.ready()));
  return cluster;
}

export class Cluster {
  #links;

  /**
   * @param {readonly Member[]} members
   * @param {Links | undefined} links
   */
  constructor(members, links) {
    this.members = members;
    this.#links = links;
  }

  get links() {
    if (this.#links === undefined) throw new Error('links can be disturbed only in a cluster with faultyLinks: true');
    return this.#links;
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
      const leads = await Promise.all(this.members.map((each) => each.metric('etcd_server_is_leader', pollTimeoutMs)));
      const leaders = this.members.filter((_, i) => leads[i] === 1);
      return leaders.length === 1 && leaders[0];
    });
  }
}
