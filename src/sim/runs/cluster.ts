/**
 * A cluster of production members in one process, driven by one seed: machines, the network between them, clients and
 * the checker. Every invariant must hold under any faults. `recovery.ts` checks that the cluster recovers afterwards.
 */

import type { MemberId } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { clusterIdOf } from '../../cluster/ids.js';
import { type Member as ClusterMember, encodeContext } from '../../cluster/member.js';
import type { PreferredLeader } from '../../member/preferred-leader.js';
import { encodeConfChange } from '../../raft/conf-change-codec.js';
import { confChangeType, type Entry } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import { ClusterChecker, clockRateMax } from '../checkers/cluster-checker.js';
import { DebtUnderLoad, sampleMs } from '../checkers/debt-under-load.js';
import { DiskImages } from '../checkers/disk-images.js';
import { type Wait, Waits } from '../checkers/waits.js';
import { DirectCall, type Metadata, type RunInProcess, type SimCall, WireConnection } from '../clients/calls.js';
import { Clients } from '../clients/clients.js';
import { Operator } from '../clients/operator.js';
import { type ClusterFault, plant, tamper, worldFault } from '../faults/cluster-faults.js';
import { behaveLikeEtcd } from '../faults/damage-injector.js';
import { FaultInjector } from '../faults/fault-injector.js';
import { FaultTriggers } from '../faults/fault-triggers.js';
import type { SimHost } from '../machine/host.js';
import { Machine } from '../machine/machine.js';
import type { PeerProcess } from '../machine/peer-process.js';
import { founder } from '../machine/placement.js';
import { SimWorld, type WorldOptions } from '../machine/world.js';
import { SimNetwork } from '../network/network.js';
import { dropLogLikeEtcd } from '../network/snapshots.js';
import { Schedule } from '../schedule.js';
import { V2Users } from '../v2/users.js';
import type { Workload } from '../workloads/workload.js';
import { startWorkloads } from '../workloads/workloads.js';
import type { Plan } from './profiles.js';
import { Recovery } from './recovery.js';

const wiresMax = 2;
/** The delay before a leader transfers leadership, if the members have priorities. */
const handOverWaitMs = 200;

export const noRunCounts = () => ({
  starts: 0,
  powerFailures: 0,
  kills: 0,
  diskFailures: 0,
  removed: 0,
  /** Members that found at a start that they were removed, and set their data aside. */
  quarantined: 0,
  /** How often a read replica began to serve clients. */
  replicasServing: 0,
  /** Snapshots from a leader whose installation took longer than an election timeout. */
  slowInstalls: 0,
  locksGranted: 0,
  leadersNamed: 0,
  logins: 0,
  snapshotsSaved: 0,
  defragmentations: 0,
});

export class SimCluster {
  readonly schedule = new Schedule();
  readonly plan: Plan;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly checker: ClusterChecker;
  readonly debt: DebtUnderLoad;
  readonly images: DiskImages;
  readonly waits = new Waits();
  readonly clients: Clients;
  readonly triggers: FaultTriggers;
  readonly machines: Machine[] = [];
  /** The members whose removal was requested. */
  readonly removals = new Set<MemberId>();
  readonly counts = noRunCounts();
  readonly operator: Operator;
  /** The `PreferredLeader` of every process that has served, if the members have priorities. */
  readonly preferredLeaders: PreferredLeader[] | undefined;
  readonly v2: V2Users | undefined;
  /** Set when no more faults are injected. */
  healing = false;
  /** True while clients send requests to verify recovery, after the faults have ended. */
  isProbing = false;
  readonly #fault: ClusterFault;
  readonly #options: WorldOptions;
  readonly #workloads: readonly Workload[];
  readonly #serving = new Set<SimHost>();
  readonly #wires = new Map<SimHost, WireConnection[]>();
  readonly #founders: readonly ClusterMember[];

  constructor(seed: number, plan: Plan, fault: ClusterFault = 'none') {
    this.random = new Random(seed);
    const { random, schedule } = this;
    this.plan = plan;
    this.#fault = fault;
    this.preferredLeaders = plan.hasPriorities ? [] : undefined;
    const learnersMax = plan.replicas + 1;
    const member = { ...plan.member, servesV2: plan.hasV2, usersByCertificate: plan.hasAuth, learnersMax };
    this.#options = { ...plan.world, fault: worldFault(fault), member };
    this.network = new SimNetwork(schedule, random.fork());
    this.network.quality.latencyMs = plan.latencyMs;
    if (random.oneIn(4)) this.network.unannounced = ['format-5', 'lease-batches', 'bound-proposals'];
    tamper(fault, this.network);
    const nowMs = () => schedule.nowMs;
    this.checker = new ClusterChecker(nowMs);
    this.checker.model.members.learnersMax = learnersMax;
    this.images = new DiskImages(this.checker, seed);
    this.debt = new DebtUnderLoad(this.checker.model.store);
    this.clients = new Clients(random.fork(), this.checker, nowMs, {
      ordinary: plan.hasOrdinaryClient,
      givesUpEarly: plan.givesUpEarly,
      after: (ms, fn) => schedule.after(ms, fn),
      open: (host, path, metadata) => this.#open(host, path, metadata),
    });
    this.network.onSend = (from, message) => this.checker.onSend(from, message);
    this.#founders = Array.from({ length: plan.founders }, (_, at) => founder(`m${at + 1}`, `http://m${at + 1}:2380`));
    if (plan.damagesDisks && random.oneIn(4))
      for (const { id } of this.#founders.slice(1 + random.below(2))) this.network.likeEtcd.add(id);
    this.network.sendsLikeEtcd = plan.sendsLikeEtcd;
    this.checker.bootstrap(this.#founders.map(foundingEntry));
    for (const own of this.#founders) this.add(own, this.#founders, []);
    this.operator = new Operator(this);
    this.v2 = plan.hasV2 ? new V2Users(this, seed) : undefined;
    this.triggers = new FaultTriggers(this, new FaultInjector(this));
    this.#workloads = [this.operator, this.triggers, ...(this.v2 ? [this.v2] : []), ...startWorkloads(this)];
    for (const machine of this.machines) machine.start();
    this.#scheduleRequests();
    this.#repeatUnderLoad(random.pick([700, 2000, 5000]), () => this.clients.compact());
    this.#repeatUnderLoad(sampleMs, () => {
      for (const machine of this.machines) this.debt.sample(machine, this.nowMs);
    });
    if (plan.isHealthy) this.every(100, () => this.#checkWaits());
  }

  /** Calls `fn` at random intervals until the faults end. */
  every(meanMs: number, fn: () => void): void {
    this.schedule.after(this.random.below(2 * meanMs), () => {
      if (this.healing) return;
      fn();
      this.every(meanMs, fn);
    });
  }

  randomHost(random: Random): SimHost | undefined {
    return random.pick(this.serving);
  }

  #checkWaits(): void {
    const { clients, checker } = this;
    const lags = clients.watches.all.flatMap(({ oldestMissing, openedMs }) =>
      oldestMissing === undefined
        ? []
        : { what: 'the event of a watch', sinceMs: Math.max(openedMs, checker.appliedMsOf(oldestMissing)) },
    );
    const waits = [...clients.exchange.waits(), ...lags, ...this.workloadWaits()];
    this.waits.check(this.nowMs, this.leader?.host?.assembled.member.term, waits);
  }

  workloadWaits(): Wait[] {
    return this.#workloads.flatMap((workload) => [...(workload.waits?.() ?? [])]);
  }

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
      const { raft } = machine.host?.assembled.node ?? {};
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
    const port = { connect: (host: PeerProcess) => attached.connect(host) };
    const placement = { own, clusterId, founders, known, network: port };
    const priority = this.preferredLeaders && { leaderPriority: (this.machines.length % 3) - 1, handOverWaitMs };
    const member = { ...this.#options.member, ...priority, readReplica: own.isLearner && this.plan.replicas > 0 };
    const world = new SimWorld(random.fork(), { ...this.#options, member }, placement);
    world.clockRate = clockRateMax - random.below(60) / 1000;
    const machine = new Machine(world, {
      schedule,
      random: random.fork(),
      network,
      checker,
      onStart: (host) => {
        this.counts.starts++;
        this.#countSlowInstalls(host);
        for (const workload of this.#workloads) workload.onStart?.(host);
        plant(this.#fault, host, random);
        if (network.likeEtcd.has(own.id)) behaveLikeEtcd(host);
        if (network.sendsLikeEtcd) dropLogLikeEtcd(host);
      },
      onStep: (host) => this.#afterStep(host),
      quarantined: (id) => {
        assert(this.removals.has(id), () => 'the data of a member that nobody has removed is set aside');
        this.counts.quarantined++;
      },
      onEnd: (ended, host, reason) => this.#onEnd(ended, host, reason),
    });
    machine.turnMs = this.plan.turnMs;
    machine.diskMs = random.pick(this.plan.diskMs);
    const attached = network.attach(machine);
    this.images.attach(machine);
    this.machines.push(machine);
    return machine;
  }

  #countSlowInstalls({ assembled: { restorer, options } }: SimHost): void {
    let startedMs = 0;
    restorer.addListener({
      restoreStarted: () => {
        startedMs = this.nowMs;
      },
      restoreEnded: () => {
        if (this.nowMs - startedMs > options.electionMs) this.counts.slowInstalls++;
      },
    });
  }

  async run(ms: number): Promise<void> {
    await this.schedule.run(ms);
  }

  /** Ends all faults and checks that the cluster recovers. Also checks the crash images taken during the run. */
  async heal(): Promise<void> {
    await new Recovery(this).run();
    await this.images.check();
  }

  /** Describes each member in one line, and what the clients wait for, for debugging a failure. */
  dump(): string {
    const waits = [...this.clients.exchange.waits(), ...this.workloadWaits()].map(({ what }) => `waiting: ${what}`);
    return this.machines
      .map((machine) => {
        const { member, node } = machine.host?.assembled ?? {};
        const description = machine.describe();
        if (member === undefined || node === undefined) return description;
        const { raft } = node;
        const voters = raft.tracker.configuration.voters.map((id) => this.machine(id)?.world.placement.own.name);
        return (
          `${description} ${raft.role} term=${raft.term} lead=${this.machine(raft.lead)?.world.placement.own.name} ` +
          `${raft.log} applied=${member.applied} pending=${member.pendingProposals} ready=${machine.host?.ready} voters=${voters}`
        );
      })
      .concat([...new Set(waits)])
      .join('\n');
  }

  get membership() {
    let newest: SimHost | undefined;
    for (const { host } of this.machines) {
      if (host !== undefined && host.assembled.member.applied >= (newest?.assembled.member.applied ?? 0)) newest = host;
    }
    return newest?.assembled.members;
  }

  /** Runs an external event in a process. Does nothing if the process has ended. */
  enter(host: SimHost, fn: () => void): void {
    const machine = this.machine(host.id);
    if (machine?.host === host) machine.enter(fn, true);
  }

  /** Opens a call, either over a simulated connection or directly on the service. */
  #open(host: SimHost, path: string, metadata: Metadata): SimCall {
    const { random, schedule } = this;
    const enter: RunInProcess = (to, fn) => this.enter(to, fn);
    // Healthy runs avoid connections, whose delays and tiny windows would break the latency bounds.
    if (this.plan.isHealthy || random.oneIn(2)) return new DirectCall(host, enter, path, metadata);
    const wires = (this.#wires.get(host) ?? []).filter((wire) => !wire.isCut);
    this.#wires.set(host, wires);
    if (wires.length < wiresMax)
      wires.push(new WireConnection(host, { schedule, random, enter, onReceive: () => this.#onReceive(host) }));
    return random.pick(wires).call(path, metadata);
  }

  #onReceive(host: SimHost): void {
    if (this.#serving.has(host)) this.clients.poll(host);
  }

  #afterStep(host: SimHost): void {
    this.debt.afterTurn(host);
    for (const wire of this.#wires.get(host) ?? []) wire.flush();
    if (this.#serving.has(host)) {
      this.clients.poll(host);
      for (const workload of this.#workloads) workload.poll?.(host);
    } else if (host.ready && this.machine(host.id)?.host === host) {
      this.#serving.add(host);
      if (host.assembled.events.isReadReplica) this.counts.replicasServing++;
      this.preferredLeaders?.push(host.assembled.background.preferredLeader);
      this.clients.addHost(host);
    }
  }

  #onEnd(machine: Machine, host: SimHost | undefined, reason: string): void {
    const { counts, schedule, random } = this;
    if (reason === 'power failed') counts.powerFailures++;
    else if (reason === 'killed') counts.kills++;
    else if (reason === 'disk failed') counts.diskFailures++;
    else if (reason === 'removed') counts.removed++;
    if (host !== undefined) {
      this.#serving.delete(host);
      for (const wire of this.#wires.get(host) ?? []) wire.cut(false);
      this.#wires.delete(host);
      this.clients.removeHost(host);
      for (const workload of this.#workloads) workload.leave?.(host);
    }
    if (machine.retired || reason === 'halted') return;
    const downMs = this.healing ? 100 : 20 + random.below(random.pick(this.plan.downMs));
    schedule.after(downMs, () => {
      if (!machine.up && !machine.retired) machine.start();
    });
  }

  #breakWire(): void {
    const wires = [...this.#wires.values()].flat();
    if (wires.length > 0) this.random.pick(wires).cut(true);
  }

  #scheduleRequests(): void {
    this.schedule.after(this.random.below(2 * this.plan.requestEveryMs), () => {
      if (this.#isUnderLoad) this.clients.step();
      if (!this.healing && this.random.oneIn(100)) this.#breakWire();
      this.#scheduleRequests();
    });
  }

  get #isUnderLoad(): boolean {
    return !this.healing || this.isProbing;
  }

  #repeatUnderLoad(everyMs: number, fn: () => void): void {
    this.schedule.after(everyMs, () => {
      if (this.#isUnderLoad) fn();
      this.#repeatUnderLoad(everyMs, fn);
    });
  }
}

export function foundingEntry(member: ClusterMember, at: number): Entry {
  const context = encodeContext({ member, isPromote: false });
  const change = { id: 0n, type: confChangeType.addNode, nodeId: member.id, context };
  return { ...encodeConfChange(change), term: 1, index: at + 1 };
}
