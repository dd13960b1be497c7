/**
 * An operator wipes, restores, swaps or clones volumes. Members then start and stop in a random order, while clients
 * read and write. Every process starts through the production driver. Its first starts fail to bind a port, or crash
 * after one of their writes, and its start script may then omit the `--initial-*` flags.
 *
 *     found the cluster -> one member lags -> mistakes -> starts and stops -> the right volumes come back
 *
 * No member may take part on a wrong volume, and the founders must make one cluster. Every other start must pass, and no
 * read may lack an acknowledged write. Only a wiped member that lists only itself may serve, until its old peers call.
 *
 * The other mistakes that no member can notice are not drawn: one volume with data always remains, and knows who has
 * run. `incidents.ts` rolls volumes back.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { text, utf8 } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { encodeMember, type Member } from '../../cluster/member.js';
import { quorumOf } from '../../cluster/readiness.js';
import { memoryStorage, type Storage } from '../../disk/storage.js';
import { RangeRequestSchema, RangeResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { Opened } from '../../host/bootstrap/start-driver.js';
import { buckets } from '../../mvcc/buckets.js';
import { assert } from '../checkers/checker.js';
import type { Machine } from '../machine/machine.js';
import { founder } from '../machine/placement.js';
import type { Launch } from '../machine/process-start.js';
import { memberFolder } from '../machine/repairs.js';
import { PeerPorts } from '../network/peer-ports.js';
import { IncidentCluster } from './incident-cluster.js';
import { crashAfter, flagsOf, type StartScript, startScripts } from './start-script.js';

const mistakes = ['wiped', 'wipedAlone', 'restoredTwice', 'swapped', 'cloned'] as const;
type Mistake = (typeof mistakes)[number];

/** The planted bugs, each with the violation that reports it. */
export const mistakePlants = {
  /** A majority of empty members founds a cluster. */
  absentIgnored: [/takes part although it is wiped$/],
  /** A founder that lists only itself does not listen for its old peers. */
  callersIgnored: [/takes part although it is wipedAlone$/],
  /** A restored member starts if its peers are silent. */
  restoreNotAwaited: [/takes part although it is restoredTwice$/],
  /** A directory is not compared with the flags. */
  copyNotChecked: [/takes part although it is (swapped|cloned)$/],
  /** `member` is created before the plan is recorded, so a failed first start leaves no trace of its cluster. */
  planRecordedLate: [/founds a second cluster$/, /takes part although it is wiped$/],
  /** Only the process that founds a cluster of one stops for callers. */
  probationForgotten: [/takes part although it is wipedAlone$/],
} as const;
export type MistakePlant = keyof typeof mistakePlants;

export const noMistakeTotals = () => ({
  wiped: 0,
  wipedAlone: 0,
  restoredTwice: 0,
  swapped: 0,
  cloned: 0,
  /** Runs in which the mistakes hit a majority. */
  majorities: 0,
  /** Starts that were interrupted after a write, or failed to bind a port. */
  crashes: 0,
  failedBinds: 0,
  startsWithoutFlags: 0,
  rejected: 0,
  /** Sole founders that a call has stopped while they ran. */
  stoppedLate: 0,
  reads: 0,
});
export type MistakeTotals = ReturnType<typeof noMistakeTotals>;

const steps = 40;
const dialMs = 100;
/** Random crashes come within this many writes, which is more than a first start makes. */
const writesMax = 80;
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const memberOf = ({ world }: Machine): Member => world.placement.own;
const urlOf = (member: Member): string => member.peerUrls.join();

export async function simulateMistakes(seed: number, totals: MistakeTotals, plant?: MistakePlant): Promise<void> {
  const run = new MistakeRun(new IncidentCluster(new Random(seed), 'none'), totals, { plant });
  await run.found();
  await run.makeMistakes();
  for (let i = 0; i < steps; i++) await run.step();
  await run.undoMistakes();
}

/**
 * Crashes the first process on each empty disk after its first write, in the next run after its second, and so on, with
 * every start script. The disks are those of the founders, and of a wiped member that lists only itself.
 */
export async function simulateCrashes(seed: number, totals: MistakeTotals): Promise<void> {
  for (const script of startScripts)
    for (let writes = 1, before = -1; totals.crashes > before; writes++) {
      before = totals.crashes;
      const run = new MistakeRun(new IncidentCluster(new Random(seed + writes), 'none'), totals, { script, writes });
      await run.found();
      await run.wipeAfterOutage();
      await run.undoMistakes();
    }
}

interface RunOptions {
  readonly plant?: MistakePlant | undefined;
  /** By default, each member has a random script. */
  readonly script?: StartScript;
  /** The first process on each disk crashes after this many writes. By default, faults are random. */
  readonly writes?: number;
}

/** What is mounted at a member's address. */
interface Volume {
  readonly machine: Machine;
  readonly mistake: Mistake | undefined;
  script: StartScript;
  starts: number;
  /** Whether a peer has called the current server. */
  wasCalled: boolean;
  wasRejected: boolean;
  /** Whether the crash that was planned for the current process has happened. */
  hasCrashed: () => boolean;
}

class MistakeRun {
  readonly #written: string[] = [];
  readonly #ports: PeerPorts;
  /** The volume at the address of each voter. */
  readonly #volumes = new Map<Machine, Volume>();

  constructor(
    private readonly cluster: IncidentCluster,
    private readonly totals: MistakeTotals,
    private readonly options: RunOptions,
  ) {
    this.#ports = new PeerPorts(cluster.schedule, cluster.random.fork());
    for (const voter of cluster.voters) this.#mount(voter, undefined);
    this.#dial();
  }

  /** Starts the founders in a random order. All of them must get in. */
  async found(): Promise<void> {
    const { cluster } = this;
    for (const machine of cluster.random.shuffle([...cluster.voters])) {
      cluster.start([machine]);
      await cluster.run(cluster.random.pick([0, 20, 200, 1500]));
    }
    await this.#untilAllServe();
    this.#written.push(...(await cluster.write(3)));
  }

  async makeMistakes(): Promise<void> {
    const { cluster, totals } = this;
    const { random, voters } = cluster;
    const [lagging, ...others] = random.shuffle([...voters]);
    if (lagging !== undefined && !random.oneIn(4)) cluster.stop([lagging]);
    this.#written.push(...(await cluster.write(1 + random.below(8))));
    const victims = others.slice(0, 1 + random.below(others.length));
    const quorum = quorumOf(voters.length);
    const common = random.oneIn(2) ? random.pick(mistakes) : undefined;
    if (victims.length >= quorum) totals.majorities++;
    const isOutage = random.oneIn(2);
    cluster.stop(isOutage ? voters : victims);
    for (const [i, victim] of victims.entries()) {
      const drawn = common ?? random.pick(mistakes);
      // To restore a majority is to go back to the backup on purpose.
      const volume = this.#mount(victim, drawn === 'restoredTwice' && i + 1 >= quorum ? 'wiped' : drawn);
      if (isOutage && volume.mistake === 'wipedAlone' && random.oneIn(2)) await this.#bootFirst(volume);
    }
  }

  /** After a power failure, a wiped member that lists only itself comes up before its peers. */
  async wipeAfterOutage(): Promise<void> {
    const { cluster } = this;
    const victim = cluster.random.pick(cluster.voters);
    cluster.stop(cluster.voters);
    const volume = this.#mount(victim, 'wipedAlone');
    await this.#bootFirst(volume);
    cluster.start(cluster.voters.filter((voter) => voter !== victim));
    await cluster.until('the wiped member stops', () => volume.wasRejected);
  }

  async step(): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const { machine, mistake } = random.pick([...this.#volumes.values()]);
    if (random.oneIn(8)) cluster.stop([machine]);
    else if (!machine.up) cluster.start([machine]);
    else if (mistake === undefined && (await this.#read(machine))) this.#written.push(...(await this.#write(machine)));
    await cluster.run(random.pick([20, 200, 1500]));
  }

  /** The volumes were only misplaced, and the rejected starts must have left them usable. */
  async undoMistakes(): Promise<void> {
    const { cluster } = this;
    for (const [voter, { machine, mistake }] of this.#volumes) {
      if (mistake === undefined) continue;
      cluster.stop([machine]);
      this.#mount(voter, undefined);
    }
    cluster.start(cluster.voters);
    await this.#untilAllServe();
    // A crash that was planned after the last write of a start would come during the reads.
    for (const { world } of cluster.voters) world.disk.crashAtCall = Number.POSITIVE_INFINITY;
    for (const machine of cluster.voters) {
      await cluster.leader();
      assert((await this.#read(machine)) || (await this.#read(machine)), () => `${machine.describe()} serves no read`);
    }
    assert(!cluster.isAlarmed, () => 'an alarm was raised');
  }

  #untilAllServe(): Promise<void> {
    return this.cluster.until('all members serve', () => this.cluster.voters.every(({ isServing }) => isServing));
  }

  /** Lets a sole founder serve, and restart, while nobody calls it. */
  async #bootFirst({ machine }: Volume): Promise<void> {
    const { cluster } = this;
    for (let starts = 1 + cluster.random.below(3); starts > 0; starts--) {
      cluster.stop([machine]);
      cluster.start([machine]);
      await cluster.until('the sole founder serves', () => machine.isServing);
    }
  }

  /** Puts a volume at the address of `voter`, which must be stopped. Without a mistake, that is its own. */
  #mount(voter: Machine, mistake: Mistake | undefined): Volume {
    const { cluster, options, totals } = this;
    const isOwn = mistake === undefined || mistake === 'swapped' || mistake === 'cloned';
    const machine = isOwn ? voter : cluster.standIn(memberOf(voter));
    const script = options.script ?? cluster.random.pick(startScripts);
    const volume = {
      machine,
      mistake,
      script,
      starts: 0,
      wasCalled: false,
      wasRejected: false,
      hasCrashed: () => false,
    };
    if (mistake !== undefined) totals[mistake]++;
    machine.launch = () => this.#launch(volume);
    this.#volumes.set(voter, volume);
    return volume;
  }

  #launch(volume: Volume): Launch {
    const { cluster, totals } = this;
    const { plant } = this.options;
    const { machine, mistake, script } = volume;
    const { disk } = machine.world;
    const founders = cluster.voters.map(memberOf);
    const isMisplaced = (mistake === 'swapped' || mistake === 'cloned') && plant !== 'copyNotChecked';
    const own = isMisplaced ? this.#otherPlace(volume) : memberOf(machine);
    const flags = flagsOf(script, disk, own, mistake === 'wipedAlone' || mistake === 'cloned' ? [own] : founders);
    if (flags.isDefaultCluster) totals.startsWithoutFlags++;
    if (plant === 'probationForgotten' && disk.peek(`${memberFolder}/founded`))
      disk.removeNow(`${memberFolder}/founded`);
    volume.wasCalled = false;
    return {
      schedule: cluster.schedule,
      ports: this.#ports,
      flags: { ...flags, allowsAbsent: plant === 'absentIgnored' && mistake === 'wiped' },
      // The member whose place it has taken may be running too, so nobody reaches it.
      listenUrl: isMisplaced ? 'http://elsewhere:2380' : urlOf(own),
      failsToBind: this.#planFaults(volume),
      skipsPlan: plant === 'planRecordedLate',
      storage: mistake === 'restoredTwice' ? this.#restoredStorage(own, founders) : undefined,
      onOpened: (opened) => this.#onOpened(volume, opened),
      onRejected: (error) => this.#onRejected(volume, error),
    };
  }

  /** Returns the name and URL under which a swapped or cloned volume is started. */
  #otherPlace({ machine, mistake }: Volume): Member {
    const { random, voters } = this.cluster;
    if (mistake === 'cloned') return founder(random.pick(['clone', memberOf(machine).name]), 'http://clone:2380');
    return memberOf(random.pick(voters.filter((voter) => voter !== machine)));
  }

  /** Lets some of the first processes on a volume crash. Returns true if this one fails to bind a port instead. */
  #planFaults(volume: Volume): boolean {
    const { random } = this.cluster;
    const { writes } = this.options;
    if (volume.hasCrashed()) this.totals.crashes++;
    volume.hasCrashed = () => false;
    const isFaulty = ++volume.starts <= (writes === undefined ? 3 : 1) && (writes !== undefined || random.oneIn(2));
    if (!isFaulty || (writes !== undefined && volume.mistake === undefined && this.#written.length > 0)) return false;
    if (writes === undefined && random.oneIn(4)) {
      this.totals.failedBinds++;
      return true;
    }
    const { machine } = volume;
    const count = writes ?? 1 + random.below(random.pick([10, writesMax]));
    volume.hasCrashed = crashAfter(machine.world.disk, count, () => !machine.isServing);
    return false;
  }

  #onOpened({ machine, mistake, wasRejected }: Volume, { storage }: Opened): void {
    const { name } = memberOf(machine);
    const mayServe = mistake === undefined || (mistake === 'wipedAlone' && !wasRejected);
    assert(mayServe, () => `${name} takes part although it is ${mistake}`);
    const isSame = storage.identity.clusterId === machine.world.placement.clusterId;
    assert(isSame || mistake !== undefined, () => `${name} founds a second cluster`);
  }

  #onRejected(volume: Volume, { message }: Error): void {
    const { machine, mistake, script } = volume;
    // The crash has left only a sign that there was a plan. The operator follows the advice, and passes the flags.
    if (script === 'whileEmpty' && message.includes('still looking for its cluster')) {
      volume.script = 'always';
      return;
    }
    assert(mistake !== undefined, () => `${memberOf(machine).name} is rejected: ${message}`);
    volume.wasRejected = true;
    this.totals[machine.host === undefined ? 'rejected' : 'stoppedLate']++;
    this.cluster.down.add(machine);
  }

  /** What a restore of the backup from which the cluster once began leaves: its founders, who have not run yet. */
  #restoredStorage(own: Member, founders: readonly Member[]): Storage {
    const [{ world }] = this.cluster.voters as [Machine];
    const storage = memoryStorage({ memberId: own.id, clusterId: world.placement.clusterId });
    for (const member of founders)
      storage.values.setRecord(buckets.members, utf8(idToHex(member.id)), encodeMember(member));
    const log = storage.takeRecovered();
    const term = this.options.plant === 'restoreNotAwaited' ? 2 : 1;
    const index = founders.length;
    const hardState = { term, vote: own.id, commit: index };
    return { ...storage, takeRecovered: () => ({ ...log, snapshot: { ...log.snapshot, index, term }, hardState }) };
  }

  /** Each running member keeps dialing the peers that are not connected to it. */
  #dial(): void {
    const { schedule, voters } = this.cluster;
    schedule.after(dialMs, () => this.#dial());
    for (const [voter, volume] of this.#volumes) {
      const { machine, mistake } = volume;
      if (!machine.up || voter.host !== undefined) continue;
      const callers = voters.filter(({ host }) => host?.assembled.members.member(voter.id) !== undefined);
      const isSplit = machine.isServing && volume.wasCalled;
      assert(!isSplit, () => `${memberOf(voter).name} takes part although it is ${mistake}`);
      volume.wasCalled ||= callers.length > 0 && machine.host !== undefined;
      if (this.options.plant === 'callersIgnored') continue;
      for (const caller of callers)
        this.#ports.call(urlOf(memberOf(voter)), { ...memberOf(caller), clusterId: caller.world.placement.clusterId });
    }
  }

  /** Writes a key, unless the cluster has lost its leader since `machine` has served a read. */
  async #write(machine: Machine): Promise<string[]> {
    const hasLeader = machine.isServing && this.cluster.voters.some(({ host }) => host?.assembled.member.isLeader);
    return hasLeader ? this.cluster.write(1) : [];
  }

  /** Returns whether the member serves a linearizable read, which must have every acknowledged write. */
  async #read(machine: Machine): Promise<boolean> {
    const call = this.cluster.call(machine, 'KV/Range', RangeRequestSchema, everything);
    await this.cluster.within(3000, () => call?.ended !== false);
    const [response] = call?.status?.code === 0 ? call.sent : [];
    if (response === undefined) return false;
    const values = new Set(fromBinary(RangeResponseSchema, response).kvs.map(({ value }) => text(value)));
    const missing = this.#written.filter((value) => !values.has(value));
    assert(missing.length === 0, () => `a read on ${machine.describe()} lacks ${missing.join(', ')}`);
    this.totals.reads++;
    return true;
  }
}
