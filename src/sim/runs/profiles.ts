/**
 * Profiles for cluster runs. The seed selects a profile, which generates the run's plan.
 *
 * With all faults at once, a cluster spends its time recovering, and never stays in one condition for long. So each
 * profile but `broad` names a condition, and has only the faults and workloads that bring it about or matter in it.
 */
import { Random } from '../../base/random.js';
import { sliceCost } from '../../base/tasks/work.js';
import type { MemberOptions } from '../../member/config/options.js';
import { hasQuotas } from '../checkers/quota-usage.js';
import type { OperatorPlan } from '../clients/operator.js';
import { isOrdinary, ordinaryOptions } from '../clients/ordinary-client.js';
import { drawFaultKinds, type FaultKind } from '../faults/fault-injector.js';
import { allTriggerPoints, type FaultTrigger, type TriggerPoint } from '../faults/fault-triggers.js';
import { storeSizes, type WorldOptions } from '../machine/world.js';
import { usesV2 } from '../v2/users.js';
import type { WorkloadName } from '../workloads/workloads.js';
import { dividedSizes, drawSizes, drawSizesWith, type Sizes } from './sizes.js';

export interface Plan {
  /** How long faults and load last. */
  readonly ms: number;
  readonly founders: number;
  readonly sizes: Sizes;
  readonly world: Omit<WorldOptions, 'fault' | 'member'>;
  readonly member: Partial<MemberOptions>;
  /** The typical duration of a turn, and the typical network latency. */
  readonly turnMs: number;
  readonly latencyMs: number;
  /** The usual time of a disk call. Each machine draws one of these. */
  readonly diskMs: readonly number[];

  /** The kinds of faults to inject. Listing one several times makes it more likely. */
  readonly faults: readonly FaultKind[];
  readonly faultEveryMs: number;
  readonly triggers: readonly FaultTrigger[];
  /** A process that has ended is started again within one of these times. */
  readonly downMs: readonly number[];
  readonly damagesDisks: boolean;
  /** Nothing fails and clients read at once, so every wait is bounded. See `checkers/waits.ts`. */
  readonly isHealthy: boolean;

  readonly operator: OperatorPlan;
  /** The mean time between two rounds of the random client. */
  readonly requestEveryMs: number;
  readonly workloads: readonly WorkloadName[];
  /** Many clients give up within milliseconds, and try again. */
  readonly givesUpEarly: boolean;
  readonly hasAuth: boolean;
  readonly hasOrdinaryClient: boolean;
  readonly hasV2: boolean;
  /** The learners are read replicas, and the operator keeps adding them up to this many. */
  readonly replicas: number;
  /** The members have three different priorities, and a leader hands over soon. */
  readonly hasPriorities: boolean;
  /** Leaders send snapshots, and drop their log, as etcd does. */
  readonly sendsLikeEtcd: boolean;
}

/** `world` and `member` are merged into the defaults. */
type Profile = (random: Random, seed: number) => Partial<Omit<Plan, 'world'>> & { world?: Partial<Plan['world']> };

const crashes: readonly FaultKind[] = ['kill', 'kill', 'powerFails', 'stop'];
const anyFault: readonly FaultKind[] = [...crashes, 'isolate', 'sleep', 'slowCpu', 'slowDisk', 'takeLead'];
const on = (at: TriggerPoint, kinds: readonly FaultKind[], pauseMs: number): FaultTrigger => ({ at, kinds, pauseMs });
const someOf = <T>(random: Random, all: readonly T[]): T[] => all.filter(() => random.oneIn(2));
/** Picks workloads that create state which the random client seldom does, and which must survive faults. */
const stateWorkloads = (random: Random) =>
  random.pick<WorkloadName[]>([[], ['leaseHolders'], ['leaseHolders'], ['leaseHolders', 'alarms'], ['alarms']]);
const tinyLog = (random: Random) => ({ snapshotCount: 1 + random.below(8), catchUpEntries: random.below(2) });

const profiles = {
  /** Any faults, on any cluster. */
  broad(random, seed) {
    const replicas = seed % 7 === 3 ? 1 + (seed % 3) : 0;
    const ordinary = isOrdinary(seed);
    return {
      ms: random.pick([20_000, 20_000, 60_000]),
      founders: random.pick([3, 3, 3, 3, 5, 5, 5, 1, 2, 4, 7]),
      faults: drawFaultKinds(random),
      faultEveryMs: random.pick([300, 800, 2000, 5000]),
      triggers: random.oneIn(2) ? [on(random.pick(allTriggerPoints), anyFault, 5000)] : [],
      downMs: [200, 2000, 8000],
      operator: { changes: 'any', everyMs: random.pick(replicas > 0 ? [1000, 4000] : [0, 1000, 1500, 4000]) },
      world: { hasQuotas: hasQuotas(seed), ...(ordinary && ordinaryOptions) },
      ...(ordinary && { sizes: drawSizes(random, 64), member: { sliceCost: random.pick([40, 400, sliceCost]) } }),
      hasOrdinaryClient: ordinary,
      hasV2: usesV2(seed),
      replicas,
      hasPriorities: seed % 5 === 3,
      workloads: stateWorkloads(random),
    };
  },

  /** Members apply more slowly than the cluster commits, and the log is too short to wait for them. */
  slowApplying: (random) => ({
    // Keep reads fast, because the scheduler would compensate for slow ones with more apply slices.
    sizes: drawSizesWith(random, { readCost: sliceCost, retainAfterSnapshotMs: 500 }),
    world: tinyLog(random),
    member: { sliceCost: random.pick([1, 16]) },
    faults: ['slowThenAway', 'slowThenAway', 'slowThenAway', ...someOf<FaultKind>(random, ['slowCpu'])],
    faultEveryMs: 500,
    triggers: someOf(random, [on('entryPartlyApplied', crashes, 8000)]),
    operator: { changes: 'learners', everyMs: random.pick([200, 600]) },
    requestEveryMs: 40,
    workloads: random.pick<WorkloadName[]>([[], [], ['longRequests'], ['locks']]),
  }),

  /** Followers keep falling behind the log, and take seconds to install a snapshot while their clients go on. */
  slowInstalls(random) {
    const hasAuth = random.oneIn(4);
    return {
      sizes: drawSizesWith(random, { loadedRevisions: 1, retainAfterSnapshotMs: 500 }),
      latencyMs: random.pick([1, 10, 20]),
      world: { ...tinyLog(random), progressNotifyMs: random.pick([100, 500]), hasQuotas: !hasAuth && random.oneIn(2) },
      faults: ['away', 'away', 'slowThenAway', ...someOf<FaultKind>(random, ['moveLeader', 'kill'])],
      faultEveryMs: 700,
      triggers: [
        on('installBegins', ['slowCpu', 'verySlowCpu', 'verySlowCpu', 'slowDisk'], 0),
        ...someOf(random, [on('installBegins', anyFault, 6000), on('installEnds', anyFault, 6000)]),
      ],
      workloads: [
        'longRequests',
        ...random.pick<WorkloadName[]>([['alarms'], stateWorkloads(random), ['locks'], ['elections']]),
      ],
      givesUpEarly: random.oneIn(3),
      hasAuth,
      hasV2: !hasAuth && random.oneIn(3),
      sendsLikeEtcd: random.oneIn(2),
    };
  },

  /** Leaders come and go, and members restart just after they have done something, with a snapshot every few entries. */
  unstableLeaders: (random) => ({
    ms: 15_000,
    founders: random.pick([3, 3, 5]),
    world: tinyLog(random),
    faults: ['depose', 'depose', 'isolate', 'moveLeader'],
    faultEveryMs: 2000,
    triggers: [
      on('snapshotTaken', crashes, 700),
      ...someOf(random, [on('elected', anyFault, 4000), on('callResponded', crashes, 4000)]),
    ],
    requestEveryMs: random.pick([60, 400, 400]),
    givesUpEarly: !random.oneIn(3),
    workloads: stateWorkloads(random),
  }),

  /** The membership changes all the time, down to one voter. */
  churn: (random) => ({
    founders: random.pick([1, 2, 2, 3]),
    member: { strictReconfigCheck: random.oneIn(6) },
    faults: someOf<FaultKind>(random, ['slowDisk', 'slowCpu', 'moveLeader']),
    faultEveryMs: 3000,
    triggers: [on('membersChange', crashes, random.pick([500, 2000]))],
    operator: { changes: 'downToOne', everyMs: random.pick([150, 400]) },
    workloads: stateWorkloads(random),
  }),

  /** Clients compete for locks and give up early, while commits are delayed. */
  contention: (random) => ({
    founders: random.pick([1, 3, 3, 3]),
    sizes: drawSizesWith(random, { scannedKeys: 1 }),
    turnMs: random.pick([3, 10]),
    requestEveryMs: 200,
    faults: ['slowDisk', ...someOf<FaultKind>(random, ['sleep', 'slowCpu', 'away', 'moveLeader', 'stop'])],
    faultEveryMs: 3000,
    workloads: random.pick<WorkloadName[]>([['locks'], ['elections'], ['elections'], ['locks', 'elections']]),
    givesUpEarly: !random.oneIn(4),
  }),

  /** Users, roles and tokens change while they are in use, and passwords queue for their hashes. */
  authentication: (random) => ({
    founders: random.pick([1, 3, 3, 3]),
    world: { passwordMs: random.pick([5, 60, 150]) },
    faults: someOf<FaultKind>(random, ['slowCpu', 'slowDisk', 'away', 'moveLeader', 'stop']),
    faultEveryMs: 2000,
    workloads: someOf(random, ['locks', 'longRequests', 'leaseHolders']),
    hasAuth: true,
  }),

  /** A healthy cluster whose members are always busy applying. A single member may be as busy with reads. */
  saturation(random) {
    const divisor = random.pick([50, 100]);
    // With busy readers, a member could not also keep up with long reads, or with writes through other members.
    const hasReaders = random.oneIn(3);
    return {
      ms: 15_000,
      founders: hasReaders ? 1 : random.pick([1, 3]),
      sizes: dividedSizes(divisor),
      member: { sliceCost: sliceCost / divisor },
      world: { ...ordinaryOptions, snapshotCount: 100, slowdown: 300 / divisor },
      turnMs: 1,
      workloads: hasReaders ? ['bulkLoad', 'busyReaders'] : ['bulkLoad', 'longRequests', 'locks'],
      isHealthy: true,
    };
  },

  /** A healthy cluster whose members are far apart, or have disks of different speeds. */
  slowCommits: (random) => ({
    ms: 12_000,
    sizes: dividedSizes(1),
    member: { sliceCost },
    world: { ...ordinaryOptions, segmentBytes: 65_536, snapshotCount: 300 },
    ...(random.oneIn(2)
      ? { latencyMs: 120, workloads: ['shortLeases'] }
      : { diskMs: [0.3, 0.3, 10], workloads: someOf<WorkloadName>(random, ['locks', 'elections']) }),
    operator: { changes: 'learners', everyMs: 1000 },
    isHealthy: true,
  }),
} satisfies Record<string, Profile>;

export type ProfileName = keyof typeof profiles;
export const profileNames = Object.keys(profiles) as readonly ProfileName[];

/** The profiles of consecutive seeds. The length is prime, to stay independent of `broad`'s own `seed % n`. */
const mix: readonly ProfileName[] = [...profileNames, 'slowApplying', 'slowInstalls', 'unstableLeaders', 'contention'];

export const profileOf = (seed: number): ProfileName => mix[seed % mix.length] as ProfileName;

export function planOf(seed: number, profile = profileOf(seed)): Plan {
  const random = new Random(seed + 0x30000);
  const base = defaultPlan(random);
  const overrides: ReturnType<Profile> = profiles[profile](random, seed);
  return {
    ...base,
    ...overrides,
    world: { ...base.world, ...overrides.world },
    member: { ...base.member, ...overrides.member },
  };
}

/** A broad run in which disks are damaged too. Such runs are many and short, so they have few keys. */
export function damagePlanOf(seed: number): Plan {
  const random = new Random(seed + 0x40000);
  const { sizes, world, member } = defaultPlan(random);
  const broad = planOf(seed, 'broad');
  return {
    ...broad,
    founders: random.pick([3, 3, 3, 3, 3, 5, 5, 4]),
    sizes,
    world: { ...world, hasQuotas: hasQuotas(seed) },
    member: { ...member, scrubIntervalMs: 1000 },
    damagesDisks: true,
    operator: { ...broad.operator, keepsDisks: !random.oneIn(5) },
    hasOrdinaryClient: false,
  };
}

function defaultPlan(random: Random): Plan {
  return {
    ms: 10_000,
    founders: 3,
    sizes: drawSizes(random),
    world: {
      snapshotCount: 10 + random.below(random.pick([30, 300])),
      catchUpEntries: random.below(random.pick([2, 20, 200])),
      segmentBytes: random.pick([8192, 32_768, 65_536]),
      ...storeSizes(random),
      walsMax: 1 + random.below(3),
      snapshotsMax: 1 + random.below(3),
      compactionBatchLimit: random.pick([5, 1000]),
      diskPace: 3,
      repairs: true,
      hasColdReads: random.oneIn(2),
      progressNotifyMs: random.pick([500, 5000]),
      passwordMs: 20,
    },
    member: defaultOptions(random),
    turnMs: 0,
    latencyMs: 1,
    diskMs: [0.3],
    faults: [],
    faultEveryMs: 0,
    triggers: [],
    downMs: [200, 200, 1000],
    damagesDisks: false,
    isHealthy: false,
    operator: { changes: 'any', everyMs: 0 },
    requestEveryMs: 60,
    workloads: [],
    givesUpEarly: false,
    hasAuth: false,
    hasOrdinaryClient: false,
    hasV2: false,
    replicas: 0,
    hasPriorities: false,
    sendsLikeEtcd: false,
  };
}

function defaultOptions(random: Random): Partial<MemberOptions> {
  return {
    // With little memory, lagging followers are served from the log's files.
    logBytesMax: random.pick([1500, 1 << 24]),
    preVote: !random.oneIn(3),
    strictReconfigCheck: random.oneIn(3),
    fastLeaseKeepAlive: !random.oneIn(3),
    leaseCheckpointMs: random.pick([0, 1000]),
    leaseCheckpointPersist: random.oneIn(2),
    corruptCheckMs: random.pick([0, 3000]),
    compactHashCheckMs: random.pick([0, 2000]),
    hashCheckMs: random.pick([3000, 60_000]),
    scrubIntervalMs: 20_000,
    sliceCost: random.pick([1, 40, 400, sliceCost]),
    commitEntries: random.pick([2, 10_000, 10_000]),
    commitIntervalMs: random.pick([100, 100, 900]),
    autoCompaction: random.pick<MemberOptions['autoCompaction']>([
      undefined,
      { mode: 'periodic', retentionMs: 1500 },
      { mode: 'revision', retention: 20 },
    ]),
  };
}
