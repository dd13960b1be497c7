/** Three members to which a test does what machines and networks do to them. */
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { startCluster } from '../../harness/cluster.js';
import { freePort, Member } from '../../harness/member.js';
import { processScope, tempDir } from '../../harness/scope.js';

const slowDisk = fileURLToPath(new URL('../../harness/slow-disk.cjs', import.meta.url));

export class TroubledCluster {
  #cluster;
  #flags;

  static async start(flags = []) {
    const started = new TroubledCluster();
    started.#flags = flags;
    started.#cluster = await startCluster(processScope, {
      flags: ['--ui=on', ...flags],
      env: { NODE_OPTIONS: `--require ${JSON.stringify(slowDisk)}` },
      faultyLinks: true,
    });
    return started;
  }

  get urls() {
    return this.#cluster.urls.slice(0, 3);
  }

  /** The place of the leader: 0 is m1. */
  async leader() {
    return this.#cluster.members.indexOf(await this.#cluster.leader());
  }

  kill(i) {
    return this.#cluster.members[i].stop('SIGKILL');
  }

  async start(i) {
    this.#cluster.start(this.#cluster.members[i]);
  }

  /** Starts a member that was added. The caller stops it. */
  async join(name, peerPort, initialCluster) {
    const ports = { port: await freePort(), peerPort, metricsPort: await freePort() };
    const member = new Member(processScope, { name, dir: tempDir(processScope), flags: this.#flags }, ports);
    return this.#cluster.join(member, initialCluster);
  }

  /** Nothing passes between this member and the others until `heal`. Clients still reach it. */
  cutOff(i) {
    for (const other of [0, 1, 2].filter((each) => each !== i)) {
      this.#cluster.links.blackhole(i, other);
      this.#cluster.links.blackhole(other, i);
    }
  }

  heal() {
    this.#cluster.links.heal();
  }

  /** Each write to the member's disk takes this much longer. */
  slowDisk(i, delayMs) {
    writeFileSync(`${this.#cluster.members[i].dataDir}.slow`, String(delayMs));
  }

  async stop() {
    await this.#cluster.stop('SIGKILL');
    await this.#cluster.links.close();
  }
}
