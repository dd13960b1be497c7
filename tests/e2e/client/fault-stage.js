/** Three members behind relays, with TLS and users, and everything that can happen to them. */
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/client/index.js';
import { Relay } from '../../../dist/testing/relay.js';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { defer, tempDir } from '../../harness/scope.js';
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
  /** Makes the names of new roles unique. */
  #lastNumber = 0;
  #admin;

  static async open(scope, kind) {
    const stage = new FaultStage();
    const certificates = new Certificates(tempDir(scope));
    stage.#certificates = certificates;
    // On a busy machine, members with the usual times would hold one election after the other.
    // There, a login takes seconds, and its token must live until it is used.
    const flags = ['--heartbeat-interval=200', '--election-timeout=2000', '--auth-token-ttl=60'];
    stage.#cluster = await startCluster(scope, { programs: [kind, kind, kind], certificates, flags });
    stage.#relays = await Promise.all(stage.members.map(({ url }) => Relay.to(url)));
    await enableAuth(stage.members[0].connect(), root);
    // Those who repair the cluster do not depend on what is broken.
    stage.#admin = connect(stage.#cluster.urls, { ...patient, auth: root, tls: certificates.client('good') });
    for (const each of [...stage.#relays, stage.#admin]) defer(scope, () => each.close());
    return stage;
  }

  get members() {
    return this.#cluster.members;
  }

  /** A client that reaches the members through the relays. */
  client() {
    const urls = this.#relays.map(({ url }) => url);
    return connect(urls, { ...patient, auth: root, tls: this.#certificates.client('good'), keepaliveTimeoutMs: 1_000 });
  }

  /** The index of the member that most connections lead to. */
  get busiest() {
    const counts = this.#relays.map(({ connections }) => connections);
    return counts.indexOf(Math.max(...counts));
  }

  /** Each breaks something while `users` go on, and mends it again. */
  faults = {
    killed: async (users, at) => {
      await this.members[at].stop('SIGKILL');
      await users.goOn();
      this.#cluster.start(this.members[at]);
    },
    hung: async (users, at) => {
      this.members[at].pause();
      await users.goOn().finally(() => this.members[at].resume());
    },
    'not heard': (users, at) => this.#cut(users, at, 'mute'),
    'cut off': (users, at) => this.#cut(users, at, 'stick'),
    replaced: (users, at) => this.#replace(users, at),
    'with a new certificate': async (users, at) => {
      for (const { name } of this.members) this.#certificates.issue(name, { hosts: ['127.0.0.1'] });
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
    const { name, peerUrl } = member;
    const old = (await this.#admin.cluster.members()).find((other) => other.name === name);
    await member.stop('SIGKILL');
    const { cluster } = this.#admin;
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
    rmSync(member.dataDir, { recursive: true });
    this.#cluster.join(member);
  }

  #untilMembers(areRight, change) {
    return untilDone(async () => {
      if (areRight(await this.#admin.cluster.members())) return;
      await change();
    });
  }

  /** Waits until all members take part again, so that the next fault leaves a quorum. */
  async settle() {
    for (const endpoint of this.#cluster.urls) await untilDone(() => this.#admin.get('settled', { endpoint }));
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
