/** Three members to which a test does what machines and networks do to them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startCluster } from '../../../bench/cluster.js';
import { freePort, startServer } from '../../../bench/servers.js';
import { Links } from '../../harness/network/links.js';

const slowDisk = fileURLToPath(new URL('../../harness/slow-disk.cjs', import.meta.url));

export class TroubledCluster {
  #dir = mkdtempSync(join(tmpdir(), 'quorate-troubles-'));
  #cluster;
  #links;
  #flags;

  static async start(flags = []) {
    const started = new TroubledCluster();
    started.#flags = flags;
    const places = [];
    // The fourth is for a member that joins.
    for (let i = 0; i < 4; i++) places.push({ port: await freePort(), proxyPort: await freePort() });
    started.#links = await Links.start(places);
    started.#cluster = await startCluster('quorate', {
      dir: started.#dir,
      flags: ['--ui=on', ...flags],
      nodeFlags: ['--require', slowDisk],
      // Members reach each other only once the links know who they are.
      ready: async () => true,
      memberOptions: (i) => ({
        peerPort: places[i].port,
        advertisedPeer: `http://127.0.0.1:${places[i].proxyPort}`,
      }),
    });
    started.#tellPids();
    await started.leader();
    return started;
  }

  #tellPids(...others) {
    this.#links.pids([...this.#cluster.members, ...others].map(({ pid }) => pid));
  }

  get urls() {
    return this.#cluster.members.map(({ port }) => `http://127.0.0.1:${port}`);
  }

  /** The place of the leader: 0 is m1. */
  async leader() {
    return this.#cluster.members.indexOf(await this.#cluster.leader());
  }

  kill(i) {
    return this.#cluster.members[i].stop('SIGKILL');
  }

  async start(i) {
    await this.#cluster.members[i].start(async () => true);
    this.#tellPids();
  }

  /** Starts a member that was added. The caller stops it. */
  async join(name, peerPort, initialCluster) {
    const place = {
      name,
      dir: join(this.#dir, `${name}-${peerPort}`),
      port: await freePort(),
      peerPort,
      initialCluster,
    };
    const flags = [...this.#flags, '--initial-cluster-state=existing'];
    const member = await startServer('quorate', { ...place, flags, ready: async () => true });
    this.#tellPids(member);
    return member;
  }

  /** Nothing passes between this member and the others until `heal`. Clients still reach it. */
  cutOff(i) {
    for (const other of [0, 1, 2].filter((each) => each !== i)) {
      this.#links.blackhole(i, other);
      this.#links.blackhole(other, i);
    }
  }

  heal() {
    this.#links.heal();
  }

  /** Each write to the member's disk takes this much longer. */
  slowDisk(i, delayMs) {
    writeFileSync(join(this.#dir, `m${i + 1}.slow`), String(delayMs));
  }

  async stop() {
    await this.#cluster.stop('SIGKILL');
    await this.#links.close();
    rmSync(this.#dir, { recursive: true, force: true });
  }
}
