/** What root and an operator do to a mixed cluster, while the traffic of its users goes on. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../../dist/base/bytes.js';
import { Auth, Cluster, KV, Lease, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { restoreFlagsOf } from '../../harness/backup-places.js';
import { Member } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { isTransient, Logins } from './logins.js';
import { Rules, steady } from './rules.js';
import { Traffic } from './traffic.js';

/** So many responses are judged between two changes of the rules. */
const betweenChanges = 20;
/** The shortest TTL that members grant with their election timeout. */
const leaseSeconds = 5;
const anyRead = { key: utf8('a') };

export class Steps {
  #cluster;
  #random;
  #rules;
  #logins;
  #traffic;
  #present;
  #dir;

  constructor(scope, cluster, random) {
    this.#cluster = cluster;
    this.#random = random;
    this.#present = cluster.members;
    this.#dir = tempDir(scope);
    const rules = new Rules(random.fork());
    const logins = new Logins(rules.passwords);
    this.#rules = rules;
    this.#logins = logins;
    this.#traffic = new Traffic({ rules, logins, random: random.fork(), present: () => this.#present });
    defer(scope, () => {
      logins.isClosed = true;
      return this.#traffic.stop();
    });
  }

  async begin() {
    for (const change of this.#rules.firstChanges()) await this.#apply(this.#present[0], change);
    this.#traffic.start();
  }

  async leadBy(program) {
    const member = this.#memberOf(program);
    // This makes sure that root is logged in.
    await this.#asRoot(member, Auth.method.userList);
    await this.#cluster.moveLeader(member, this.#logins.tokens.get('root'));
  }

  /** Makes random changes through all members, and ends with auth enabled. */
  async changeRules(count) {
    for (let i = 0; i < count; i++) {
      await this.#change(this.#random.pick(this.#present), this.#rules.nextChange());
      await this.#traffic.judged(betweenChanges);
    }
    if (!this.#rules.isEnabled) await this.#change(this.#present[0], this.#rules.enable());
    await this.#compareMembers();
  }

  async disableForAWhile() {
    for (const change of [this.#rules.disable(), this.#rules.enable()]) {
      await this.#change(this.#present[0], change);
      await this.#traffic.judged(10 * betweenChanges);
    }
    await this.#compareMembers();
  }

  /** All members know a token as soon as one of them has issued it. */
  exchangeTokens() {
    const login = { name: steady, password: this.#rules.passwords.get(steady) };
    return this.#rules.withoutJudges(async () => {
      for (const issuer of this.#present) {
        for (const member of this.#present) {
          const { token } = await this.#logins.call(issuer, '', Auth.method.authenticate, login);
          // etcd waits for the entry before the login, and may not know the token yet. A read makes it catch up.
          if (member.program === 'etcd') await this.#asRoot(member, KV.method.range, anyRead);
          await member
            .call(KV.method.put, { key: utf8(`${steady}/token`) }, { token })
            .catch((error) => ok(isTransient(error), `${member} rejects a token of ${issuer}: ${error.message}`));
        }
      }
    });
  }

  /** The leader may end the leases of users. */
  async endLeases() {
    await Promise.all(this.#present.map((member) => this.#endLease(member)));
  }

  async #endLease(granter) {
    const call = (member, method, request) => this.#logins.call(member, steady, method, request);
    const key = utf8(`${steady}/leased-${granter.name}`);
    const aliveUntilMs = performance.now() + leaseSeconds * 1000;
    const { ID } = await call(granter, Lease.method.leaseGrant, { TTL: BigInt(leaseSeconds) });
    try {
      await call(granter, KV.method.put, { key, lease: ID });
    } catch (error) {
      const cameTooLate = error.message.endsWith('requested lease not found') && performance.now() > aliveUntilMs;
      if (cameTooLate) return this.#endLease(granter);
      throw error;
    }
    for (const member of this.#present) {
      const hasEnded = async () => (await call(member, KV.method.range, { key })).count === 0n;
      await waitFor(`the lease of ${granter} to end at ${member}`, hasEnded);
    }
  }

  /** Replaces a member by an empty one. The rules change while it is away. */
  async replace(program) {
    const victim = this.#memberOf(program);
    const { header } = await this.#asRoot(victim, Maintenance.method.status);
    await this.#rules.withoutJudges(async () => {
      this.#present = this.#present.filter((member) => member !== victim);
      await victim.stop();
    });
    const [other] = this.#present;
    await this.#asRoot(other, Cluster.method.memberRemove, { ID: header.memberId });
    rmSync(victim.dataDir, { recursive: true });
    await this.changeRules(20);
    await this.#asRoot(other, Cluster.method.memberAdd, { peerURLs: [victim.peerUrl] });
    await this.#cluster.join(victim).ready();
    ok((await victim.snapshotsReceived()) > 0, `${victim} has received no snapshot`);
    this.#present = this.#cluster.members;
    await this.#compareMembers();
  }

  /** Restores a backup with the tool of the other program, and starts a member of that program on it. */
  restore(scope, program) {
    return this.#rules.withoutJudges(async () => {
      const source = this.#memberOf(program);
      const expected = await this.#authStateOf(source, this.#logins);
      const other = program === 'etcd' ? 'quorate' : 'etcd';
      const member = await Member.create(scope, { program: other, flags: source.flags });
      const args = ['snapshot', 'restore', this.#backupOf(source), '--bump-revision=0', ...restoreFlagsOf(member)];
      await outputOf(commandOf(`${other}utl`, ...args));
      await member.start().ready();
      // Only the restored member knows its tokens. A Go member even waits for the entry that a token from elsewhere names.
      const logins = new Logins(this.#rules.passwords);
      deepEqual(await this.#authStateOf(member, logins), expected);
      const put = (user, key) => logins.call(member, user, KV.method.put, { key: utf8(key) });
      await put(steady, `${steady}/restored`);
      await rejects(put(steady, 'a/restored'), /permission denied/);
      await rejects(put('', `${steady}/restored`), /user name is empty/);
    });
  }

  async end(t) {
    await this.#traffic.stop();
    await this.#traffic.judged(0);
    await this.#compareMembers();
    t.diagnostic(JSON.stringify(this.#traffic.counts));
  }

  #memberOf(program) {
    return this.#present.find((member) => member.program === program);
  }

  #asRoot(member, method, request) {
    return this.#logins.call(member, 'root', method, request);
  }

  async #apply(member, { method, request, apply }) {
    await this.#asRoot(member, Auth.method[method], request);
    apply();
  }

  #change(member, change) {
    return this.#rules.withoutJudges(() => this.#apply(member, change));
  }

  #compareMembers() {
    return this.#rules.withoutJudges(async () => {
      const { revision } = (await this.#asRoot(this.#present[0], KV.method.range, anyRead)).header;
      let expected;
      for (const member of this.#present) {
        const state = await this.#authStateOf(member, this.#logins);
        const { hash, hashRevision } = await this.#asRoot(member, Maintenance.method.hashKV, { revision });
        expected ??= { state, hash, hashRevision };
        deepEqual({ member: `${member}`, state, hash, hashRevision }, { member: `${member}`, ...expected });
      }
    });
  }

  #backupOf(member) {
    return join(this.#dir, `${member.name}.db`);
  }

  /** Saves a backup, and returns the users and roles, both as the member tells them and as the backup has them. */
  async #authStateOf(member, logins) {
    const ask = (method, request) => logins.call(member, 'root', Auth.method[method], request);
    // The first request makes the member apply everything that was committed.
    const { enabled, authRevision } = await ask('authStatus');
    const state = { enabled, authRevision, users: [], roles: [] };
    for (const name of (await ask('userList')).users) state.users.push([name, (await ask('userGet', { name })).roles]);
    for (const role of (await ask('roleList')).roles) state.roles.push([role, (await ask('roleGet', { role })).perm]);
    const parts = await member.grpc.responses(Maintenance.method.snapshot, {}, { token: logins.tokens.get('root') });
    writeFileSync(this.#backupOf(member), Buffer.concat(parts.map(({ blob }) => blob)));
    const buckets = ['auth', 'authUsers', 'authRoles'];
    const stored = (await outputOf(commandOf('bolt', 'check', this.#backupOf(member), ...buckets))).split('\n');
    equal(stored.filter((line) => /^\w+$/.test(line)).length, buckets.length);
    return { ...state, stored };
  }
}
