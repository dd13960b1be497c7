// @ts-check
/**
 * Runs the load of `go-load.js` in rounds, through all members of any cluster, while a test disturbs it.
 *
 * A round starts the load, causes a fault, waits until all members have caught up, and stops the load. It then checks that
 * no acknowledged write is lost, that no linearizable read is stale, that each watcher has received every event once and
 * in order, and that all members are in the same state. The cluster must be empty at first, without TLS.
 */
import { utf8 } from '../../../dist/base/bytes.js';
import { Random } from '../../../dist/base/random.js';
import { KV, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { waitFor } from '../wait.js';
import { Checker, mergeEvents } from './checker.js';
import { GoLoad } from './go-load.js';
import { History } from './history.js';
import { Model } from './model.js';

/** @import { Cluster } from '../cluster.js' */
/** @import { Member } from '../member.js' */
/** @import { Scope } from '../scope.js' */

/** @typedef {{ acknowledged: number, refused: number, unknown: number, reads: number, longestGapMs: number }} Counts */

/**
 * @typedef {object} Options
 * @property {Random} [random]
 * @property {number} [rate] Calls per second. A little more than half of them make a revision.
 * @property {boolean} [compacts] By default, each round ends with a compaction.
 * @property {string} [token] A cluster with users needs a token of root that survives restarts.
 */

/** All keys of the load begin with this. */
export const prefix = 'p';

const workers = 300;
const pollTimeoutMs = 2000;
/** Before and after the fault, the load makes up to twice this many revisions. */
const calmWritesMin = 400;
/**
 * Codes that a cluster with failed members may return. Any other code is a problem in itself.
 *
 * @type {Set<number>}
 */
const expectedCodes = new Set([
  grpcCode.unavailable,
  grpcCode.deadlineExceeded,
  grpcCode.canceled,
  grpcCode.resourceExhausted,
]);
/** Its code is `unknown`, as in etcd. */
const tooManyRequests = 'etcdserver: too many requests';

export class Workload {
  history = new History();
  /** The state at the end of the previous round. */
  #model = new Model();
  /** @type {string[]} */
  #crashes = [];
  #cluster;
  #load;
  #options;

  /**
   * @param {Scope} scope
   * @param {Cluster} cluster
   * @param {Options} [options]
   */
  static async open(scope, cluster, { random = new Random(1), rate = 3000, compacts = true, token = '' } = {}) {
    const load = await GoLoad.open(scope, random.below(2 ** 30));
    for (const { name: target, endpoint } of cluster.members) {
      await load.command('connect', { target, endpoints: [endpoint], token });
      for (const name of /** @type {const} */ (['use', 'watch'])) await load.command(name, { target });
    }
    // This watcher moves to another member when its own fails.
    const endpoints = cluster.members.map(({ endpoint }) => endpoint);
    await load.command('connect', { target: 'any member', endpoints, token });
    await load.command('watch', { target: 'any member' });
    return new Workload(cluster, load, { random, rate, compacts, token });
  }

  /**
   * @param {Cluster} cluster
   * @param {GoLoad} load
   * @param {Required<Options>} options
   */
  constructor(cluster, load, options) {
    this.#cluster = cluster;
    this.#load = load;
    this.#options = options;
  }

  /** The last revision of the previous round. */
  get revision() {
    return this.#model.revision;
  }

  /**
   * Runs one round. When `fault` resolves, all members must be running and connected again.
   *
   * @param {() => Promise<unknown>} fault
   * @returns {Promise<{ problems: string[], counts: Counts }>}
   */
  async round(fault) {
    const { random, rate, compacts } = this.#options;
    await this.#load.command('start', { workers, rate, underFaults: true });
    try {
      await this.writes(calmWritesMin + random.below(calmWritesMin));
      await fault();
      await this.#caughtUp((await this.#load.progress()).known);
      await this.writes(calmWritesMin + random.below(calmWritesMin));
    } finally {
      await this.#load.command('stop');
    }
    const final = await this.#waitFor('a linearizable read', () => this.#readAll(this.#anyMember()));
    await this.#caughtUp(final);
    for (const member of this.#cluster.members)
      await this.#waitFor(`the keys of ${member}`, () => this.#readAll(member, final));
    // The checker blocks this process for so long that a call which follows it could time out at once.
    const hashProblems = await this.#hashProblems(final);
    const { problems, counts } = await this.#checkHistory(final);
    problems.push(...hashProblems, ...this.#crashes.splice(0));
    if (compacts) await this.#compact(final);
    return { problems, counts };
  }

  /**
   * Waits until the acknowledged revision has grown by `count`.
   *
   * @param {number} count
   */
  async writes(count) {
    const acknowledged = async () => (await this.#load.progress()).acknowledged;
    const revision = (await acknowledged()) + count;
    await this.#waitFor(`${count} more writes`, async () => (await acknowledged()) >= revision);
  }

  /** @param {number} revision */
  async #caughtUp(revision) {
    const options = { timeoutMs: pollTimeoutMs, token: this.#options.token };
    for (const member of this.#cluster.members) {
      await this.#waitFor(`${member} to reach revision ${revision}`, async () => {
        const reading = member.call(KV.method.range, { key: utf8(prefix), serializable: true }, options);
        return ((await reading.catch(() => undefined))?.header?.revision ?? 0) >= revision;
      });
    }
  }

  #anyMember() {
    return this.#options.random.pick(this.#cluster.members);
  }

  /**
   * Adds a read of all keys to the history: a linearizable one, or one of the member's own state at `revision`.
   *
   * @param {Member} member
   * @returns {Promise<number | false>} The revision in the response, if there is one.
   */
  async #readAll({ name }, revision = 0) {
    return (await this.#load.command('read', { target: name, revision })) || false;
  }

  /**
   * Like `waitFor`, but a member that crashes meanwhile is a finding, not a reason to hang.
   *
   * @template T
   * @param {string} what
   * @param {() => T | undefined | false | Promise<T | undefined | false>} ask
   * @returns {Promise<T>}
   */
  #waitFor(what, ask) {
    return waitFor(what, async () => {
      await this.#restartCrashed();
      return ask();
    });
  }

  async #restartCrashed() {
    for (const member of this.#cluster.members) {
      const { process, shouldRun, name } = member;
      if (!shouldRun || process === undefined || process.isRunning) continue;
      const isRepeated = this.#crashes.some((crash) => crash.startsWith(`${name} `));
      if (!isRepeated) this.#cluster.start(member);
      this.#crashes.push(`${name} ended by itself with ${await process.exited}: ${process.tail}`);
      if (isRepeated) throw new Error(this.#crashes.join('\n'));
    }
  }

  /** @param {number} final */
  async #checkHistory(final) {
    const { history } = this;
    const { watches, failures } = await this.#load.endRound(this.#anyMember().name, final, history);
    // A member that has just restarted may serve a serializable read from a round that the model has left behind.
    history.reads = history.reads.filter(
      ({ request, response }) =>
        !request.requestRange?.serializable || (response?.header.revision ?? 0) >= this.#model.revision,
    );
    for (const { code, text, excuse } of failures) {
      const isExpected = Boolean(excuse) || expectedCodes.has(code) || text === tooManyRequests;
      if (!isExpected) history.problems.add(`refused with code ${code}: ${text}`);
    }
    const checker = new Checker(history, mergeEvents(watches), { model: this.#model, final });
    for (const watch of watches) checker.watch(watch);
    const counts = { ...history.counts(), longestGapMs: Math.round(history.longestGapMs) };
    history.nextRound(checker.applied);
    return { problems: checker.problems, counts };
  }

  /** @param {number} revision */
  async #hashProblems(revision) {
    const hashes = [];
    for (const member of this.#cluster.members) {
      const request = { revision: BigInt(revision) };
      const { hash, compactRevision } = await member.call(Maintenance.method.hashKV, request, this.#options);
      hashes.push(`${hash} (compacted at ${compactRevision})`);
    }
    return new Set(hashes).size > 1 ? [`at ${revision} the members' hashes are ${hashes.join(', ')}`] : [];
  }

  /** @param {number} revision */
  async #compact(revision) {
    await this.#waitFor('a compaction', () =>
      this.#anyMember()
        .call(KV.method.compact, { revision: BigInt(revision) }, this.#options)
        .catch((/** @type {Error} */ { message }) => message.includes('compacted')),
    );
  }
}
