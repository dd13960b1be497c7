/** Three members that can be killed, paused and isolated, and the clients that use them meanwhile. */
import { startCluster } from '../../harness/cluster.js';
import { Workload } from '../../harness/history/workload.js';

export class Stage {
  rounds = 0;
  #releases = [];

  /** `options` is { kind, dir, flags, random, rates }. */
  static async open({ kind, dir, flags, random, rates }) {
    const stage = new Stage();
    const scope = { after: (release) => stage.#releases.push(release) };
    const cluster = await startCluster(scope, { programs: [kind, kind, kind], dir, flags, faultyLinks: true });
    const workload = new Workload(scope, cluster, { random, rates });
    return Object.assign(stage, { cluster, workload, random, links: cluster.links });
  }

  async close() {
    for (const release of this.#releases) await release();
  }

  /** Plays one round. Resolves to { problems, figures }. */
  async play(scenario) {
    this.rounds++;
    let figures;
    const { problems, counts } = await this.workload.round(async () => {
      figures = await scenario.fault(this);
      const healedMs = figures.healedMs ?? performance.now();
      await this.workload.caughtUp();
      figures.catchUpMs = performance.now() - healedMs;
    });
    return { problems, figures: { ...figures, ...counts } };
  }

  // Faults

  kill(i) {
    return this.cluster.members[i].stop('SIGKILL');
  }

  start(i) {
    this.cluster.start(this.cluster.members[i]);
  }

  pause(i) {
    this.cluster.members[i].pause();
  }

  resume(i) {
    this.cluster.members[i].resume();
  }

  // Queries

  /** Returns the index of the member that reports itself as the leader. */
  async leader() {
    return this.cluster.members.indexOf(await this.cluster.leader());
  }

  followers(leader) {
    return this.random.shuffle([...this.cluster.members.keys()].filter((i) => i !== leader));
  }

  /** Reads the member's own counter, which starts again at zero with each process. */
  snapshotsReceived(i) {
    return this.cluster.members[i].snapshotsReceived();
  }
}
