// @ts-check
/**
 * A cluster of Go and Quorate members under a load from Go's own client, which uses all of the KV, watch and lease APIs.
 *
 * Every step of a test is noted in a timeline. `verify` then checks the history, that the timeline explains each error
 * and nearly each election, and that all members agree. `membership.js` and `snapshots.js` have further steps.
 */
import { Random } from '../../../dist/base/random.js';
import { Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Cluster } from '../cluster.js';
import { GoLoad } from '../history/go-load.js';
import { Member } from '../member.js';
import { defer, tempDir } from '../scope.js';
import { waitFor } from '../wait.js';
import { awaitLeaseEnds, compareMembers } from './agreement.js';
import { monitorLeaders } from './leader-monitor.js';
import { Node } from './node.js';
import { snapshotFlags } from './snapshots.js';
import { Timeline } from './timeline.js';

/** @import { Scope } from '../scope.js' */
/** @typedef {{ seed?: number, flags?: string[], verbose?: boolean }} Options */

/** The same as in `tests/go/history`. With the usual one, leaders on a busy machine often lose their followers. */
const electionTimeoutMs = 3000;
/** A step usually takes a second or two, but the machine may be busy, and the load goes on. */
const stepTimeoutMs = 600_000;
/** After this time, all members have noticed that one is back. */
const returnSpreadMs = 2000;

export class LoadedCluster {
  /** @type {Node[]} In the order in which they joined. */
  nodes = [];
  /** @type {string[]} */
  problems = [];
  /** @type {Record<string, number>} */
  counts = {};
  timeline = new Timeline();
  /** A new leader adds an election timeout to each lease. */
  leaseGraceSeconds = electionTimeoutMs / 1000;
  #cluster = new Cluster([]);
  #created = 0;
  #isClosed = false;
  #monitoring = new AbortController();
  /** @type {Promise<void> | undefined} */
  #monitor;
  /** @type {Promise<unknown>} */
  #lastExclusive = Promise.resolve();
  #scope;
  #dir;
  #options;

  /**
   * Returns a cluster without members.
   *
   * @param {Scope} scope
   * @param {Options} [options]
   */
  static async open(scope, options = {}) {
    return new LoadedCluster(scope, await GoLoad.open(scope, options.seed ?? 1), options);
  }

  /**
   * @param {Scope} scope
   * @param {GoLoad} load
   * @param {Options} options
   */
  constructor(scope, load, options) {
    this.#scope = scope;
    this.#dir = tempDir(scope);
    this.#options = options;
    this.load = load;
    this.random = new Random(options.seed ?? 1);
    defer(scope, () => {
      this.#isClosed = true;
      this.#monitoring.abort();
    });
  }

  /**
   * Returns a member for `boot` or `addMember`. The load has a target of the same name.
   *
   * @param {string} program
   */
  async create(program) {
    const flags = [`--election-timeout=${electionTimeoutMs}`, ...snapshotFlags, ...(this.#options.flags ?? [])];
    const member = await Member.create(this.#scope, { program, name: `m${++this.#created}`, dir: this.#dir, flags });
    const node = new Node(member);
    await this.load.command('connect', { target: node.name, endpoints: [member.endpoint] });
    return node;
  }

  /** @param {readonly (Node | string)[]} members Or their programs. */
  async boot(members) {
    for (const each of members) this.nodes.push(typeof each === 'string' ? await this.create(each) : each);
    this.#cluster.members = this.nodes.map(({ member }) => member);
    await this.#cluster.boot();
    for (const node of this.nodes) await this.#serving(node);
    this.#monitor = monitorLeaders(this, this.#monitoring.signal);
  }

  /**
   * Lets the load send requests to a target, and watch all keys through it.
   *
   * @param {string} target
   */
  async use(target) {
    for (const name of /** @type {const} */ (['use', 'watch'])) await this.load.command(name, { target });
  }

  /** @param {Node} [except] */
  present(except) {
    return this.nodes.filter((node) => node.absence === undefined && node !== except);
  }

  /**
   * Like `waitFor`, but throws at once if a member has ended by itself.
   *
   * @template T
   * @param {Parameters<typeof waitFor<T>>[0]} what
   * @param {Parameters<typeof waitFor<T>>[1]} ask
   */
  waitFor(what, ask) {
    const askIfAlive = async () => {
      if (this.#isClosed) throw new Error('the test is over');
      for (const { name, program, shouldRun, process } of this.#cluster.members) {
        if (!shouldRun || process?.isRunning) continue;
        throw new Error(`${name} (${program}) ended by itself with ${await process?.exited}:\n${process?.tail}`);
      }
      return ask();
    };
    return waitFor(what, askIfAlive, stepTimeoutMs);
  }

  /**
   * Runs steps that must not overlap, because they move the leader or need it to stay.
   *
   * @template T
   * @param {() => Promise<T>} step
   */
  exclusively(step) {
    const result = this.#lastExclusive.then(step);
    this.#lastExclusive = result.catch(() => {});
    return result;
  }

  /** Waits until all members that are present agree on a leader among them. */
  leader() {
    return this.waitFor('a common leader', async () => {
      const nodes = this.present();
      const leaders = new Set(await Promise.all(nodes.map(async (node) => (await node.status())?.leader)));
      return leaders.size === 1 && nodes.find(({ id }) => leaders.has(id));
    });
  }

  /** @param {Node} to */
  async moveLeader(to) {
    await this.waitFor(`${to} to lead`, async () => {
      const from = await this.leader();
      if (from === to) return true;
      const window = this.timeline.open('handover');
      const error = await from.call(Maintenance.method.moveLeader, { targetID: to.id }, 5000).then(() => '', String);
      if (error === '') await this.leader();
      this.timeline.close(window, 500);
      this.count(error === '' ? `leader moves from ${from.program} to ${to.program}` : 'leader moves refused');
      this.say(`leader moves from ${from} to ${to} ${error}`);
      return error === '';
    });
  }

  /**
   * From now on the member gets no requests, and may fail those that it has.
   *
   * @param {Node} node
   */
  async markAbsent(node) {
    node.absence ??= this.timeline.open('absence', node.name);
    await this.load.command('away', { target: node.name, away: true });
  }

  /** @param {Node} node */
  async markPresent(node) {
    await this.load.command('away', { target: node.name, away: false });
    this.timeline.close(node.absence, returnSpreadMs);
    node.absence = undefined;
  }

  /**
   * @param {Node} node
   * @param {NodeJS.Signals} signal
   */
  async stop(node, signal) {
    await this.markAbsent(node);
    await this.#stopProcess(node, signal);
  }

  /**
   * Starts a member that was stopped or added, and waits until it has caught up. It stays absent.
   *
   * @param {Node} node
   */
  async start(node) {
    if (!this.nodes.includes(node)) this.nodes.push(node);
    this.#cluster.join(node.member);
    await this.#serving(node);
    await this.#caughtUp(node);
  }

  /** @param {Node} node */
  async restart(node) {
    await this.start(node);
    await this.markPresent(node);
  }

  /**
   * Drops a member that has been removed and has ended.
   *
   * @param {Node} node
   */
  async forget(node) {
    this.nodes = this.nodes.filter((other) => other !== node);
    this.#cluster.members = this.nodes.map(({ member }) => member);
    await this.load.command('close', { target: node.name });
    await this.leader();
    this.timeline.close(node.absence, returnSpreadMs);
  }

  /** Stops the load, checks everything, and stops the members. The result is in `problems`. */
  async verify() {
    await awaitLeaseEnds(this, await this.load.command('stop'));
    await this.load.finish(this.random.pick(this.nodes).name);
    for (const node of this.nodes) await this.#caughtUp(node);
    await compareMembers(this);
    this.#monitoring.abort();
    await this.#monitor;
    await this.#stopAll();
    const { problems, failures, counts } = await this.load.check();
    const { timeline } = this;
    timeline.failures = timeline.failures.concat(failures);
    for (const failure of timeline.failures) this.count(`errors: ${timeline.explain(failure) ?? 'unexplained'}`);
    for (const [name, by] of Object.entries(counts)) this.count(name, by);
    this.count('spontaneous elections', timeline.spontaneousElections);
    this.problems = this.problems.concat(problems, timeline.problems);
  }

  /** After `verify`, checks that the members have stored what they had agreed on. */
  async verifyStored() {
    for (const { member } of this.nodes) this.#cluster.join(member);
    for (const node of this.nodes) await this.#serving(node);
    await compareMembers(this);
    await this.#stopAll();
  }

  /** @param {string} name */
  count(name, by = 1) {
    this.counts[name] = (this.counts[name] ?? 0) + by;
  }

  get summary() {
    const names = Object.keys(this.counts).sort();
    return names.map((name) => `${this.counts[name]} ${name}`).join(', ');
  }

  /** @param {string} step */
  say(step) {
    if (this.#options.verbose) console.log(`  ${new Date().toISOString()}  ${step}`);
  }

  /** @param {Node} node */
  async #serving(node) {
    node.id = await this.waitFor(`${node} to know a leader`, async () => {
      const status = await node.status();
      return status?.leader !== 0n && status?.header?.memberId;
    });
  }

  /** @param {Node} node */
  async #caughtUp(node) {
    const { known } = await this.load.progress();
    await this.waitFor(`${node} to reach revision ${known}`, async () => {
      return ((await node.status())?.header?.revision ?? -1) >= known;
    });
  }

  #stopAll() {
    return Promise.all(this.nodes.map((node) => this.#stopProcess(node, 'SIGTERM')));
  }

  /**
   * @param {Node} node
   * @param {NodeJS.Signals} signal
   */
  async #stopProcess(node, signal) {
    const end = await node.member.stop(signal);
    if (end !== signal)
      this.problems.push(`${node}, stopped with ${signal}, ended with ${end}:\n${node.member.process?.tail}`);
    this.say(`${node} stopped with ${signal}`);
  }
}
