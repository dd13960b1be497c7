// @ts-check
/** One cluster under one fault, with its users, its probes and a supervisor. It records, and does not judge. */
import { ok } from 'node:assert/strict';
import { get } from 'node:http';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster } from '../../harness/cluster.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer } from '../../harness/scope.js';
import { startUsers } from '../../harness/users.js';
import { Disk } from './disk.js';
import { everyone, expirySeconds, leaseSeconds, lockSeconds, recoveredAtMs, settledMs } from './recording.js';

/** @import { Cluster } from '../../harness/cluster.js' */
/** @import { TestProcess } from '../../harness/processes.js' */
/** @import { Scope } from '../../harness/scope.js' */
/** @import { Begin, Cell, End } from './faults.js' */
/** @import { Event, Recording } from './recording.js' */

const faultSeconds = 12;
const holdersDieAfterMs = 1000;
const recoveryTimeoutMs = 40_000;
const restartDelayMs = 1000;
const probeIntervalMs = 500;
/** As in kubeadm's manifest. */
const probeTimeoutMs = 15_000;

export class Trial {
  /** @type {Event[]} */
  #events = [];
  /** @type {Begin[]} */
  #faults = [];
  /** @type {TestProcess | undefined} */
  #users;
  #isOver = false;
  #scope;
  #cell;
  #cluster;

  /**
   * Starts the cluster and its users. The victim is the first member, unless the fault hits all.
   *
   * @param {Scope} scope
   * @param {Cell} cell
   * @param {{ programs: readonly string[], logs: string, disks: string }} setup
   */
  static async start(scope, cell, { programs, logs, disks }) {
    const { memberFlags: flags = [], faultyLinks = false, faultyDevice = false, prepare } = cell.fault;
    const cluster = await createCluster(scope, { programs, dir: logs, flags, faultyLinks });
    const trial = new Trial(scope, cell, cluster);
    for (const [i, member] of cluster.members.entries()) {
      const isVictim = i === 0 || cell.role === 'all';
      const disk = await Disk.create(scope, join(disks, `${basename(logs)}-${member.name}`), isVictim && faultyDevice);
      member.dataDir = join(disk.path, 'data');
      if (isVictim) trial.#faults.push(await prepare({ scope, cluster, member, disk }));
    }
    defer(scope, () => cluster.stop('SIGKILL'));
    await cluster.boot();
    await trial.#placeLeader();
    await trial.#startUsers();
    return trial;
  }

  /**
   * @param {Scope} scope
   * @param {Cell} cell
   * @param {Cluster} cluster
   */
  constructor(scope, cell, cluster) {
    this.#scope = scope;
    this.#cell = cell;
    this.#cluster = cluster;
    defer(scope, () => (this.#isOver = true));
  }

  /**
   * Begins the fault, and lets it last. The returned function ends it.
   *
   * @param {number} faultMsMin
   * @returns {Promise<() => Promise<Recording>>}
   */
  async suffer(faultMsMin) {
    ok((await this.#cluster.leader()) === this.#firstLeader, 'the leader changed before the fault');
    const changesBefore = await this.#leaderChanges();
    this.#watchMembers();
    if (this.#cell.fault.isPlanned) {
      // At the usual pace, no write would be in flight.
      this.#users?.signal('SIGUSR2');
      await sleep(200);
    }
    const beganMs = Date.now();
    const ends = await Promise.all(this.#faults.map((begin) => begin()));
    const lasting = sleep((this.#cell.fault.seconds ?? faultSeconds) * 1000 - settledMs);
    await sleep(this.#cell.fault.holdersDieAfterMs ?? holdersDieAfterMs);
    const holdersDiedMs = Date.now();
    this.#users?.signal('SIGUSR1');
    await lasting;
    const [doctorDuring] = await Promise.all([this.#doctor(), sleep(settledMs)]);
    await sleep(Math.max(0, beganMs + faultMsMin - Date.now()));
    return async () => ({ beganMs, holdersDiedMs, doctorDuring, ...(await this.#recover(ends, changesBefore)) });
  }

  /**
   * @param {End[]} ends
   * @param {number} changesBefore
   */
  async #recover(ends, changesBefore) {
    const endedMs = Date.now();
    await Promise.all(ends.map((end) => end()));
    await this.#awaitRecovery(Date.now());
    const doctorAfter = await this.#doctor();
    const leaderChanges = (await this.#leaderChanges()) - changesBefore;
    const stoppedMs = Date.now();
    this.#isOver = true;
    ok((await this.#users?.stop()) === 0, this.#users?.stderr);
    await this.#cluster.stop('SIGKILL');
    const { settledMs } = this.#cell.fault;
    return { endedMs, settledMs, stoppedMs, doctorAfter, leaderChanges, events: this.#events };
  }

  /** Only a fault of all members restarts the second one, and with it the count. */
  async #leaderChanges() {
    const witness = this.#cell.role === 'all' ? undefined : this.#cluster.members[1];
    return (await witness?.metric('etcd_server_leader_changes_seen_total')) ?? 0;
  }

  get #firstLeader() {
    const member = this.#cluster.members[this.#cell.role === 'follower' ? 1 : 0];
    ok(member);
    return member;
  }

  async #placeLeader() {
    const leader = await this.#cluster.leader();
    if (leader === this.#firstLeader) return;
    const [from, to] = [leader.connect(), this.#firstLeader.connect()];
    await from.maintenance.moveLeader((await to.maintenance.status()).memberId);
    await Promise.all([from.close(), to.close()]);
  }

  async #startUsers() {
    const ttls = [`-lease-ttl=${leaseSeconds}`, `-lock-ttl=${lockSeconds}`, `-expiry-ttl=${expirySeconds}`];
    const flags = [...ttls, ...(this.#cell.fault.userFlags ?? [])];
    this.#users = (await startUsers(this.#scope, [...flags, ...this.#cluster.urls], this.#events)).process;
  }

  #watchMembers() {
    for (const [i, member] of this.#cluster.members.entries()) {
      void this.#repeat(probeIntervalMs, () => {
        for (const kind of ['readyz', 'livez']) this.#probe(kind, i, member.metricsPort);
      });
      // As systemd or a kubelet would.
      const hasDied = () => member.shouldRun && !member.process?.isRunning;
      void this.#repeat(20, async () => {
        if (!hasDied()) return;
        this.#note('exit', i, Date.now(), String(await member.process?.exited));
        await sleep(restartDelayMs);
        if (hasDied()) this.#cluster.start(member);
      });
    }
  }

  /**
   * @param {number} intervalMs
   * @param {() => unknown} action
   */
  async #repeat(intervalMs, action) {
    for (; !this.#isOver; await sleep(intervalMs)) await action();
  }

  /**
   * @param {string} kind
   * @param {number} member
   * @param {number} port
   */
  #probe(kind, member, port) {
    const beganMs = Date.now();
    const options = { agent: false, signal: AbortSignal.timeout(probeTimeoutMs) };
    get(`http://127.0.0.1:${port}/${kind}`, options, (response) => {
      const { statusCode } = response.resume();
      this.#note(kind, member, beganMs, statusCode === 200 ? undefined : `status ${statusCode}`);
    }).on('error', ({ message }) => this.#note(kind, member, beganMs, message));
  }

  /**
   * @param {string} kind
   * @param {number} member
   * @param {number} beganMs
   * @param {string | undefined} error
   */
  #note(kind, member, beganMs, error) {
    this.#events.push({ kind, member, atMs: Date.now(), tookMs: Date.now() - beganMs, ...(error && { error }) });
  }

  async #doctor() {
    if (this.#cluster.members.some(({ program }) => program === 'etcd')) return undefined;
    const { code, stdout, stderr } = await run(commandOf('quoratectl', 'doctor', `--endpoints=${this.#cluster.urls}`));
    return { isBroken: code !== 0, text: stdout + stderr };
  }

  /** @param {number} sinceMs */
  async #awaitRecovery(sinceMs) {
    const hasRecovered = () =>
      recoveredAtMs(this.#events, sinceMs) !== undefined &&
      this.#events.some(({ kind }) => kind === 'expiry') &&
      this.#events.filter(({ kind }) => kind === 'lock').length === everyone.length;
    while (!hasRecovered() && Date.now() < sinceMs + recoveryTimeoutMs) await sleep(200);
    // A member that returns may disturb the others.
    await sleep(1000);
  }
}
