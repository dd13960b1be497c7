/**
 * Injects faults right after an event in a member, such as an election or a response. The critical windows last only
 * milliseconds, so a fault at a random time seldom hits one.
 */
import type { Random } from '../../base/random.js';
import type { SimHost } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import type { FaultInjector, FaultKind } from './fault-injector.js';

/** A trigger fires when its value changes to anything but false. */
const triggerPoints = {
  installBegins: ({ assembled }) => assembled.mode.current === 'restoring',
  installEnds: ({ assembled }) => assembled.mode.current === 'running',
  snapshotTaken: ({ assembled }) => assembled.committer.snapshotIndex,
  membersChange: ({ assembled }) => assembled.node.raft.tracker.configuration,
  elected: ({ assembled }) => assembled.member.isLeader,
  entryPartlyApplied: ({ assembled }) => assembled.store.isChanging,
  compactionBegins: ({ assembled }) => !assembled.store.compactor.idle,
  callResponded: (host, { clients }) => clients.exchange.responseCount(host),
} satisfies Record<string, (host: SimHost, cluster: SimCluster) => unknown>;

export type TriggerPoint = keyof typeof triggerPoints;
export const allTriggerPoints = Object.keys(triggerPoints) as readonly TriggerPoint[];

export interface FaultTrigger {
  readonly at: TriggerPoint;
  /** The kinds of fault to choose from when the trigger fires. */
  readonly kinds: readonly FaultKind[];
  /** The mean cooldown before the trigger can fire again. */
  readonly pauseMs: number;
}

export class FaultTriggers {
  injections = 0;
  readonly #cluster: SimCluster;
  readonly #faults: FaultInjector;
  readonly #random: Random;
  readonly #triggers: readonly (FaultTrigger & { dueMs: number; readonly lastValues: WeakMap<SimHost, unknown> })[];

  constructor(cluster: SimCluster, faults: FaultInjector) {
    this.#cluster = cluster;
    this.#faults = faults;
    this.#random = cluster.random.fork();
    this.#triggers = cluster.plan.triggers.map((trigger) => ({ ...trigger, dueMs: 0, lastValues: new WeakMap() }));
  }

  /** Must be called after each step of a serving process. */
  poll(host: SimHost): void {
    const cluster = this.#cluster;
    const random = this.#random;
    for (const trigger of this.#triggers) {
      const [before, now] = [trigger.lastValues.get(host), triggerPoints[trigger.at](host, cluster)];
      trigger.lastValues.set(host, now);
      if (before === undefined || now === before || now === false || cluster.nowMs < trigger.dueMs) continue;
      trigger.dueMs = cluster.nowMs + random.below(2 * trigger.pauseMs);
      cluster.schedule.after(random.below(random.pick([1, 2000, 20_000])) / 1000, () => {
        const machine = cluster.machine(host.id);
        if (cluster.healing || machine?.host !== host) return;
        this.injections++;
        this.#faults.inject(random.pick(trigger.kinds), machine);
      });
    }
  }
}
