// @ts-check
/** One mistake on one program: a cluster with default flags, what an operator can do to it, and what clients then see. */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster } from '../../harness/cluster.js';
import { Member } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Ledger, post } from './ledger.js';

/** @import { Cluster } from '../../harness/cluster.js' */
/** @import { Scope } from '../../harness/scope.js' */

/**
 * @typedef {object} Mistake
 * @property {string} what Its row in the manual.
 * @property {number} [size] The number of members, 3 by default.
 * @property {boolean} [faultyLinks]
 * @property {string} [accepted] Why no member can know of the danger. Only such a mistake may lose a write.
 * @property {(trial: Trial, ...members: Member[]) => Promise<void>} make Gets the leader first, after some writes.
 */

/**
 * What Quorate must do, besides losing nothing. Other programs are only observed.
 *
 * @typedef {object} Expected
 * @property {readonly Member[]} [serving] These members serve reads and writes.
 * @property {RegExp} [error] A tool, or a member that does not serve, prints this.
 */

const pollMs = 300;
const probeMs = 5000;
/** How long a running member must serve nothing before we believe it. This allows for several elections. */
const silenceMs = 8000;
const timeoutMs = 90_000;

export class Trial {
  ledger = new Ledger();
  /** Whether a tool has failed, or a member has exited or served nothing. */
  hasRejected = false;
  #scope;
  #toolErrors = '';
  #files = 0;

  /**
   * @param {Scope} scope
   * @param {string} program
   * @param {Mistake} mistake
   */
  static async start(scope, program, { size = 3, faultyLinks = false }) {
    const cluster = await createCluster(scope, { programs: Array(size).fill(program), faultyLinks });
    // The harness's `boot` polls so often that many clusters side by side would starve their members.
    const initialCluster = cluster.members.map((member) => member.initialCluster).join();
    for (const member of cluster.members) Object.assign(member, { initialCluster, hasDefaultQuota: false });
    const trial = new Trial(scope, program, cluster);
    trial.start(...cluster.members);
    await trial.write(...cluster.members);
    return trial;
  }

  /**
   * @param {Scope} scope
   * @param {string} program
   * @param {Cluster} cluster
   */
  constructor(scope, program, cluster) {
    this.#scope = scope;
    this.program = program;
    this.cluster = cluster;
    this.dir = tempDir(scope);
  }

  get isEtcd() {
    return this.program.startsWith('etcd');
  }

  /** Returns the members, with the leader first. */
  async leaderFirst() {
    const { members } = this.cluster;
    const leader = await this.#retry('a leader', async () => {
      const statuses = await Promise.all(members.map((member) => post(member, 'maintenance/status')));
      return members.find((_, i) => statuses[i] !== undefined && statuses[i].leader === statuses[i].header.member_id);
    });
    return [leader, ...members.filter((member) => member !== leader)];
  }

  /**
   * Writes a few keys, and waits until these members have them.
   *
   * @param {...Member} members
   */
  async write(...members) {
    for (const member of members)
      for (let i = 0; i < 3; i++) await this.#retry(`a write on ${member.name}`, () => this.ledger.write(member));
    for (const member of members) await this.#retry(`a read on ${member.name}`, () => this.ledger.read(member));
  }

  /**
   * Repeats a request until it succeeds.
   *
   * @param {Member} member
   * @param {string} path
   */
  call(member, path, body = {}) {
    return this.#retry(`${path} on ${member.name}`, () => post(member, path, body));
  }

  /**
   * Waits until a member without a quorum tells its peers of its cluster.
   *
   * @param {Member} member
   */
  async peerPortOf({ name, peerPort }) {
    await this.#retry(`the peer port of ${name}`, () => pageOf(peerPort, '/members', timeoutMs));
  }

  /** @param {...Member} members */
  start(...members) {
    for (const member of members) this.cluster.start(member);
  }

  /** @param {...Member} members */
  async stop(...members) {
    // One after another, because a leader that stops hands over to a running member.
    for (const member of members.toReversed()) await member.stop();
  }

  /** @param {...Member} members */
  async kill(...members) {
    await Promise.all(members.map((member) => member.stop('SIGKILL')));
  }

  /** @param {...Member} members */
  wipe(...members) {
    for (const { dataDir } of members) rmSync(dataDir, { recursive: true, force: true });
  }

  /**
   * Gives the `--initial-*` flags their defaults, as if they were removed after the first start.
   *
   * @param {...Member} members
   */
  resetInitialFlags(...members) {
    for (const member of members)
      Object.assign(member, { initialCluster: '', flags: ['--initial-advertise-peer-urls=http://localhost:2380'] });
  }

  /**
   * Copies a stopped member's directory, and returns the path of the copy.
   *
   * @param {Member} member
   */
  copyOf({ dataDir }) {
    const copy = this.newPath();
    cpSync(dataDir, copy, { recursive: true, verbatimSymlinks: true });
    return copy;
  }

  /**
   * Replaces a stopped member's directory, or one part of it, with that of `source`.
   *
   * @param {Member} member
   * @param {string} source
   */
  replace({ dataDir }, source, part = '') {
    rmSync(join(dataDir, part), { recursive: true, force: true });
    cpSync(join(source, part), join(dataDir, part), { recursive: true, verbatimSymlinks: true });
  }

  newPath() {
    return join(this.dir, String(++this.#files));
  }

  /**
   * Returns a new machine whose flags list only itself. It has not started yet.
   *
   * @param {string} name
   */
  async newMachine(name) {
    const member = await Member.create(this.#scope, { program: this.program, name });
    member.hasDefaultQuota = false;
    this.cluster.members.push(member);
    return member;
  }

  /**
   * Adds a voter through `member`, and returns it. It has not started yet.
   *
   * @param {Member} member
   * @param {string} name
   */
  async add(member, name, isLearner = false) {
    const added = await this.newMachine(name);
    const response = await this.call(member, 'cluster/member/add', { peerURLs: [added.peerUrl], isLearner });
    added.initialCluster = this.cluster.members.map((each) => `${each.name}=${each.peerUrl}`).join();
    added.flags = ['--initial-cluster-state=existing'];
    return Object.assign(added, { id: String(response.member.ID) });
  }

  /**
   * Runs the program's `ctl` or `utl`. Resolves to whether it has succeeded.
   *
   * @param {'ctl' | 'utl'} tool
   * @param {...string} args
   */
  async tool(tool, ...args) {
    const { code, stderr } = await run(commandOf(this.program.replace(/^[a-z]+/, `$&${tool}`), ...args));
    if (code !== 0) this.#toolErrors += stderr;
    this.hasRejected ||= code !== 0;
    return code === 0;
  }

  /**
   * Saves a snapshot. `keys` are those that a restore from it must bring back.
   *
   * @param {Member} member
   */
  async backup(member) {
    const backup = { path: this.newPath(), keys: [...this.ledger.keys] };
    if (!(await this.tool('ctl', `--endpoints=${member.url}`, 'snapshot', 'save', backup.path)))
      throw new Error(`could not save a snapshot: ${this.#toolErrors}`);
    return backup;
  }

  /**
   * Replaces a stopped member's directory with a snapshot.
   *
   * @param {Member} member
   * @param {{ path: string }} backup
   * @param {...string} flags
   */
  async restore(member, { path }, ...flags) {
    this.wipe(member);
    const own = member.allFlags.filter((flag) =>
      /^--(name|data-dir|initial-advertise-peer-urls|initial-cluster)=/.test(flag),
    );
    await this.tool('utl', 'snapshot', 'restore', path, ...own, ...flags);
    if (!existsSync(member.dataDir)) throw new Error(`could not restore a snapshot: ${this.#toolErrors}`);
  }

  /**
   * The operator means to go back to this backup, so later writes need not survive.
   *
   * @param {{ keys: string[] }} backup
   */
  goBackTo({ keys }) {
    this.ledger.keys = new Set(keys);
  }

  /**
   * Reads and writes on every member that was started, until each has served, has exited, or has stayed silent.
   *
   * @param {Expected} expected
   */
  async observe({ serving = [], error }) {
    const members = this.cluster.members.filter(({ shouldRun }) => shouldRun);
    /** @type {Set<Member>} */
    const served = new Set();
    const silent = () => members.filter((member) => !served.has(member));
    const output = () => this.#toolErrors + silent().map(({ process }) => process?.stderr);
    const isAsExpected = () => serving.every((member) => served.has(member)) && error?.test(output()) !== false;
    const startMs = performance.now();
    const isOver = () => {
      const elapsedMs = performance.now() - startMs;
      if (!this.isEtcd && !isAsExpected()) return elapsedMs > timeoutMs;
      return elapsedMs > silenceMs || !silent().some(({ process }) => process?.isRunning);
    };
    const ended = new AbortController();
    const probe = async (/** @type {Member} */ member) => {
      while (!ended.signal.aborted) {
        // A request that was sent without a leader may never end.
        const attempt = new AbortController();
        const abort = () => attempt.abort();
        const timer = setTimeout(abort, probeMs);
        ended.signal.addEventListener('abort', abort);
        const hasServed =
          (await this.ledger.read(member, attempt.signal)) && (await this.ledger.write(member, attempt.signal));
        clearTimeout(timer);
        ended.signal.removeEventListener('abort', abort);
        if (hasServed) served.add(member);
        await sleep(pollMs);
      }
    };
    const watch = async () => {
      while (!ended.signal.aborted && !isOver()) await sleep(pollMs);
      ended.abort();
    };
    await Promise.all([watch(), ...members.map(probe)]).finally(() => ended.abort());
    // Each member must also have what the others have acknowledged.
    for (const member of served) await this.ledger.read(member);
    this.hasRejected ||= silent().length > 0;
    if (!this.isEtcd && !isAsExpected())
      throw new Error(
        `expected ${serving.map(({ name }) => name).join() || 'nobody'} to serve, and ${error ?? 'no error'}:\n${this.#logs()}`,
      );
  }

  /**
   * @template T
   * @param {string} what
   * @param {() => Promise<T | undefined | false>} attempt
   * @returns {Promise<T>}
   */
  #retry(what, attempt) {
    const paced = async () => (await attempt()) || sleep(pollMs, undefined);
    return waitFor(() => `${what}:\n${this.#logs()}`, paced, timeoutMs);
  }

  #logs() {
    const logs = this.cluster.members.map(({ name, process }) => `${name}: ${process?.stderr.slice(-1200)}`);
    return [this.#toolErrors, ...logs].join('\n');
  }
}
