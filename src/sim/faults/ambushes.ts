/**
 * Aims faults at the moment when a window opens in a member, or when it has answered a call. Such windows last for
 * milliseconds, so a fault at a random time seldom meets one.
 */
import type { Random } from '../../base/random.js';
import type { SimHost } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import type { FaultInjector, FaultKind } from './fault-injector.js';

/** A moment has come when its value has changed, to anything but false. */
const moments = {
  installBegins: ({ assembled }) => assembled.mode.current === 'restoring',
  installEnds: ({ assembled }) => assembled.mode.current === 'running',
  snapshotTaken: ({ assembled }) => assembled.committer.snapshotIndex,
  membersChange: ({ assembled }) => assembled.node.raft.tracker.configuration,
  elected: ({ assembled }) => assembled.member.isLeader,
  entryPartlyApplied: ({ assembled }) => assembled.store.isChanging,
  compactionBegins: ({ assembled }) => !assembled.store.compactor.idle,
  callAnswered: (host, { clients }) => clients.exchange.answersOf(host),
} satisfies Record<string, (host: SimHost, cluster: SimCluster) => unknown>;

export type Moment = keyof typeof moments;
export const allMoments = Object.keys(moments) as readonly Moment[];

export interface Ambush {
  readonly at: Moment;
  /** One of these hits the member. */
  readonly kinds: readonly FaultKind[];
  /** The mean pause after a strike. */
  readonly pauseMs: number;
}

export class Ambushes {
  strikes = 0;
  readonly #cluster: SimCluster;
  readonly #faults: FaultInjector;
  readonly #random: Random;
  readonly #ambushes: readonly (Ambush & { dueMs: number; readonly seen: WeakMap<SimHost, unknown> })[];

  constructor(cluster: SimCluster, faults: FaultInjector) {
    this.#cluster = cluster;
    this.#faults = faults;
    this.#random = cluster.random.fork();
    this.#ambushes = cluster.plan.ambushes.map((ambush) => ({ ...ambush, dueMs: 0, seen: new WeakMap() }));
  }

  /** Must be called whenever a process that serves has done something. */
  listen(host: SimHost): void {
    const cluster = this.#cluster;
    const random = this.#random;
    for (const ambush of this.#ambushes) {
      const [before, now] = [ambush.seen.get(host), moments[ambush.at](host, cluster)];
      ambush.seen.set(host, now);
      if (before === undefined || now === before || now === false || cluster.nowMs < ambush.dueMs) continue;
      ambush.dueMs = cluster.nowMs + random.below(2 * ambush.pauseMs);
      cluster.schedule.after(random.below(random.pick([1, 2000, 20_000])) / 1000, () => {
        const machine = cluster.machine(host.id);
        if (cluster.healing || machine?.host !== host) return;
        this.strikes++;
        this.#faults.strike(random.pick(ambush.kinds), machine);
      });
    }
  }
}
