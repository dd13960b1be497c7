/**
 * Measures this member's memory and disk, and carries out what `pressure.ts` decides.
 *
 * Rule: only requests that have not been proposed yet are affected. A committed entry is applied whatever it takes.
 */
import type { Mode } from '../ports/mode.js';
import type { ServerCounters } from '../../base/counters.js';
import { idToHex } from '../../base/ids.js';
import { type MemoryPlan, memoryPlanOf } from '../config/memory-plan.js';
import {
  areMostLow,
  clusterRoomOf,
  hasQuorum,
  type Level,
  levelOf,
  levels,
  mayFill,
  memoryHeadroomOf,
  ownRoomOf,
  type Resource,
  type Room,
  unreservedShare,
  type Voter,
  withRoom,
} from './pressure.js';
import { type PressureReportParts, PressureReports, type Report } from './pressure-reports.js';
import { SpaceAlarm, type SpaceAlarmParts } from './space-alarm.js';
import { type SizedState, sizeAtRefusal, stateBytesOf } from './state-size.js';

/** Between two ticks, it measures again after requests of this cost. */
const unmeasuredCostMax = 128 << 10;
const lentShareMax = 0.75;
/** A voter that restarts is counted on for this long, unless it was full. */
const absenceMsMax = 10_000;
/** A voter that has been connected for this long has had time to report. */
const reportedMs = 2000;

export type ResourceMonitorParts = SizedState &
  PressureReportParts &
  SpaceAlarmParts & {
    readonly member: { readonly applied: number };
    readonly hub: { readonly memoryBytes: number };
    readonly mode: Pick<Mode, 'current'>;
    readonly background: { quotaExceeded(): void };
    readonly counters: ServerCounters;
    readonly memoryLimitBytes: () => number;
  };

export class ResourceMonitor {
  /** It changes in place when the memory limit does. */
  readonly budget: MemoryPlan;
  readonly #parts: ResourceMonitorParts;
  readonly #reports: PressureReports;
  readonly #alarm: SpaceAlarm;
  readonly #levels: Record<Resource, Level> = { memory: 'ok', disk: 'ok' };
  #room: Room = 'ok';
  #voters: readonly Voter[] = [];
  #refusesGrowth = false;
  /** The state has grown while the memory was full. Until then, Kubernetes can write its marker and compact. */
  #hasOutgrownMemory = false;
  /** A client has tried to add data since the last tick. */
  #wasAsked = false;
  #unmeasuredCost = Number.POSITIVE_INFINITY;
  #measuredIndex = 0;
  #stateBytes = 0;
  #atLastTick = { stateBytes: Number.POSITIVE_INFINITY, keys: 0, puts: 0 };
  #logged = { ...this.#levels, refusesGrowth: false };

  constructor(budget: MemoryPlan, parts: ResourceMonitorParts) {
    this.budget = budget;
    this.#parts = parts;
    this.#reports = new PressureReports(parts);
    this.#alarm = new SpaceAlarm(parts, () => this.#logAlarm());
  }

  /** The memory that watchers may take now. They never borrow so much that new keys are refused. */
  get watcherBytes(): number {
    const { watcherBytes, ownWatcherBytes, stateBytes } = this.budget;
    return Math.min(watcherBytes, ownWatcherBytes + Math.max(0, lentShareMax * stateBytes - this.#stateBytes));
  }

  /** What is left of the state's budget after the watchers have borrowed from it. */
  get #stateBytesMax(): number {
    return this.budget.stateBytes - Math.max(0, this.#parts.hub.memoryBytes - this.budget.ownWatcherBytes);
  }

  /** The size of the database at which this member would be low. It is reported in place of a quota that is not set. */
  get estimatedQuotaBytes(): number {
    return sizeAtRefusal(this.#parts.store.values, this.#stateBytes, unreservedShare * this.#stateBytesMax);
  }

  /** Whether the connected voters that can write form a quorum without this member. */
  get canOthersCommit(): boolean {
    return hasQuorum(this.#reports.survey('waiting', 0), ({ room }) => room !== 'waiting');
  }

  /** Whether only updates of what exists may be proposed now. `cost` is that of the request at hand. */
  refusesGrowth(cost: number): boolean {
    this.#wasAsked = true;
    this.#unmeasuredCost += cost;
    if (this.#refusesGrowth || this.#unmeasuredCost > unmeasuredCostMax) this.#measure();
    return this.#refusesGrowth;
  }

  /** A request was refused, because it exceeds the quota or a disk that the quorum needs. NOSPACE may follow. */
  outOfSpace(limit: 'quota' | 'disk'): void {
    const { background, member } = this.#parts;
    if (limit === 'quota') background.quotaExceeded();
    // If the only reason is an absent voter, the leader decides, because it may still reach that voter.
    else if (areMostLow(this.#voters)) this.#alarm.raise(member.memberId);
  }

  /** A peer has sent a report. Returns false if the cluster has no such member. */
  reported(idInHex: string, report: Report): boolean {
    this.#unmeasuredCost = Number.POSITIVE_INFINITY;
    return this.#reports.received(idInHex, report);
  }

  /** A follower gets its writes from the leader, so near a limit it must not wait for the next tick to report. */
  endTurn(): void {
    const { memory, disk } = this.#levels;
    if ((memory !== 'ok' || disk !== 'ok') && this.#parts.member.applied !== this.#measuredIndex) this.#measure();
  }

  tick(): void {
    this.#followMemoryLimit();
    this.#measure();
    this.#logChanges();
  }

  /** Raises or ends NOSPACE by what the last `tick` has measured. It needs the store. */
  checkAlarm(): void {
    const { store } = this.#parts;
    const before = this.#atLastTick;
    const now = { stateBytes: this.#stateBytes, keys: store.index.liveKeys, puts: store.counters.puts };
    this.#atLastTick = now;
    // A deletion takes memory too, but is the way out.
    const hasGrown = now.stateBytes > before.stateBytes && now.keys >= before.keys;
    this.#hasOutgrownMemory = this.#levels.memory === 'full' && (this.#hasOutgrownMemory || hasGrown);
    this.#alarm.raiseIfFull(this.#voters, this.#wasAsked || hasGrown || now.puts !== before.puts);
    this.#wasAsked = false;
    this.#alarm.endIfRoom(() => this.#reports.survey(this.#room, reportedMs));
  }

  #followMemoryLimit(): void {
    const limitBytes = this.#parts.memoryLimitBytes();
    if (limitBytes === this.budget.limitBytes) return;
    Object.assign(this.budget, memoryPlanOf({ ...this.budget, memoryLimitBytes: limitBytes }));
    this.#parts.log.info('the memory limit has changed', {
      'memory-limit-bytes': limitBytes,
      'state-budget-bytes': this.budget.stateBytes,
    });
  }

  #measure(): void {
    const { store, mode, counters, member } = this.#parts;
    const { space } = store.values;
    const own = this.#levels;
    this.#unmeasuredCost = 0;
    this.#measuredIndex = member.applied;
    // A restore needs disk space, so measuring goes on during one. The size of the state is unknown until it ends.
    if (mode.current !== 'restoring') this.#stateBytes = stateBytesOf(this.#parts);
    const stateBytesMax = this.#stateBytesMax;
    own.memory = levelOf(memoryHeadroomOf(this.#stateBytes, stateBytesMax), own.memory);
    own.disk = levelOf(space?.headroom ?? Number.POSITIVE_INFINITY, own.disk);
    const voters = this.#reports.survey('ok', -absenceMsMax);
    const isExhausted = this.#hasOutgrownMemory || space?.isExhausted === true;
    this.#room = ownRoomOf({ ...own, isExhausted, isWaiting: space?.isWaiting === true });
    this.#voters = withRoom(voters, member.memberId, this.#room);
    this.#refusesGrowth = clusterRoomOf(this.#voters) !== 'ok';
    const isVoter = voters.some(({ id }) => id === member.memberId);
    this.#reports.tell(isVoter ? this.#room : 'ok', this.#refusesGrowth);
    if (space !== undefined) space.mayFill = !isVoter || mayFill(member.memberId, voters);
    counters.stateBytes = this.#stateBytes;
    counters.stateBudgetBytes = Number.isFinite(stateBytesMax) ? stateBytesMax : 0;
    counters.memoryPressure = levels.indexOf(own.memory);
    counters.diskPressure = levels.indexOf(own.disk);
    counters.refusesGrowth = Number(this.#refusesGrowth);
  }

  #logAlarm(): void {
    const { log, store } = this.#parts;
    if (this.#hasOutgrownMemory)
      log.warn('the data fills the memory limit; raising alarm', { 'memory-limit-bytes': this.budget.limitBytes });
    else log.warn('the disk is nearly full; raising alarm', store.values.space?.shortage);
  }

  #logChanges(): void {
    const { log } = this.#parts;
    const [before, now] = [this.#logged, { ...this.#levels, refusesGrowth: this.#refusesGrowth }];
    this.#logged = now;
    if (before.memory === 'ok' && now.memory !== 'ok')
      log.warn('the data is close to filling the memory limit', {
        'state-bytes': this.#stateBytes,
        'state-budget-bytes': this.budget.stateBytes,
        'memory-limit-bytes': this.budget.limitBytes,
      });
    if (before.disk === 'ok' && now.disk !== 'ok') log.warn('the disk is running out of space');
    if (now.refusesGrowth && !before.refusesGrowth)
      log.warn('a member is low on memory or disk space; refusing new keys', {
        ...this.#levels,
        'low-peer-ids': this.#voters.flatMap(({ id, room }) => (room === 'ok' ? [] : idToHex(id))),
      });
    if (before.refusesGrowth && !now.refusesGrowth) log.info('accepting new keys again');
  }
}
