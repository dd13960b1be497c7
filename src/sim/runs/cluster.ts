/**
 * A whole cluster of production members in one process, driven by one seed: machines, the network between them, clients
 * and the checker.
 *
 *     safety     every rule holds while anything that can fail does fail
 *     liveness   soon after all faults have ended, there is a leader, all requests are answered, all members and
 *                watches catch up, and all leases end
 */

import { type MemberId, noMember } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { clusterIdOf } from '../../cluster/ids.js';
import { type Member as ClusterMember, encodeContext } from '../../cluster/member.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { PreferredLeader } from '../../member/preferred-leader.js';
import { encodeConfChange } from '../../raft/conf-change-codec.js';
import { storeLease } from '../../v2/marker-leases.js';
import { confChangeType, type Entry } from '../../wire/raftpb/types.js';
import { rule, same } from '../checkers/checker.js';
import { ClusterChecker, clockRateMax } from '../checkers/cluster-checker.js';
import { debtOf } from '../checkers/debt.js';
import { DebtUnderLoad, sampleMs } from '../checkers/debt-under-load.js';
import { Inspection } from '../checkers/inspection.js';
import { hasQuotas } from '../checkers/quota-usage.js';
import { Administrator, storeText } from '../clients/administrator.js';
import { ClientWire, DirectCall, type Metadata, type RunInProcess, type SimCall } from '../clients/calls.js';
import { Clients } from '../clients/clients.js';
import { Operator } from '../clients/operator.js';
import { isOrdinary, ordinaryOptions } from '../clients/ordinary-client.js';
import { type ClusterFault, plant, tamper, worldFault } from '../faults/cluster-faults.js';
import { behaveLikeEtcd } from '../faults/damage-injector.js';
import type { SimHost } from '../machine/host.js';
import { Machine } from '../machine/machine.js';
import type { PeerProcess } from '../machine/peer-process.js';
import { founder } from '../machine/site.js';
import { SimWorld, storeSizes, type WorldOptions } from '../machine/world.js';
import { SimNetwork } from '../network/network.js';
import { Schedule } from '../schedule.js';
import { usesV2, V2Users } from '../v2/users.js';

/** An election takes one or two seconds, and the first one may end without a leader. */
const leaderWithinMs = 20_000;
/** Requests sent while faults are injected time out after some seconds. The rest of the time is for catching up. */
const restWithinMs = 60_000;
/** The maximum number of connections to one process. */
const wiresMax = 2;
/** Each member is asked for this many revisions, and the other members for different ones. */
const revisionsMax = 6;
/** The longest lease ends within this time, because nothing renews leases any more. */
const leasesEndWithinMs = 25_000;

/** In every seventh run, the learners are read replicas, and the operator keeps adding them up to this many. */
const replicasOf = (seed: number): number => (seed % 7 === 3 ? 1 + (seed % 3) : 0);

/** In every fifth run, the members have three different priorities, and a leader hands over soon. */
const hasPriorities = (seed: number): boolean => seed % 5 === 3;
const handOverWaitMs = 200;

export class SimCluster {
  readonly schedule = new Schedule();
  readonly random: Random;
  readonly network: SimNetwork;
  readonly checker: ClusterChecker;
  readonly debt: DebtUnderLoad;
  readonly clients: Clients;
  readonly machines: Machine[] = [];
  /** The members whose removal was requested. */
  readonly removals = new Set<MemberId>();
  readonly counts = {
    starts: 0,
    powerFailures: 0,
    kills: 0,
    diskFailures: 0,
    removed: 0,
    quarantined: 0,
    replicasServing: 0,
  };
  readonly operator: Operator;
  /** How many read replicas the cluster should have. */
  readonly replicas: number;
  /** Those of all processes that have served, if the members have priorities. */
  readonly preferredLeaders: PreferredLeader[] | undefined;
  readonly v2: V2Users | undefined;
  /** Set when no more faults are injected. */
  healing = false;
  /** Set while clients go on after the faults have ended. */
  #isProbing = false;
  readonly #fault: ClusterFault;
  readonly #options: WorldOptions;
  readonly #serving = new Set<SimHost>();
  readonly #wires = new Map<SimHost, ClientWire[]>();
  readonly #founders: readonly ClusterMember[];

  constructor(seed: number, fault: ClusterFault = 'none', repairs = false) {
    this.random = new Random(seed);
    const { random, schedule } = this;
    this.#fault = fault;
    this.replicas = replicasOf(seed);
    this.preferredLeaders = hasPriorities(seed) ? [] : undefined;
    const learnersMax = this.replicas + 1;
    // Runs with damage are many and short.
    const ordinary = isOrdinary(seed) && !repairs;
    const options = worldOptions(random.fork(), fault);
    this.#options = {
      ...options,
      repairs,
      hasQuotas: hasQuotas(seed),
      ...(ordinary && ordinaryOptions),
      member: { ...options.member, servesV2: usesV2(seed), learnersMax },
    };
    this.network = new SimNetwork(schedule, random.fork());
    if (random.oneIn(4)) this.network.unannounced = ['format-4', 'lease-batches', 'bound-proposals'];
    tamper(fault, this.network);
    const nowMs = () => schedule.nowMs;
    this.checker = new ClusterChecker(nowMs);
    this.checker.model.v2.allowLearners(learnersMax);
    this.debt = new DebtUnderLoad(this.checker.model.store);
    this.clients = new Clients(random.fork(), this.checker, nowMs, {
      ordinary,
      open: (host, path, metadata) => this.#open(host, path, metadata),
    });
    this.network.onSend = (from, message) => this.checker.sends(from, message);
    const size = random.pick(repairs ? [3, 3, 3, 3, 3, 5, 5, 4] : [3, 3, 3, 3, 5, 5, 5, 1, 2, 4, 7]);
    this.#founders = Array.from({ length: size }, (_, at) => founder(`m${at + 1}`, `http://m${at + 1}:2380`));
    if (repairs && random.oneIn(4))
      for (const { id } of this.#founders.slice(1 + random.below(2))) this.network.likeEtcd.add(id);
    this.checker.founded(this.#founders.map(foundingEntry));
    for (const own of this.#founders) this.add(own, this.#founders, []);
    for (const machine of this.machines) machine.start();
    this.operator = new Operator(this, !repairs || random.oneIn(5));
    new Administrator(this, seed);
    if (usesV2(seed)) this.v2 = new V2Users(this, seed);
    this.#beat();
    this.#whileLoaded(random.pick([700, 2000, 5000]), () => this.clients.compact());
    this.#whileLoaded(sampleMs, () => {
      for (const machine of this.machines) this.debt.look(machine, this.nowMs);
    });
  }

  /** Processes that serve clients. */
  get serving(): readonly SimHost[] {
    return [...this.#serving];
  }

  get nowMs(): number {
    return this.schedule.nowMs;
  }

  /** The leader with the highest term among the running members. */
  get leader(): Machine | undefined {
    let found: Machine | undefined;
    let term = 0;
    for (const machine of this.machines) {
      const { raft } = machine.host?.assembled.member.node ?? {};
      if (raft?.role !== 'leader' || raft.term <= term) continue;
      found = machine;
      term = raft.term;
    }
    return found;
  }

  machine(id: MemberId): Machine | undefined {
    return this.machines.find((machine) => machine.id === id);
  }

  /** Adds a machine without starting its first process. */
  add(own: ClusterMember, founders: readonly ClusterMember[], known: readonly ClusterMember[]): Machine {
    const { random, schedule, network, checker } = this;
    const clusterId = clusterIdOf(this.#founders.map(({ id }) => id));
    // The network port exists only after the machine has been attached.
    const port = { begin: (host: PeerProcess) => attached.begin(host) };
    const site = { own, clusterId, founders, known, network: port };
    const priority = this.preferredLeaders && { leaderPriority: (this.machines.length % 3) - 1, handOverWaitMs };
    const member = { ...this.#options.member, ...priority, readReplica: own.isLearner && this.replicas > 0 };
    const world = new SimWorld(random.fork(), { ...this.#options, member }, site);
    world.clockRate = clockRateMax - random.below(60) / 1000;
    const machine = new Machine(world, {
      schedule,
      random: random.fork(),
      network,
      checker,
      begun: (host) => {
        this.counts.starts++;
        plant(this.#fault, host, random);
        if (network.likeEtcd.has(own.id)) behaveLikeEtcd(host);
      },
      looked: (host) => this.#looked(host),
      quarantined: (id) => {
        rule(this.removals.has(id), () => 'the data of a member that nobody has removed is set aside');
        this.counts.quarantined++;
      },
      ended: (ended, host, how) => this.#ended(ended, host, how),
    });
    const attached = network.attach(machine);
    this.machines.push(machine);
    return machine;
  }

  async run(ms: number): Promise<void> {
    await this.schedule.run(ms);
  }

  /** Lets time pass until `holds` returns true. */
  async until(holds: () => boolean, what: string, withinMs = restWithinMs): Promise<void> {
    rule(await this.schedule.run(withinMs, holds), () => `timed out waiting for: ${what}\n${this.dump()}`);
  }

  /**
   * Ends all faults, and checks that the cluster recovers completely within a limited time. After damage, only the
   * repaired members are inspected, and the run does not wait for leases to end.
   */
  async heal(): Promise<void> {
    const { network, clients, checker } = this;
    this.healing = true;
    network.openAll();
    Object.assign(network.quality, { latencyMs: 1, lossOneIn: 0, doubleOneIn: 0 });
    for (const machine of this.machines) {
      machine.world.disk.fails = () => undefined;
      machine.world.disk.crashAtCall = Number.POSITIVE_INFINITY;
      machine.world.disk.capacityBytes = Number.POSITIVE_INFINITY;
      machine.world.failingReads = machine.world.readsFailUntilMs = 0;
      machine.diskMs = 0.3;
      machine.diskStallsToMs = 0;
      machine.wake();
      if (!machine.up && !machine.retired) machine.start();
    }
    const isLed = () => this.#members().some(({ host }) => host?.assembled.member.isLeader);
    // An election may need members that have been added but not started yet.
    await this.until(
      () => {
        this.operator.startAdded();
        return isLed();
      },
      'a leader',
      // Damage is proven and repaired first, by one member after the other.
      this.#options.repairs === true ? restWithinMs : leaderWithinMs,
    );
    await this.until(() => this.operator.tidy(), 'a machine for each member');
    // A damaged member may be lost only now, and others cannot halt for their repair until it is removed.
    const answered = () =>
      this.until(
        () => this.operator.tidy() && this.#atRest() && !clients.waiting,
        'clients that have been answered, and members at rest',
      );
    await answered();
    // Members measure their free space once a second, and then tell each other.
    const measuredMs = checker.mayLackSpace ? this.nowMs + 2000 : 0;
    await this.until(() => this.nowMs >= measuredMs && !this.#lacksSpace(), 'the end of all refusals for space');
    await answered();
    await this.#probe();
    await answered();
    await this.until(() => clients.watches.every((watch) => watch.caughtUp), 'watches that have seen all');
    await this.until(() => this.v2?.atRest !== false, 'users of the v2 store that know of all events');
    const settle = () => this.until(() => this.#atRest(), 'members at rest');
    await settle();
    this.#compare();
    const { repairs = false } = this.#options;
    for (const { host, world } of this.#members()) {
      if (host === undefined || (repairs && world.counts.rebuilds === 0)) continue;
      const until = (holds: () => boolean, what: string) => this.until(holds, what);
      const reach = (act: () => void) => this.reach(host, act);
      await new Inspection(host, checker, this.random, { until, settle, reach, revisionsMax }).run();
      await this.v2?.inspect(host, until);
    }
    for (const { host, world } of this.#members()) {
      const debt = () => host && debtOf(host, world);
      rule(await this.schedule.run(restWithinMs, () => debt() === undefined), () => `debt is left at rest: ${debt()}`);
      const left = () => host?.invariants.leftover;
      // A membership change that was lost waits until the operator gives up.
      const isDrained = () => this.operator.tidy() && left() === undefined;
      rule(await this.schedule.run(restWithinMs, isDrained), () => `invariant: ${left()} are left at rest`);
    }
    if (repairs) return;
    const isForV2 = (lease: bigint) => lease >> 48n === storeLease >> 48n;
    await this.until(() => [...checker.model.leases.keys()].every(isForV2), 'the end of all leases', leasesEndWithinMs);
    await this.v2?.endAll((holds, what) => this.until(holds, what));
    await settle();
    this.#compare();
  }

  #lacksSpace(): boolean {
    return (
      this.checker.model.full.size > 0 ||
      this.serving.some(({ assembled }) => assembled.counters.server.refusesGrowth > 0)
    );
  }

  /** Checks that writes succeed again. They go on until the debt has been checked under load, if the faults prevented that. */
  async #probe(): Promise<void> {
    const { checker, debt } = this;
    const { revision } = checker;
    checker.mayLackSpace = false;
    this.#isProbing = true;
    await this.until(() => checker.revision > revision && debt.checks > 0, 'writes after the end of the faults');
    this.#isProbing = false;
  }

  /** Describes each member in one line, for debugging a failure. */
  dump(): string {
    return this.machines
      .map((machine) => {
        const { member } = machine.host?.assembled ?? {};
        const named = machine.describe();
        if (member === undefined) return named;
        const { raft } = member.node;
        const voters = raft.tracker.configuration.voters.map((id) => this.machine(id)?.world.site.own.name);
        return (
          `${named} ${raft.role} term=${raft.term} lead=${this.machine(raft.lead)?.world.site.own.name} ` +
          `${raft.log} applied=${member.applied} pending=${member.pendingProposals} ready=${machine.host?.ready} voters=${voters}`
        );
      })
      .join('\n');
  }

  /** Returns the machines of the cluster's members, according to the member that has applied most. */
  #members(): readonly Machine[] {
    const { store } = this;
    return this.machines.filter(
      ({ id, retired }) => !retired && (store === undefined || store.member(id) !== undefined),
    );
  }

  get store() {
    let newest: SimHost | undefined;
    for (const { host } of this.machines) {
      if (host !== undefined && host.assembled.member.applied >= (newest?.assembled.member.applied ?? 0)) newest = host;
    }
    return newest?.assembled.members;
  }

  #atRest(): boolean {
    return this.#members().every(
      ({ host, isStopping, world }) =>
        !world.isDamaged &&
        host?.ready === true &&
        !isStopping &&
        host.quiet &&
        host.assembled.member.applied === this.checker.lastIndex &&
        isSettled(host),
    );
  }

  /** Checks that all members have the same state. */
  #compare(): void {
    const members = this.#members();
    const [first] = members;
    for (const { host } of members) {
      if (host === undefined) continue;
      same('users', storeText(host.assembled.auth), storeText((first?.host ?? host).assembled.auth));
      same('applied', String(host.assembled.member.applied), String(this.checker.lastIndex));
      const alarms = host.assembled.alarms.list(AlarmType.NONE).map(({ alarm }) => AlarmType[alarm]);
      same('alarms', alarms.join(), '');
      same('revision', String(host.assembled.member.revision), String(this.checker.revision));
    }
  }

  /** Runs something in a process that comes from outside. Does nothing if the process has ended. */
  reach(host: SimHost, act: () => void): void {
    const machine = this.machine(host.id);
    if (machine?.host === host) machine.enter(act, true);
  }

  /** Some calls use connections, others go directly into the services. */
  #open(host: SimHost, path: string, metadata: Metadata): SimCall {
    const { random, schedule } = this;
    const reach: RunInProcess = (to, act) => this.reach(to, act);
    if (random.oneIn(2)) return new DirectCall(host, reach, path, metadata);
    const wires = (this.#wires.get(host) ?? []).filter((wire) => !wire.isCut);
    this.#wires.set(host, wires);
    if (wires.length < wiresMax)
      wires.push(new ClientWire(host, { schedule, random, reach, heard: () => this.#heard(host) }));
    return random.pick(wires).call(path, metadata);
  }

  #heard(host: SimHost): void {
    if (this.#serving.has(host)) this.clients.listen(host);
  }

  #looked(host: SimHost): void {
    this.debt.turned(host);
    for (const wire of this.#wires.get(host) ?? []) wire.flush();
    if (this.#serving.has(host)) {
      this.clients.listen(host);
      this.v2?.listen(host);
    } else if (host.ready && this.machine(host.id)?.host === host) {
      this.#serving.add(host);
      if (host.assembled.events.isReadReplica) this.counts.replicasServing++;
      this.preferredLeaders?.push(host.assembled.background.preferredLeader);
      this.clients.join(host);
    }
  }

  #ended(machine: Machine, host: SimHost | undefined, how: string): void {
    const { counts, schedule, random } = this;
    if (how === 'power failed') counts.powerFailures++;
    else if (how === 'killed') counts.kills++;
    else if (how === 'disk failed') counts.diskFailures++;
    else if (how === 'removed') counts.removed++;
    if (host !== undefined) {
      this.#serving.delete(host);
      for (const wire of this.#wires.get(host) ?? []) wire.cut(false);
      this.#wires.delete(host);
      this.clients.leave(host);
      this.v2?.leave(host);
    }
    if (machine.retired || how === 'halted') return;
    const downMs = this.healing ? 100 : 20 + random.below(random.pick([200, 2000, 8000]));
    schedule.after(downMs, () => {
      if (!machine.up && !machine.retired) machine.start();
    });
  }

  #breakWire(): void {
    const wires = [...this.#wires.values()].flat();
    if (wires.length > 0) this.random.pick(wires).cut(true);
  }

  /** Lets clients send requests at random intervals. */
  #beat(): void {
    this.schedule.after(this.random.below(120), () => {
      if (this.#isLoaded) this.clients.act();
      if (!this.healing && this.random.oneIn(100)) this.#breakWire();
      this.#beat();
    });
  }

  get #isLoaded(): boolean {
    return !this.healing || this.#isProbing;
  }

  #whileLoaded(everyMs: number, act: () => void): void {
    this.schedule.after(everyMs, () => {
      if (this.#isLoaded) act();
      this.#whileLoaded(everyMs, act);
    });
  }
}

/**
 * Whether the member knows the leader and no leadership transfer is in progress. During a transfer, requests would fail
 * because the leader changes.
 */
function isSettled({ assembled }: SimHost): boolean {
  const { raft } = assembled.member.node;
  return raft.lead !== noMember && raft.leadTransferee === noMember;
}

export function foundingEntry(member: ClusterMember, at: number): Entry {
  const context = encodeContext({ member, isPromote: false });
  const change = { id: 0n, type: confChangeType.addNode, nodeId: member.id, context };
  return { ...encodeConfChange(change), term: 1, index: at + 1 };
}

function worldOptions(random: Random, fault: ClusterFault): WorldOptions {
  return {
    fault: worldFault(fault),
    snapshotCount: 10 + random.below(random.pick([30, 300])),
    catchUpEntries: random.below(random.pick([2, 20, 200])),
    segmentBytes: random.pick([8192, 32_768, 65_536]),
    ...storeSizes(random),
    walsMax: 1 + random.below(3),
    snapshotsMax: 1 + random.below(3),
    compactionBatchLimit: random.pick([5, 1000]),
    diskPace: 3,
    member: {
      // With little memory, lagging followers are served from the log's files.
      logBytesMax: random.pick([1500, 1 << 24]),
      preVote: !random.oneIn(3),
      strictReconfigCheck: random.oneIn(3),
      fastLeaseKeepAlive: !random.oneIn(3),
      leaseCheckpointMs: random.pick([0, 0, 1000]),
      leaseCheckpointPersist: random.oneIn(2),
      corruptCheckMs: random.pick([0, 3000]),
      compactHashCheckMs: random.pick([0, 2000]),
      sliceCost: random.pick([40, 400, 8000]),
    },
  };
}
