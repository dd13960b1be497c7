// @ts-check
/** A cluster with mutual TLS whose members come and go, and the three ways to change the program that they run. */
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Member } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Etcd } from '../../../dist/client/index.js' */
/** @import { Certificates } from '../../harness/certificates.js' */
/** @import { Scope } from '../../harness/scope.js' */

/** Without the last flag, each change of members would wait five seconds for the one before. */
const flags = ['--snapshot-count=50', '--bcrypt-cost=4', '--strict-reconfig-check=false'];
/** A request is lost if its leader is replaced. */
const attemptMs = 5000;

/** @param {string} program */
const restorerOf = (program) =>
  program === 'quorate' ? 'quorateutl' : program.replace(/^etcd(-\d\.\d)?.*/, 'etcdutl$1');

/** @param {readonly Member[]} members */
const initialClusterOf = (members) => members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();

export class MovingCluster {
  /** @type {Member[]} The voters. */
  members = [];
  /** @type {Map<Member, Etcd>} */
  #clients = new Map();
  #scope;
  #certificates;

  /**
   * @param {Scope} scope
   * @param {Certificates} certificates
   */
  constructor(scope, certificates) {
    this.#scope = scope;
    this.#certificates = certificates;
  }

  /** A client that talks to one member only. By default, that is the oldest. */
  client(member = this.members[0]) {
    const client = member && this.#clients.get(member);
    if (client === undefined) throw new Error('the cluster has no such member');
    return client;
  }

  /**
   * Begins a cluster of one member, which is empty unless there is a backup.
   *
   * @param {string} program
   * @param {string} [backup]
   */
  async begin(program, backup) {
    const member = await this.#create(program, flags);
    this.members = [member];
    if (backup === undefined) await member.start().ready();
    else await this.#restore(program, backup);
  }

  /**
   * Adds a member as a learner, and promotes it.
   *
   * @param {string} program
   */
  async add(program) {
    const next = await this.#create(program, [...flags, '--initial-cluster-state=existing']);
    const { id } = await this.#until(`${next.name} to be added`, async ({ cluster }) => {
      const known = (await cluster.members()).find(({ peerUrls }) => peerUrls.includes(next.peerUrl));
      return known ?? cluster.add([next.peerUrl], { isLearner: true });
    });
    // The new member compares its --initial-cluster with the list of any member.
    await this.#untilListed(id, true);
    next.initialCluster = initialClusterOf([...this.members, next]);
    next.start();
    await this.#until(`${next.name} to be promoted`, async ({ cluster }) => {
      if (!next.process?.isRunning) return true;
      if ((await cluster.members()).some((each) => each.id === id && each.isLearner)) await cluster.promote(id);
      return true;
    });
    await next.ready();
    this.members.push(next);
    return next;
  }

  /** @param {Member} member */
  async remove(member) {
    const { memberId } = await this.client(member).maintenance.status();
    this.members = this.members.filter((each) => each !== member);
    await this.#until(`${member.name} to be removed`, async ({ cluster }) => {
      if ((await cluster.members()).some(({ id }) => id === memberId)) await cluster.remove(memberId);
      return true;
    });
    await this.#untilListed(memberId, false);
    await member.stop('SIGKILL');
  }

  /**
   * Starts another program on the member's directory.
   *
   * @param {Member} member
   * @param {string} program
   */
  async replaceInPlace(member, program) {
    await member.stop();
    if (member.program === 'quorate') {
      await outputOf(commandOf('quorateutl', 'export', member.dataDir, `--data-dir=${member.dataDir}.exported`));
      rmSync(member.dataDir, { recursive: true });
      renameSync(`${member.dataDir}.exported`, member.dataDir);
    }
    member.program = program;
    await member.start().ready();
  }

  /**
   * @param {Member} member
   * @param {string} program
   */
  async replaceLive(member, program) {
    await this.add(program);
    await this.remove(member);
  }

  /** @param {string} program */
  async replaceByBackup(program) {
    const backup = await this.save();
    await Promise.all(this.members.map((member) => member.stop('SIGKILL')));
    await this.#restore(program, backup);
  }

  /** Returns the path of a new backup. */
  async save() {
    const backup = join(tempDir(this.#scope), 'backup.db');
    await outputOf(this.ctl('snapshot', 'save', backup));
    return backup;
  }

  /** @param {...string} args */
  ctl(...args) {
    const files = { cacert: 'authority.crt', cert: 'good.crt', key: 'good.key' };
    const tls = Object.entries(files).map(([flag, file]) => `--${flag}=${this.#certificates.path(file)}`);
    return commandOf('quoratectl', `--endpoints=${this.members[0]?.url}`, '--command-timeout=60s', ...tls, ...args);
  }

  /**
   * Repeats a request to one member until it is answered.
   *
   * @template T
   * @param {(etcd: Etcd) => Promise<T>} request
   * @returns {Promise<T>}
   */
  async ask(request, member = this.members[0]) {
    const asking = async (/** @type {Etcd} */ etcd) => ({ answer: await request(etcd) });
    return (await this.#until(`${member?.name} to answer`, asking, member && [member])).answer;
  }

  /**
   * @param {string} program
   * @param {readonly string[]} flags
   */
  async #create(program, flags) {
    const name = `m${this.#clients.size}`;
    const member = await Member.create(this.#scope, { program, name, flags, certificates: this.#certificates });
    this.#clients.set(member, member.connect({ requestTimeoutMs: attemptMs }));
    return member;
  }

  /**
   * @param {string} program
   * @param {string} backup
   */
  async #restore(program, backup) {
    const initialCluster = initialClusterOf(this.members);
    for (const member of this.members) {
      Object.assign(member, { program, initialCluster });
      const { name, dataDir, peerUrl } = member;
      rmSync(dataDir, { recursive: true, force: true });
      const names = [
        `--name=${name}`,
        `--initial-cluster=${initialCluster}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        ...(program === 'quorate' ? ['--bump-revision=0'] : []),
      ];
      await outputOf(commandOf(restorerOf(program), 'snapshot', 'restore', backup, `--data-dir=${dataDir}`, ...names));
    }
    await Promise.all(this.members.map((member) => member.start().ready()));
  }

  /**
   * @param {bigint} id
   * @param {boolean} isListed
   */
  async #untilListed(id, isListed) {
    for (const member of this.members) {
      const isKnown = async (/** @type {Etcd} */ { cluster }) =>
        (await cluster.members()).some((each) => each.id === id) === isListed;
      await this.#until(`${member.name} to learn of the change`, isKnown, [member]);
    }
  }

  /**
   * Asks the members in turn, because only the leader can promote for a user who is known by a certificate.
   *
   * @template T
   * @param {string} what
   * @param {(etcd: Etcd) => Promise<T | false>} request
   * @returns {Promise<T>}
   */
  async #until(what, request, members = this.members) {
    let turn = 0;
    /** @type {unknown} */
    let cause;
    const attempt = () =>
      request(this.client(members[turn++ % members.length])).catch(async (error) => {
        cause = error;
        await new Promise((resolve) => setTimeout(resolve, 100));
        return /** @type {const} */ (false);
      });
    return waitFor(what, attempt).catch((timeout) => {
      const ends = members.map(({ name, process }) => `${name}: ${process?.tail}`);
      throw new Error([timeout.message, ...ends].join('\n'), { cause });
    });
  }
}
