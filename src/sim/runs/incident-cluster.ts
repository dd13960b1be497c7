/**
 * A simulated cluster for incidents that break what raft assumes: data that is silently wrong, and volumes that go back
 * in time. `ClusterChecker` would flag the incident itself, so `incidents.ts` checks what members store and return
 * instead.
 */
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import { clusterIdOf } from '../../cluster/ids.js';
import type { Member } from '../../cluster/member.js';
import { MemberAddRequestSchema, PutRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import { assert } from '../checkers/checker.js';
import type { Fault } from '../faults/faults.js';
import { Machine } from '../machine/machine.js';
import type { PeerProcess } from '../machine/peer-process.js';
import { founder, type Placement, soloPlacement } from '../machine/placement.js';
import { SimWorld, type WorldOptions } from '../machine/world.js';
import { SimNetwork } from '../network/network.js';
import { Schedule } from '../schedule.js';

const none = () => {};
const noChecker = { viewOf: () => ({ appended: none, recovered: none }), onStart: none, check: none, catchUp: none };

export class IncidentCluster {
  readonly schedule = new Schedule();
  readonly network: SimNetwork;
  readonly machines: Machine[] = [];
  readonly voters: readonly Machine[];
  /** Machines that stay down. All others are started again when they end. */
  readonly down = new Set<Machine>();
  readonly #founders: readonly Member[];
  readonly #options: WorldOptions;
  #writes = 0;

  constructor(
    readonly random: Random,
    fault: Fault,
  ) {
    this.network = new SimNetwork(this.schedule, random.fork());
    this.network.quality.latencyMs = random.pick([0.3, 1, 5]);
    const log = {
      snapshotCount: random.pick([5, 5, 1000]),
      catchUpEntries: random.pick([1, 1, 200]),
      segmentBytes: 8192,
      // Each revision has a block of its own, which is too small to be compressed, and no file fills up.
      blockBytes: 32,
      fileBytes: random.pick([8192, 1 << 20]),
    };
    const member = { hashCheckMs: 3000, strictReconfigCheck: true, preVote: !random.oneIn(4) };
    const rest = { walsMax: 2, snapshotsMax: 2, compactionBatchLimit: 1000, diskPace: 3 };
    this.#options = { fault, repairs: true, member, ...log, ...rest };
    this.#founders = Array.from({ length: random.pick([3, 3, 3, 5]) }, (_, at) =>
      founder(`m${at}`, `http://m${at}:2380`),
    );
    this.voters = this.#founders.map((own) => this.#add(own, this.#founders));
  }

  async leader(): Promise<Machine> {
    const find = () =>
      this.machines.find(({ host, asleep }) => host?.ready && !asleep && host.assembled.member.isLeader);
    for (;;) {
      const leader = find();
      if (leader !== undefined) return leader;
      await this.until('rule 2: a leader', () => find() !== undefined);
    }
  }

  get isAlarmed(): boolean {
    return this.machines.some(({ host }) => host?.assembled.alarms.corrupt);
  }

  start(machines: readonly Machine[]): void {
    for (const machine of machines) {
      this.down.delete(machine);
      if (!machine.up && !machine.retired) machine.start();
    }
  }

  stop(machines: readonly Machine[]): void {
    for (const machine of machines) {
      this.down.add(machine);
      machine.kill();
      machine.world.crash('keep');
    }
  }

  async run(ms: number): Promise<void> {
    await this.schedule.run(ms);
  }

  /** Returns whether `condition` becomes true within `ms`. */
  async within(ms: number, condition: () => boolean): Promise<boolean> {
    for (let left = ms; left > 0 && !condition(); left -= 20) await this.run(20);
    return condition();
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    const isTrue = await this.within(90_000, condition);
    assert(isTrue, () => `${what}: timed out\n${this.machines.map((each) => each.describe()).join('\n')}`);
  }

  call<Q extends DescMessage>(machine: Machine, name: string, schema: Q, request: MessageInitShape<Q>) {
    const call: RecordingCall | undefined = machine.isServing ? machine.host?.call(`/etcdserverpb.${name}`) : undefined;
    machine.enter(() => call?.write(toBinary(schema, create(schema, request))));
    return call;
  }

  /** Returns whether the call has succeeded. */
  async send<Q extends DescMessage>(
    machine: Machine,
    name: string,
    schema: Q,
    request: MessageInitShape<Q>,
  ): Promise<boolean> {
    const call = this.call(machine, name, schema, request);
    await this.within(5000, () => call?.ended !== false);
    return call?.status?.code === 0;
  }

  /** Writes `count` new keys, and waits until the values are committed. Returns those that were acknowledged. */
  async write(count: number): Promise<string[]> {
    const values = Array.from({ length: count }, () => `<right ${++this.#writes}>`);
    const acknowledged: string[] = [];
    for (const [at, value] of values.entries()) {
      const request = { key: utf8(`${this.#writes}/${at}`), value: utf8(value) };
      if (await this.send(await this.leader(), 'KV/Put', PutRequestSchema, request)) acknowledged.push(value);
    }
    await this.run(500);
    return acknowledged;
  }

  async addLearner(): Promise<void> {
    const request = { peerURLs: ['http://learner:2380'], isLearner: true };
    await this.run(5000);
    await this.send(await this.leader(), 'Cluster/MemberAdd', MemberAddRequestSchema, request);
    const added = (await this.leader()).host?.assembled.members.list().find(({ isLearner }) => isLearner);
    if (added !== undefined) this.start([this.#add({ ...added, name: 'learner' }, [])]);
  }

  /** Creates a machine with an empty disk, which can serve only as a cluster of one. */
  standIn(own: Member): Machine {
    return this.#newMachine({ ...soloPlacement, own, clusterId: clusterIdOf([own.id]), founders: [own] });
  }

  #add(own: Member, founders: readonly Member[]): Machine {
    const clusterId = clusterIdOf(this.#founders.map(({ id }) => id));
    const port = { connect: (host: PeerProcess) => attached.connect(host) };
    const machine = this.#newMachine({ own, clusterId, founders, known: this.#founders, network: port });
    const attached = this.network.attach(machine);
    this.machines.push(machine);
    return machine;
  }

  #newMachine(placement: Placement): Machine {
    const { random, schedule, network } = this;
    const machine: Machine = new Machine(new SimWorld(random.fork(), this.#options, placement), {
      schedule,
      random: random.fork(),
      network,
      checker: noChecker,
      onStep: none,
      onStart: none,
      onEnd: () => schedule.after(100, () => this.down.has(machine) || this.start([machine])),
    });
    return machine;
  }
}

/** Whether the values on a machine's disk have all of these texts. */
export const storesValues = ({ world }: Machine, values: readonly string[]): boolean => world.files.contain(values);
