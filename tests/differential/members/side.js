/** One of the two clusters. Ids and ports differ between them, so everything that is compared refers to members by name. */
import { Cluster, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { CallError } from '../../harness/client.js';
import { Member } from '../../harness/member.js';
import { responseTo } from '../../harness/page.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** Members must have been connected for so long before they accept changes that depend on each other. */
export const trustedAfterMs = 5000;
/** Those with `w` start with wrong flags. */
const names = ['m', 'w'].flatMap((letter) => [1, 2, 3, 4, 5, 6, 7].map((number) => `${letter}${number}`));

/** Resolves to the result, or to the code and the text of a failed call. */
export function outcomeOf(promise) {
  return promise.catch((error) => {
    if (error instanceof CallError) return `${error.code} ${error.message}`;
    throw error;
  });
}

export async function fetched(url, method = 'GET') {
  const response = await responseTo(url, { method });
  if (response === undefined) return 'no response';
  const { status, headers, text } = response;
  return `${status} ${headers['content-type']} cluster id ${'x-etcd-cluster-id' in headers} allow ${headers.allow}: ${text}`;
}

export class Side {
  members = {};
  /** By name, also of members that never start. */
  ids = new Map();

  static async create(scope, program) {
    const side = Object.assign(new Side(), { program });
    const dir = tempDir(scope);
    for (const name of names) side.members[name] = await Member.create(scope, { program, name, dir });
    return side;
  }

  // Processes

  list(...listed) {
    return listed.map((name) => `${name}=${this.members[name].peerUrl}`).join();
  }

  start(name, initialCluster, state, ...flags) {
    const member = this.members[name];
    // Requests in flight are lost if the leader changes. A long election timeout prevents that on a busy machine.
    const calm = '--election-timeout=5000';
    member.flags = [calm, `--initial-cluster=${initialCluster}`, `--initial-cluster-state=${state}`, ...flags];
    return member.start();
  }

  isRunning(name) {
    return this.members[name]?.process?.isRunning ?? false;
  }

  get running() {
    return [...this.ids.keys()].filter((name) => this.isRunning(name)).sort();
  }

  get anyone() {
    return ['m1', 'm2', 'm6'].find((name) => this.isRunning(name)) ?? 'm1';
  }

  /** The given fields of the lines with one of these messages, from the member's latest process. */
  logged(name, messages, ...fields) {
    const lines = this.members[name].process.logLines().filter(({ msg }) => messages.includes(msg));
    return this.plain(lines.map((line) => [line.msg, ...fields.map((field) => line[field])].join(' ')).join('; '));
  }

  // Names

  id(name) {
    return this.ids.get(name) ?? 0xdeadn;
  }

  nameOf(id) {
    return [...this.ids].find(([, known]) => known === id)?.[0] ?? 'unknown';
  }

  plain(text) {
    let result = text;
    for (const { name, port, peerPort } of Object.values(this.members))
      result = result
        .replaceAll(`127.0.0.1:${peerPort}`, `${name}.peer`)
        .replaceAll(`127.0.0.1:${port}`, `${name}.client`);
    for (const [name, id] of this.ids)
      result = result.replaceAll(id.toString(16), `id-of-${name}`).replaceAll(`${id}`, `id-of-${name}`);
    return result;
  }

  /** Learns the ids when `count` members have published their names. */
  meet(count) {
    return waitFor(`${count} started members of ${this.program}`, async () => {
      const started = (await this.membersAt(this.anyone, 2000)).filter(({ name }) => name !== '');
      for (const { name, ID } of started) this.ids.set(name, ID);
      return started.length === count;
    });
  }

  #describe(at, { header, member, members }) {
    const line = ({ ID, name, peerURLs, clientURLs, isLearner }) =>
      this.plain(`${this.nameOf(ID)} name=${name} peers=${peerURLs} clients=${clientURLs} learner=${isLearner}`);
    return {
      header: header && [`${header.revision}`, this.nameOf(header.memberId) === at, header.raftTerm > 1n],
      member: member && line(member),
      members: members?.map(line).sort(),
      isSortedById: members?.every(({ ID }, i) => i === 0 || members[i - 1].ID < ID),
    };
  }

  // Requests

  call(at, method, request = {}) {
    return this.members[at].call(method, request);
  }

  async membersAt(at, timeoutMs) {
    const listing = this.members[at].call(Cluster.method.memberList, { linearizable: true }, { timeoutMs });
    return (await listing.catch(() => undefined))?.members ?? [];
  }

  #ask(at, method, request) {
    return outcomeOf(this.call(at, method, request).then((response) => this.#describe(at, response)));
  }

  /** A member that is behind may reject what others accept, so all first apply what was answered before. */
  async #catchUp() {
    for (const name of this.running) await this.membersAt(name);
  }

  async add(at, name, { peerURLs = [this.members[name].peerUrl], isLearner = false } = {}) {
    await this.#catchUp();
    const adding = this.call(at, Cluster.method.memberAdd, { peerURLs, isLearner }).then((response) => {
      this.ids.set(name, response.member.ID);
      return this.#describe(at, response);
    });
    return outcomeOf(adding);
  }

  async remove(at, ID) {
    await this.#catchUp();
    return this.#ask(at, Cluster.method.memberRemove, { ID });
  }

  async update(at, ID, ...peerURLs) {
    await this.#catchUp();
    return this.#ask(at, Cluster.method.memberUpdate, { ID, peerURLs });
  }

  async promote(at, ID) {
    await this.#catchUp();
    return this.#ask(at, Cluster.method.memberPromote, { ID });
  }

  /** Promotes a member as soon as the leader knows that it has caught up. */
  promoteWhenReady(at, ID) {
    return waitFor('a member that has caught up', async () => {
      const result = await this.promote(at, ID);
      return !`${result}`.includes('in sync with leader') && result;
    });
  }

  listing(at, linearizable = true) {
    return this.#ask(at, Cluster.method.memberList, { linearizable });
  }

  move(at, targetID) {
    return this.#ask(at, Maintenance.method.moveLeader, { targetID });
  }

  downgrade(action, version) {
    const at = this.anyone;
    const describe = ({ version, header }) => [version, header.revision > 0n, this.nameOf(header.memberId) === at];
    return outcomeOf(this.call(at, Maintenance.method.downgrade, { action, version }).then(describe));
  }

  /** Has no fields if the member does not respond. */
  status(at) {
    return this.call(at, Maintenance.method.status).catch(() => ({}));
  }

  /** The part of the status that is equal on both sides. */
  async summary(at) {
    const status = await this.call(at, Maintenance.method.status);
    const { version, storageVersion, leader, isLearner, downgradeInfo, errors, dbSizeQuota } = status;
    return {
      version,
      storageVersion,
      hasLeader: leader !== 0n,
      isLearner,
      downgradeInfo,
      errors,
      quota: `${dbSizeQuota}`,
    };
  }

  // Waits

  untilLed(at) {
    return waitFor(`${this.members[at]} to know a leader`, async () => (await this.status(at)).leader > 0n);
  }

  /** Waits until the cluster has a version, and the given members store it. */
  untilVersion(version, ...stored) {
    return waitFor(`version ${version} on ${this.program}`, async () => {
      const page = await fetched(`${this.members[stored[0]].peerUrl}/version`);
      const statuses = await Promise.all(stored.map((name) => this.status(name)));
      return page.includes(`"etcdcluster":"${version}"`) && statuses.every((each) => each.storageVersion === version);
    });
  }

  /** Waits until all members agree on a leader other than `old`, and returns its name. */
  leader(old) {
    return waitFor(`a leader of ${this.program}`, async () => {
      const leaders = new Set();
      for (const at of this.running) leaders.add(this.nameOf((await this.status(at)).leader));
      const [leader] = leaders;
      return leaders.size === 1 && leader !== 'unknown' && leader !== old && leader;
    });
  }

  async follower() {
    const leader = await this.leader();
    return ['m1', 'm2', 'm3', 'm6'].find((name) => name !== leader && this.isRunning(name));
  }

  /** What a member's metrics say about its connections with the others. */
  async #connectionsOf(at) {
    const page = await fetched(`${this.members[at].url}/metrics`);
    return (page.match(/^etcd_network_(active_peers|disconnected_peers_total)\{.*/gm) ?? []).sort();
  }

  #activeLine(at, to) {
    return `etcd_network_active_peers{Local="${this.id(at).toString(16)}",Remote="${this.id(to).toString(16)}"} 1`;
  }

  /** Waits until all members have been connected for so long that they trust each other. */
  untilTrusted() {
    let [before, sinceMs] = ['', 0];
    return waitFor('connections that last', async () => {
      const { running } = this;
      const lines = (await Promise.all(running.map((at) => this.#connectionsOf(at)))).flat();
      const areConnected = running.every((at) =>
        running.every((to) => at === to || lines.includes(this.#activeLine(at, to))),
      );
      if (!areConnected || lines.join() !== before) [before, sinceMs] = [lines.join(), performance.now()];
      return performance.now() - sinceMs > trustedAfterMs;
    });
  }

  /** Kills a member, and waits until all others have noticed. */
  async kill(name) {
    await this.members[name].stop('SIGKILL');
    for (const at of this.running) {
      const hasNoticed = async () => !(await this.#connectionsOf(at)).includes(this.#activeLine(at, name));
      await waitFor(`${at} to miss ${name}`, hasNoticed);
    }
  }
}
