/**
 * Measures this member's memory and disk, and carries out what `pressure.ts` decides.
 *
 * Rule: only requests that have not been proposed yet are affected. A committed entry is applied whatever it takes.
 */
import type { KvApplier } from '../../apply/kv-applier.js';
import type { ServerCounters } from '../../base/counters.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { type MemoryBudget, memoryBudgetOf } from './memory-budget.js';
import {
  type Admitted,
  decide,
  type Level,
  levelOf,
  levels,
  memoryHeadroomOf,
  type Report,
  type Resource,
} from './pressure.js';
import { type PressureReportParts, PressureReports } from './pressure-reports.js';
import { type SizedState, stateBytesOf } from './state-size.js';

/** Between two ticks, it measures again after requests of this cost. */
const unmeasuredCostMax = 128 << 10;
const lentShareMax = 0.75;

export interface ResourceMonitorParts extends SizedState, PressureReportParts {
  readonly kv: Pick<KvApplier, 'admits'>;
  readonly hub: { readonly memoryBytes: number };
  readonly restoring: { readonly active: boolean };
  readonly background: { outOfSpace(isMemory: boolean): void };
  readonly log: Logger;
  readonly counters: ServerCounters;
}

export class ResourceMonitor {
  readonly budget: MemoryBudget;
  readonly reports: PressureReports;
  readonly #parts: ResourceMonitorParts;
  readonly #levels: Record<Resource, Level> = { memory: 'ok', disk: 'ok' };
  #admitted: Admitted = 'all';
  #unmeasuredCost = Number.POSITIVE_INFINITY;
  /** Whether a refusal of the last request in `hasRoom` calls for NOSPACE. */
  #wantsAlarm = false;
  #stateBytes = 0;
  #diskLowSinceMs: number | undefined;
  #atLastTick = { stateBytes: Number.POSITIVE_INFINITY, keys: 0 };
  #logged = { ...this.#levels, isRefusing: false };

  constructor(memoryLimitBytes: number, parts: ResourceMonitorParts) {
    this.#parts = parts;
    this.budget = memoryBudgetOf(memoryLimitBytes);
    this.reports = new PressureReports(parts);
  }

  /** The memory that watchers may take now. They never borrow so much that new keys are refused. */
  get watcherBytes(): number {
    const { watcherBytes, ownWatcherBytes, stateBytes } = this.budget;
    return Math.min(watcherBytes, ownWatcherBytes + Math.max(0, lentShareMax * stateBytes - this.#stateBytes));
  }

  /** Which requests that add data may be proposed now. `cost` is that of the request at hand. */
  admitted(cost: number): Admitted {
    this.#unmeasuredCost += cost;
    if (this.#admitted !== 'all' || this.#unmeasuredCost > unmeasuredCostMax) this.#measure();
    return this.#admitted;
  }

  /** Whether a request that adds data may be proposed. If not, the caller calls `outOfSpace`. */
  hasRoom(cost: number, isUpdate = false): boolean {
    if (cost === 0) return true;
    const admitted = this.admitted(cost);
    this.#wantsAlarm = admitted !== 'none' && (admitted !== 'updates' || isUpdate);
    return this.#wantsAlarm && admitted !== 'alarm' && this.#parts.kv.admits(cost);
  }

  /** Raises NOSPACE, unless the request was refused only to protect the reserve. */
  outOfSpace(): void {
    if (this.#wantsAlarm) this.raiseAlarm();
  }

  raiseAlarm(): void {
    this.#parts.background.outOfSpace(this.#levels.memory === 'full');
  }

  /** Whether users and roles may grow. As in etcd, NOSPACE alone does not keep them from it. */
  admitsAuth(cost: number): boolean {
    return this.admitted(cost) !== 'updates' && this.#levels.memory !== 'full';
  }

  /** A peer has sent a report. Returns false if the cluster has no such member. */
  reported(idInHex: string, report: Report): boolean {
    this.#unmeasuredCost = Number.POSITIVE_INFINITY;
    return this.reports.received(idInHex, report);
  }

  tick(): void {
    const { store, restoring } = this.#parts;
    this.#measure();
    this.#logChanges();
    if (restoring.active) return;
    const [before, now] = [this.#atLastTick, { stateBytes: this.#stateBytes, keys: store.index.liveKeys }];
    this.#atLastTick = now;
    // A follower gets its writes from the leader. A deletion takes memory too, but is the way out.
    if (this.#levels.memory === 'full' && now.stateBytes > before.stateBytes && now.keys >= before.keys)
      this.raiseAlarm();
  }

  #measure(): void {
    const { store, hub, restoring, counters, member } = this.#parts;
    const { reports, budget } = this;
    const own = this.#levels;
    this.#unmeasuredCost = 0;
    if (!restoring.active) this.#stateBytes = stateBytesOf(this.#parts);
    const stateBytesMax = budget.stateBytes - Math.max(0, hub.memoryBytes - budget.ownWatcherBytes);
    own.memory = levelOf(memoryHeadroomOf(this.#stateBytes, stateBytesMax), own.memory);
    own.disk = levelOf(store.values.space?.headroom ?? Number.POSITIVE_INFINITY, own.disk);
    const nowMs = member.nowMs();
    this.#diskLowSinceMs = own.disk === 'low' || own.disk === 'full' ? (this.#diskLowSinceMs ?? nowMs) : undefined;
    const diskLowMs = nowMs - (this.#diskLowSinceMs ?? nowMs);
    const { lowPeers, hasOldPeer, hasQuorumWithRoom } = reports.survey();
    const { admitted, report } = decide({
      memory: own.memory,
      disk: own.disk,
      diskLowMs,
      isPeerLow: lowPeers.length > 0,
      hasOldPeer,
      hasQuorumWithRoom,
    });
    this.#admitted = admitted;
    reports.tell(report);
    if (store.values.space !== undefined) store.values.space.mayFill = hasQuorumWithRoom;
    counters.stateBytes = this.#stateBytes;
    counters.stateBudgetBytes = Number.isFinite(stateBytesMax) ? stateBytesMax : 0;
    counters.memoryPressure = levels.indexOf(own.memory);
    counters.diskPressure = levels.indexOf(own.disk);
    counters.refusesGrowth = this.#admitted === 'updates' ? 1 : 0;
  }

  #logChanges(): void {
    const { log } = this.#parts;
    const [before, now] = [this.#logged, { ...this.#levels, isRefusing: this.#admitted === 'updates' }];
    this.#logged = now;
    if (before.memory === 'ok' && now.memory !== 'ok')
      log.warn('the data is close to filling the memory limit', {
        'state-bytes': this.#stateBytes,
        'state-budget-bytes': this.budget.stateBytes,
        'memory-limit-bytes': this.budget.limitBytes,
      });
    if (before.disk === 'ok' && now.disk !== 'ok') log.warn('the disk is running out of space');
    if (now.isRefusing && !before.isRefusing)
      log.warn('a member is low on memory or disk space; refusing new keys', {
        ...this.#levels,
        'low-peer-ids': this.reports.survey().lowPeers.map(idToHex),
      });
    if (before.isRefusing && this.#admitted === 'all') log.info('accepting new keys again');
  }
}
