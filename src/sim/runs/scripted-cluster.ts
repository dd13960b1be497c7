/**
 * A small cluster of production members that follows a script instead of a random run. `ClusterChecker` checks it.
 *
 *     ScriptedCluster.start(...) the cluster is founded, has a leader, and every member serves
 *     ...                        the script: requests, partitions, crashes
 *     cluster.end()              all faults end, and the complete state of every member is checked
 */
import { check } from '../../base/check.js';
import { type MemberId, noMember } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { clusterIdOf } from '../../cluster/ids.js';
import type { MemberOptions } from '../../member/config/options.js';
import { assert, assertEq } from '../checkers/checker.js';
import { ClusterChecker } from '../checkers/cluster-checker.js';
import { Inspection } from '../checkers/inspection.js';
import { ScriptedClient } from '../clients/scripted-client.js';
import type { Fault } from '../faults/faults.js';
import type { CrashMode } from '../machine/disk.js';
import type { SimHost } from '../machine/host.js';
import { Machine } from '../machine/machine.js';
import type { PeerProcess } from '../machine/peer-process.js';
import { founder, type Placement } from '../machine/placement.js';
import { SimWorld, type WorldOptions } from '../machine/world.js';
import { SimNetwork } from '../network/network.js';
import { Schedule } from '../schedule.js';
import { foundingEntry } from './cluster.js';

const timeoutMs = 60_000;
const numbersPerClient = 1_000_000;

export interface ScriptedClusterOptions {
  readonly size?: number;
  readonly snapshotCount?: number;
  readonly snapshotsMax?: number;
  readonly compactionBatchLimit?: number;
  readonly repairs?: boolean;
  readonly member?: Partial<MemberOptions>;
  /** Other settings of the machines. */
  readonly world?: Partial<WorldOptions>;
}

/** Called for each process when it starts, before the member does anything. */
export type Plant = (host: SimHost, cluster: ScriptedCluster) => void;
export type ScriptedFault = Plant | Fault;

export class ScriptedCluster {
  readonly schedule = new Schedule();
  readonly random: Random;
  readonly network: SimNetwork;
  readonly checker: ClusterChecker;
  readonly machines: Machine[];
  /** Called when a process may have output, and when it has ended. */
  onActivity: (machine: Machine) => void = () => {};
  readonly #clients = new Map<Machine, ScriptedClient>();
  readonly #fault: ScriptedFault;

  static async start(seed: number, options: ScriptedClusterOptions, fault: ScriptedFault = 'none') {
    const cluster = new ScriptedCluster(seed, options, fault);
    await cluster.settle();
    return cluster;
  }

  private constructor(seed: number, { size = 3, ...options }: ScriptedClusterOptions, fault: ScriptedFault) {
    this.random = new Random(seed);
    this.#fault = fault;
    this.network = new SimNetwork(this.schedule, this.random.fork());
    this.checker = new ClusterChecker(() => this.schedule.nowMs);
    this.network.onSend = (from, message) => this.checker.onSend(from, message);
    const founders = Array.from({ length: size }, (_, at) => founder(`m${at + 1}`, `http://m${at + 1}:2380`));
    this.checker.bootstrap(founders.map(foundingEntry));
    const clusterId = clusterIdOf(founders.map(({ id }) => id));
    this.machines = founders.map((own) => this.#createMachine({ own, clusterId, founders, known: [] }, options));
    for (const machine of this.machines) machine.start();
  }

  /** Starts a machine for a member that the script has added to the cluster. */
  join(id: MemberId, options: ScriptedClusterOptions): Machine {
    const { members } = this.hostOf(this.leader).assembled;
    const added = members.member(id);
    check(added !== undefined, 'the member was added');
    const own = { ...added, name: `m${this.machines.length + 1}` };
    const machine = this.#createMachine(
      { ...this.leader.world.placement, own, founders: [], known: members.list() },
      options,
    );
    this.machines.push(machine);
    machine.start();
    return machine;
  }

  /** The leader with the highest term. */
  get leader(): Machine {
    const leaders = this.machines.filter(({ host }) => host?.assembled.member.isLeader === true);
    const termOf = ({ host }: Machine) => host?.assembled.member.term ?? 0;
    const [newest] = leaders.sort((a, b) => termOf(b) - termOf(a));
    assert(newest !== undefined, () => 'there is no leader');
    return newest as Machine;
  }

  get follower(): Machine {
    const { leader } = this;
    return this.machines.find((machine) => machine !== leader) as Machine;
  }

  hostOf(machine: Machine): SimHost {
    const { host } = machine;
    if (host === undefined) throw new Error('the script asks for a process that is not there');
    return host;
  }

  clientOf(machine: Machine): ScriptedClient {
    const known = this.#clients.get(machine);
    if (known !== undefined) return known;
    const client = new ScriptedClient({
      checker: this.checker,
      nowMs: () => this.schedule.nowMs,
      enter: (host, fn) => this.enter(host, fn),
      firstNumber: (this.#clients.size + 1) * numbersPerClient,
    });
    this.#clients.set(machine, client);
    if (machine.host?.ready === true) client.addHost(machine.host);
    return client;
  }

  /** Lets a process handle an external event. Does nothing once the process has ended. */
  enter(host: SimHost, fn: () => void): void {
    this.machines.find((machine) => machine.host === host)?.enter(fn, true);
  }

  async run(ms: number): Promise<void> {
    await this.schedule.run(ms);
  }

  async until(condition: () => boolean, what: string): Promise<void> {
    assert(await this.schedule.run(timeoutMs, condition), () => `timed out waiting for ${what}`);
  }

  async awaitResponses(): Promise<void> {
    await this.until(() => [...this.#clients.values()].every(({ waiting }) => !waiting), 'responses');
  }

  /** Writes `count` times. Each write waits for the previous one, so that each gets its own turn and entry. */
  async write(machine: Machine, count: number): Promise<void> {
    const client = this.clientOf(machine);
    for (let i = 0; i < count; i++) {
      client.put(`k${i % 7}`, `v${i}`);
      await this.until(() => !client.waiting, 'a response to a write');
    }
  }

  /** Blocks all links between this machine and the others. */
  cutOff({ id }: Machine): void {
    for (const other of this.machines) {
      if (other.id === id) continue;
      this.network.block(id, other.id);
      this.network.block(other.id, id);
    }
  }

  /** Cuts a follower off until it needs a snapshot to catch up. `meanwhile` runs while it is cut off. */
  async fallBehind(machine: Machine, meanwhile?: () => Promise<void>): Promise<void> {
    this.cutOff(machine);
    await meanwhile?.();
    await this.write(this.leader, 40);
    // The leader keeps entries for a follower while its connections last, and for some time afterwards.
    this.network.disconnect(machine.id);
    await this.run(2500);
    await this.write(this.leader, 40);
  }

  /** Turns the power off and on again. */
  async powerFails(machine: Machine, mode: CrashMode): Promise<void> {
    machine.powerFails(mode);
    await this.run(20);
    machine.start();
  }

  async settle(): Promise<void> {
    await this.until(() => this.#isIdle(), 'members to settle and watches to catch up');
  }

  async end(): Promise<void> {
    this.network.openAll();
    for (const machine of this.machines) {
      machine.wake();
      if (!machine.up) machine.start();
    }
    await this.settle();
    for (const machine of this.machines) await this.#inspect(this.hostOf(machine));
    for (const { host } of this.machines)
      assertEq('revision', String(host?.assembled.member.revision), String(this.checker.revision));
  }

  async #inspect(host: SimHost): Promise<void> {
    const until = (condition: () => boolean, what: string) => this.until(condition, what);
    const enter = (fn: () => void) => this.enter(host, fn);
    await new Inspection(host, this.checker, this.random, {
      until,
      enter,
      settle: () => this.settle(),
      revisionsMax: 6,
    }).run();
  }

  #isIdle(): boolean {
    const { checker } = this;
    return (
      [...this.#clients.values()].every(({ waiting, caughtUp }) => !waiting && caughtUp) &&
      this.machines.every(({ host }) => {
        const member = host?.assembled.member;
        return (
          host?.ready === true && host.isQuiet && member?.leader !== noMember && member?.applied === checker.lastIndex
        );
      })
    );
  }

  #createMachine(place: Omit<Placement, 'network'>, options: ScriptedClusterOptions): Machine {
    const { random, schedule, network, checker } = this;
    // The network port is needed before the machine exists, so it is resolved later.
    const port = { connect: (host: PeerProcess) => attached.connect(host) };
    const placement = { ...place, network: port };
    const world = new SimWorld(random.fork(), worldOptions(options, this.#fault), placement);
    const machine: Machine = new Machine(world, {
      schedule,
      random: random.fork(),
      network,
      checker,
      onStart: (host) => {
        if (typeof this.#fault === 'function') this.#fault(host, this);
      },
      onStep: (host) => this.#afterStep(machine, host),
      onEnd: (_machine, host, reason) => {
        assert(reason !== 'disk failed', () => 'a process ended itself although its disk works');
        if (host !== undefined) this.#clients.get(machine)?.removeHost(host);
        this.onActivity(machine);
      },
    });
    const attached = network.attach(machine);
    return machine;
  }

  #afterStep(machine: Machine, host: SimHost): void {
    this.onActivity(machine);
    const client = this.#clients.get(machine);
    if (client === undefined) return;
    if (host.ready && machine.host === host) client.addHost(host);
    client.poll(host);
  }
}

function worldOptions(options: ScriptedClusterOptions, fault: ScriptedFault) {
  const { snapshotCount = 20, snapshotsMax = 2, compactionBatchLimit = 1000, repairs = false, member } = options;
  return {
    fault: typeof fault === 'function' ? ('none' as const) : fault,
    snapshotCount,
    catchUpEntries: 5,
    segmentBytes: 32_768,
    blockBytes: 256,
    fileBytes: 16_384,
    walsMax: 2,
    snapshotsMax,
    compactionBatchLimit,
    diskPace: 3,
    repairs,
    ...(member && { member }),
    ...options.world,
  };
}
