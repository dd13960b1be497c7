/** Three members behind relays, with TLS and users, and everything that can happen to them. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../../../bench/cluster.js';
import { connect } from '../../../dist/client/index.js';
import { Relay } from '../../../dist/testing/relay.js';
import { Certificates } from '../../harness/certificates.js';
import { enableAuth, surely } from './sure-changes.js';

const root = { user: 'root', password: 'secret' };
/** Go's members do not answer for ever if a change of members is lost with its leader. */
const changeMs = 5_000;
/** On a busy machine, an election takes long. Nothing is judged by its time. */
const patient = { requestTimeoutMs: 120_000, dialTimeoutMs: 120_000 };

export class FaultStage {
  #certificates;
  #cluster;
  #relays;
  #dir;
  /** Makes the names of new roles and directories unique. */
  #lastNumber = 0;
  #admin;

  static async open(kind, { dir }) {
    const stage = new FaultStage();
    stage.#dir = dir;
    mkdirSync(join(dir, 'certificates'), { recursive: true });
    stage.#certificates = new Certificates(join(dir, 'certificates'));
    stage.#issue();
    const tls = { cert: stage.#certificates.path('server.crt'), key: stage.#certificates.path('server.key') };
    // On a busy machine, members with the usual times would hold one election after the other.
    // There, a login takes seconds, and its token must live until it is used.
    const times = ['--heartbeat-interval=200', '--election-timeout=2000', '--auth-token-ttl=60'];
    const flagsOf = ({ port }) =>
      kind === 'etcd' ? [...times, `--advertise-client-urls=https://127.0.0.1:${port}`, '--log-level=fatal'] : times;
    stage.#cluster = await startCluster(kind, {
      dir,
      tls,
      ready: async () => true,
      memberOptions: (_i, ports) => ({ flags: flagsOf(ports) }),
    });
    stage.#relays = await Promise.all(stage.members.map(({ port }) => Relay.to(`http://127.0.0.1:${port}`)));
    await stage.#enableAuth();
    // Those who repair the cluster do not depend on what is broken.
    const direct = stage.members.map(({ port }) => `https://127.0.0.1:${port}`);
    stage.#admin = connect(direct, { ...patient, auth: root, tls: stage.#tls });
    return stage;
  }

  get members() {
    return this.#cluster.members;
  }

  get #tls() {
    return { ca: this.#certificates.path('authority.crt') };
  }

  /** A client that reaches the members through the relays. */
  client() {
    const urls = this.#relays.map(({ url }) => url.replace('http:', 'https:'));
    return connect(urls, { ...patient, auth: root, tls: this.#tls, keepaliveTimeoutMs: 1_000 });
  }

  /** The index of the member that most connections lead to. */
  get busiest() {
    const counts = this.#relays.map(({ connections }) => connections);
    return counts.indexOf(Math.max(...counts));
  }

  async #enableAuth() {
    const etcd = connect(
      this.members.map(({ port }) => `https://127.0.0.1:${port}`),
      { ...patient, tls: this.#tls },
    );
    await enableAuth(etcd, root);
    await etcd.close();
  }

  #issue() {
    this.#certificates.issue('server', { hosts: ['127.0.0.1'] });
  }

  /** Each breaks something while `users` go on, and mends it again. */
  faults = {
    killed: async (users, at) => {
      await this.members[at].stop('SIGKILL');
      await users.goOn();
      await this.members[at].start(async () => true);
    },
    hung: async (users, at) => {
      const { pid } = this.members[at];
      process.kill(pid, 'SIGSTOP');
      await users.goOn().finally(() => process.kill(pid, 'SIGCONT'));
    },
    'not heard': (users, at) => this.#cut(users, at, 'mute'),
    'cut off': (users, at) => this.#cut(users, at, 'stick'),
    replaced: (users, at) => this.#replace(users, at),
    'with a new certificate': async (users, at) => {
      this.#issue();
      this.#relays[at].cut();
      await users.goOn();
    },
    // Whatever changes users and roles makes all tokens invalid.
    'without its tokens': async (users) => {
      const role = `role-${++this.#lastNumber}`;
      await surely(() => this.#admin.auth.addRole(role), 'roleExists');
      await users.goOn();
    },
  };

  async #cut(users, at, how) {
    this.#relays[at][how]();
    await users.goOn();
    this.#relays[at].unstick();
  }

  /** Another member takes the place, the name and the addresses of this one. */
  async #replace(users, at) {
    const member = this.members[at];
    const { name, peerPort } = member.options;
    const old = (await this.#admin.cluster.members()).find((other) => other.name === name);
    await member.stop('SIGKILL');
    const { cluster } = this.#admin;
    const peerUrl = `http://127.0.0.1:${peerPort}`;
    // The others may refuse for a while, or not answer, because the last leader has just gone.
    await this.#untilMembers(
      (members) => members.every(({ id }) => id !== old.id),
      () => cluster.remove(old.id, { timeoutMs: changeMs }),
    );
    await users.goOn();
    await this.#untilMembers(
      (members) => members.some(({ peerUrls }) => peerUrls.includes(peerUrl)),
      () => cluster.add([peerUrl], { timeoutMs: changeMs }),
    );
    rmSync(member.options.dir, { recursive: true });
    member.options.dir = join(this.#dir, `${name}-${++this.#lastNumber}`);
    member.options.flags = [...new Set([...member.options.flags, '--initial-cluster-state=existing'])];
    await member.start(async () => true);
  }

  #untilMembers(areRight, change) {
    return untilDone(async () => {
      if (areRight(await this.#admin.cluster.members())) return;
      await change();
    });
  }

  /** Waits until all members take part again, so that the next fault leaves a quorum. */
  async settle() {
    for (const { port } of this.members)
      await untilDone(() => this.#admin.get('settled', { endpoint: `https://127.0.0.1:${port}` }));
  }

  async close() {
    await this.#admin.close();
    for (const relay of this.#relays) relay.close();
    await this.#cluster.stop('SIGKILL');
  }
}

async function untilDone(call) {
  for (const deadline = Date.now() + 120_000; ; await sleep(100)) {
    try {
      return await call();
    } catch (cause) {
      if (Date.now() > deadline) throw cause;
    }
  }
}
