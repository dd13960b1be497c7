/**
 * Measures this member's memory and disk, exchanges the result with the other voters, and carries out what
 * `pressure.ts` decides from all of them: whether to reject new keys, whether this disk may use its margin, and whether
 * to raise or end NOSPACE.
 *
 * Rule: only requests that have not been proposed yet are affected. A committed entry is applied however little memory
 * or disk space is left, because all members must reach the same state.
 */

import { idToHex, type MemberId } from '../../base/ids.js';
import { type MemoryPlan, memoryPlanOf } from '../../base/memory-plan.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import { unreservedShare } from '../../diagnosis/thresholds.js';
import type { Mode } from '../ports/mode.js';
import {
  areMostLow,
  clusterStatusOf,
  hasQuorum,
  isFull,
  type Level,
  levelOf,
  levels,
  mayUseReserve,
  memoryHeadroomOf,
  mustKeepMargin,
  ownStatusOf,
  type Resource,
  type SpaceStatus,
  type Voter,
  withStatus,
} from './pressure.js';
import { type PressureReportDeps, PressureReports, reportGraceMs } from './pressure-reports.js';
import { SpaceAlarm, type SpaceAlarmDeps } from './space-alarm.js';
import { estimateSizeLimit, type SizedState, stateBytesOf } from './state-size.js';

/** Remeasure after this many request bytes, because a burst can fill a member between two ticks. */
const unmeasuredBytesMax = 128 << 10;
/** Watchers may borrow from the state's budget until they and the state together take this share of it. */
const lentShareMax = 0.75;
/** How long a disconnected voter counts as present (unless it was full), so that a restart raises no alarm. */
const absenceMsMax = 10_000;

export type ResourceMonitorDeps = SizedState &
  PressureReportDeps &
  SpaceAlarmDeps & {
    readonly member: { readonly applied: number };
    readonly hub: { readonly memoryBytes: number };
    readonly mode: Pick<Mode, 'current'>;
    readonly background: { quotaExceeded(): void };
    readonly counters: ServerCounters;
    readonly memoryLimitBytes: () => number;
  };

export class ResourceMonitor {
  /** Other components hold this object, so it is updated in place when the memory limit changes. */
  readonly budget: MemoryPlan;
  readonly #deps: ResourceMonitorDeps;
  readonly #reports: PressureReports;
  readonly #alarm: SpaceAlarm;
  readonly #levels: Record<Resource, Level> = { memory: 'ok', disk: 'ok' };
  #status: SpaceStatus = 'ok';
  #voters: readonly Voter[] = [];
  #rejectsGrowth = false;
  /**
   * True if the state kept growing after its budget ran out. Reporting "full" earlier would raise NOSPACE and block the
   * write that Kubernetes needs before it compacts.
   */
  #hasOutgrownMemory = false;
  /** A client has tried to add data since the last tick. */
  #sawWriteRequest = false;
  #unmeasuredBytes = Number.POSITIVE_INFINITY;
  #measuredIndex = 0;
  #stateBytes = 0;
  #atLastTick = { stateBytes: Number.POSITIVE_INFINITY, keys: 0, puts: 0 };
  #logged = { ...this.#levels, rejectsGrowth: false };

  constructor(budget: MemoryPlan, deps: ResourceMonitorDeps) {
    this.budget = budget;
    this.#deps = deps;
    this.#reports = new PressureReports(deps);
    this.#alarm = new SpaceAlarm(deps, () => this.#logAlarm());
  }

  /** The current memory limit for watchers. Low enough that their borrowing never causes new keys to be rejected. */
  get watcherBytesMax(): number {
    const { watcherBytesMax, reservedWatcherBytes, stateBytes } = this.budget;
    return Math.min(watcherBytesMax, reservedWatcherBytes + Math.max(0, lentShareMax * stateBytes - this.#stateBytes));
  }

  /** What is left of the state's budget after the watchers have borrowed from it. */
  get #stateBytesMax(): number {
    return this.budget.stateBytes - Math.max(0, this.#deps.hub.memoryBytes - this.budget.reservedWatcherBytes);
  }

  /** The database size at which this member would become low. Reported as the quota if none is configured. */
  get estimatedQuotaBytes(): number {
    return estimateSizeLimit(this.#deps.store.values, this.#stateBytes, unreservedShare * this.#stateBytesMax);
  }

  /** Whether the next writes may raise NOSPACE, if the quorum needs this member. */
  get isFull(): boolean {
    return this.#levels.memory === 'full' || this.#levels.disk === 'full' || isFull({ status: this.#status });
  }

  /** Returns the status that voter `id` last reported, or `ok` if the report has expired. */
  reportedBy(id: MemberId): SpaceStatus | undefined {
    return this.#reports.voters('ok', 0).find((voter) => voter.id === id)?.status;
  }

  /** Whether the other voters that are connected, and do not wait for space, form a quorum. */
  get canOthersCommit(): boolean {
    return hasQuorum(this.#reports.voters('waiting', 0), ({ status }) => status !== 'waiting');
  }

  /** Records a write request, remeasures if due, and returns true if new keys must be rejected. */
  checkGrowthBlocked(requestBytes: number): boolean {
    this.#sawWriteRequest = true;
    this.#unmeasuredBytes += requestBytes;
    if (this.#rejectsGrowth || this.#unmeasuredBytes > unmeasuredBytesMax) this.#measure();
    return this.#rejectsGrowth;
  }

  /** Called when a request exceeds the quota, or the space on a disk that the quorum needs. NOSPACE may follow. */
  onOutOfSpace(limit: 'quota' | 'disk'): void {
    const { background, member } = this.#deps;
    if (limit === 'quota') background.quotaExceeded();
    // If the only reason is an absent voter, the leader decides, because it may still reach that voter.
    // A learner's disk never counts.
    else if (areMostLow(this.#voters) && this.#voters.some(({ id }) => id === member.memberId))
      this.#alarm.raise(member.memberId);
  }

  /** Records a peer's pressure report. Returns false if the cluster has no such member. */
  onPeerReport(idInHex: string, report: SpaceStatus): boolean {
    this.#unmeasuredBytes = Number.POSITIVE_INFINITY;
    return this.#reports.onReport(idInHex, report);
  }

  /** Near a limit, measures after each turn that applied entries, because peers' writes bypass admission. */
  endTurn(): void {
    const { memory, disk } = this.#levels;
    const isNearLimit = memory !== 'ok' || disk !== 'ok';
    if (isNearLimit && this.#deps.member.applied !== this.#measuredIndex) this.#measure();
  }

  tick(): void {
    this.#updateMemoryLimit();
    this.#measure();
    this.#logChanges();
  }

  /** Raises or disarms NOSPACE, based on the last `tick`'s measurements. */
  checkAlarm(): void {
    const { store } = this.#deps;
    const before = this.#atLastTick;
    const now = { stateBytes: this.#stateBytes, keys: store.index.liveKeys, puts: store.counters.puts };
    this.#atLastTick = now;
    // A deletion adds a tombstone, and so takes memory until the next compaction. It must not count as growth.
    const hasGrown = now.stateBytes > before.stateBytes && now.keys >= before.keys;
    this.#hasOutgrownMemory = this.#levels.memory === 'full' && (this.#hasOutgrownMemory || hasGrown);
    const hasAppliedWrite = hasGrown || now.puts !== before.puts;
    this.#alarm.raiseIfFull(this.#voters, this.#sawWriteRequest || hasAppliedWrite);
    this.#sawWriteRequest = false;
    this.#alarm.disarmIfRecovered(() => this.#reports.voters(this.#status, reportGraceMs));
  }

  #updateMemoryLimit(): void {
    const limitBytes = this.#deps.memoryLimitBytes();
    if (limitBytes === this.budget.limitBytes) return;
    Object.assign(this.budget, memoryPlanOf({ ...this.budget, memoryLimitBytes: limitBytes }));
    this.#deps.log.info('the memory limit has changed', {
      'memory-limit-bytes': limitBytes,
      'state-budget-bytes': this.budget.stateBytes,
    });
  }

  #measure(): void {
    const { store, mode, counters, member, alarms } = this.#deps;
    const { space } = store.values;
    const own = this.#levels;
    this.#unmeasuredBytes = 0;
    this.#measuredIndex = member.applied;
    // A restore needs disk space, so measuring goes on during one. The size of the state is unknown until it ends.
    if (mode.current !== 'restoring') this.#stateBytes = stateBytesOf(this.#deps);
    const stateBytesMax = this.#stateBytesMax;
    own.memory = levelOf(memoryHeadroomOf(this.#stateBytes, stateBytesMax), own.memory);
    own.disk = levelOf(space?.headroom ?? Number.POSITIVE_INFINITY, own.disk);
    const voters = this.#reports.voters('ok', -absenceMsMax);
    const isExhausted = this.#hasOutgrownMemory || space?.isExhausted === true;
    // During NOSPACE, the margin does not count as free space. Otherwise this member could stop reporting itself as
    // full as soon as another voter reconnects, and the alarm would end before that voter can replicate.
    const keepsMargin = isExhausted || alarms.noSpace || mustKeepMargin(member.memberId, voters);
    this.#status = ownStatusOf({ ...own, isExhausted, keepsMargin, isWaiting: space?.isWaiting === true });
    this.#voters = withStatus(voters, member.memberId, this.#status);
    this.#rejectsGrowth = clusterStatusOf(this.#voters) !== 'ok';
    const isVoter = voters.some(({ id }) => id === member.memberId);
    this.#reports.send(isVoter ? this.#status : 'ok');
    if (space !== undefined) space.mayUseReserve = !isVoter || !keepsMargin || mayUseReserve(member.memberId, voters);
    counters.stateBytes = this.#stateBytes;
    counters.stateBudgetBytes = Number.isFinite(stateBytesMax) ? stateBytesMax : 0;
    counters.memoryPressure = levels.indexOf(own.memory);
    counters.diskPressure = levels.indexOf(own.disk);
    counters.rejectsGrowth = Number(this.#rejectsGrowth);
  }

  #logAlarm(): void {
    const { log, store } = this.#deps;
    if (this.#hasOutgrownMemory)
      log.warn('the data fills the memory limit; raising alarm', { 'memory-limit-bytes': this.budget.limitBytes });
    else log.warn('the disk is nearly full; raising alarm', store.values.space?.shortage);
  }

  #logChanges(): void {
    const { log } = this.#deps;
    const [before, now] = [this.#logged, { ...this.#levels, rejectsGrowth: this.#rejectsGrowth }];
    this.#logged = now;
    if (before.memory === 'ok' && now.memory !== 'ok')
      log.warn('the data is close to filling the memory limit', {
        'state-bytes': this.#stateBytes,
        'state-budget-bytes': this.budget.stateBytes,
        'memory-limit-bytes': this.budget.limitBytes,
      });
    if (before.disk === 'ok' && now.disk !== 'ok') log.warn('the disk is running out of space');
    if (now.rejectsGrowth && !before.rejectsGrowth)
      log.warn('a member is low on memory or disk space; refusing new keys', {
        ...this.#levels,
        'low-peer-ids': this.#voters.flatMap(({ id, status }) => (status === 'ok' ? [] : idToHex(id))),
      });
    if (before.rejectsGrowth && !now.rejectsGrowth) log.info('accepting new keys again');
  }
}
