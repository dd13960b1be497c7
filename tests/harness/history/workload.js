// @ts-check
/**
 * Clients that put, get and watch through all members of a cluster while a test disturbs it.
 *
 * A round starts the clients, causes a fault, waits until all members have caught up, and stops the clients. It then
 * checks that no acknowledged write is lost, that no linearizable read is stale, that each watcher has received every
 * event once and in order, and that all members are in the same state. The cluster must be empty at first, without TLS.
 */
import { utf8 } from '../../../dist/base/bytes.js';
import { Random } from '../../../dist/base/random.js';
import { Dialer } from '../../../dist/client/connection.js';
import { KV, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { defer } from '../scope.js';
import { waitFor } from '../wait.js';
import { Checker } from './checker.js';
import { Endpoint } from './endpoint.js';
import { History } from './history.js';
import { Load, prefix } from './load.js';
import { plain } from './messages.js';
import { Model } from './model.js';
import { Watcher } from './watcher.js';

/** @import { RangeResponse } from '../../../dist/gen/etcdserverpb/rpc_pb.js' */
/** @import { Cluster } from '../cluster.js' */
/** @import { Scope } from '../scope.js' */

/** @typedef {{ acknowledged: number, refused: number, unknown: number, reads: number }} Counts */

const connectionsEach = 4;
const callTimeoutMs = 60_000;
const pollTimeoutMs = 2000;
/** Before and after the fault, the clients make up to twice this many writes. */
const calmWritesMin = 400;

export class Workload {
  history = new History();
  /** The state at the end of the previous round. */
  #model = new Model();
  /** @type {string[]} */
  #crashes = [];
  #cluster;
  #random;
  #endpoints;
  #load;
  #watchers;
  #compacts;

  /**
   * @param {Scope} scope
   * @param {Cluster} cluster
   * @param {{ random?: Random, rates?: { puts: number, gets: number }, compacts?: boolean, token?: string }} [options]
   *   Rates are per second. Each round ends with a compaction, unless `compacts` is false. A cluster with users needs a
   *   `token` of root that survives restarts.
   */
  constructor(scope, cluster, options = {}) {
    const { random = new Random(1), rates = { puts: 2000, gets: 500 }, compacts = true, token } = options;
    const dialer = new Dialer();
    const endpoints = cluster.members.map(({ port }, i) => new Endpoint(dialer, i, port, connectionsEach, token));
    const { revision } = this.#model;
    this.#cluster = cluster;
    this.#compacts = compacts;
    this.#random = random;
    this.#endpoints = endpoints;
    this.#load = new Load({ endpoints, history: this.history, random, rates });
    this.#watchers = [
      ...endpoints.map((endpoint) => new Watcher(`the watcher of member ${endpoint.index}`, () => endpoint, revision)),
      new Watcher('the roaming watcher', () => random.pick(endpoints), revision),
    ];
    defer(scope, () => {
      for (const client of [...this.#watchers, ...endpoints, dialer]) client.close();
    });
  }

  /**
   * Runs one round. When `fault` resolves, all members must be running and connected again.
   *
   * @param {() => Promise<unknown>} fault
   * @returns {Promise<{ problems: string[], counts: Counts }>}
   */
  async round(fault) {
    this.#load.start();
    try {
      await this.writes(calmWritesMin + this.#random.below(calmWritesMin));
      await fault();
      await this.caughtUp();
      await this.writes(calmWritesMin + this.#random.below(calmWritesMin));
    } finally {
      await this.#load.stop();
    }
    await this.#restartCrashed();
    const checker = await this.#check();
    const result = { problems: [...checker.problems, ...this.#crashes.splice(0)], counts: this.history.counts() };
    this.history.nextRound(checker.applied);
    for (const watcher of this.#watchers) watcher.nextRound(checker.final);
    if (this.#compacts) await this.#compact(checker.final);
    return result;
  }

  /**
   * Waits until the acknowledged revision has grown by `count`.
   *
   * @param {number} count
   */
  async writes(count) {
    const revision = this.history.acknowledgedRevision + count;
    await this.#waitFor(`${count} more writes`, () => this.history.acknowledgedRevision >= revision);
  }

  /**
   * Waits for the acknowledgement of a write that started after `sinceMs`, and returns how long after that it came.
   *
   * @param {number} sinceMs A value of `performance.now()`.
   * @returns {Promise<number>}
   */
  async writeGap(sinceMs) {
    const write = await this.#waitFor('a write', () => this.history.firstAcknowledged(sinceMs));
    return write.endedMs - sinceMs;
  }

  /** Waits until every member has applied `revision`, by default all writes acknowledged so far. */
  async caughtUp(revision = this.history.acknowledgedRevision) {
    for (const endpoint of this.#endpoints) {
      await this.#waitFor(`member ${endpoint.index} to reach revision ${revision}`, async () => {
        return ((await revisionOf(endpoint, { serializable: true })) ?? 0) >= revision;
      });
    }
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

  /** Takes a new watch of the whole round as the truth, and compares everything else with it. */
  async #check() {
    const final = await this.#finalRevision();
    const witness = new Watcher('the witness', () => this.#random.pick(this.#endpoints), this.#model.revision);
    await Promise.all([witness, ...this.#watchers].map((watcher) => reach(watcher, final)));
    witness.close();
    const events = witness.events.filter(({ kv }) => kv.modRevision <= final);
    const checker = new Checker(this.history, events, { model: this.#model });
    checker.problems.push(...witness.problems);
    for (const watcher of this.#watchers) {
      checker.watch(watcher);
      checker.problems.push(...watcher.problems);
    }
    await this.caughtUp(final);
    const hashes = [];
    for (const endpoint of this.#endpoints) {
      checker.state(`member ${endpoint.index}`, await stateOf(endpoint, final));
      const { hash, compactRevision } = await endpoint.call(
        Maintenance.method.hashKV,
        { revision: BigInt(final) },
        callTimeoutMs,
      );
      hashes.push(`${hash} (compacted at ${compactRevision})`);
    }
    if (new Set(hashes).size > 1) checker.problems.push(`at ${final} the members' hashes are ${hashes.join(', ')}`);
    return checker;
  }

  /** Determined by a linearizable read, so no acknowledged write has a higher revision. */
  async #finalRevision() {
    const read = this.history.begin({ requestRange: { key: 'final' } }, 'any member');
    const revision = await this.#waitFor('a linearizable read', () =>
      revisionOf(this.#random.pick(this.#endpoints), { serializable: false }),
    );
    this.history.answered(read, { header: { revision } });
    return revision;
  }

  /** @param {number} revision */
  async #compact(revision) {
    await this.#waitFor('a compaction', () =>
      this.#random
        .pick(this.#endpoints)
        .call(KV.method.compact, { revision: BigInt(revision) }, callTimeoutMs)
        .catch((/** @type {Error} */ { message }) => message.includes('compacted')),
    );
  }
}

/**
 * @param {Endpoint} endpoint
 * @param {{ serializable: boolean }} options
 * @returns {Promise<number | undefined>} `undefined` if the member does not answer.
 */
function revisionOf(endpoint, { serializable }) {
  return endpoint.call(KV.method.range, { key: utf8('final'), serializable }, pollTimeoutMs).then(
    (/** @type {RangeResponse} */ { header }) => Number(header?.revision),
    () => undefined,
  );
}

/**
 * A watcher that falls short is one more problem of the round, so that the other checks still say what is lost.
 *
 * @param {Watcher} watcher
 * @param {number} revision
 */
async function reach(watcher, revision) {
  await waitFor(
    `${watcher.name} to reach revision ${revision}`,
    () => watcher.revision >= revision,
    callTimeoutMs,
  ).catch((/** @type {Error} */ { message }) => watcher.problems.push(`${message}; it is at ${watcher.revision}`));
}

/**
 * @param {Endpoint} endpoint
 * @param {number} revision
 */
async function stateOf(endpoint, revision) {
  const range = { key: utf8(prefix), rangeEnd: utf8(`${prefix.slice(0, -1)}0`), serializable: true };
  /** @type {RangeResponse} */
  const { kvs } = await endpoint.call(KV.method.range, { ...range, revision: BigInt(revision) }, callTimeoutMs);
  return plain(kvs);
}
