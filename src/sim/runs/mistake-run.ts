/**
 * An operator wipes, restores, swaps or clones volumes. Members then start and stop in a random order, while clients
 * read and write.
 *
 *     found the cluster -> one member lags -> mistakes -> starts and stops -> the right volumes come back
 *
 * No member may take part on a wrong volume. The run fails as soon as the checks would let one start, so the simulated
 * disks need not change. Every other start must pass, and no read may lack an acknowledged write.
 *
 * The mistakes that no member can notice are not drawn: one volume with data always remains, and knows who has run.
 * `incidents.ts` rolls volumes back.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { text } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import type { Member } from '../../cluster/member.js';
import { quorumOf } from '../../cluster/readiness.js';
import { RangeRequestSchema, RangeResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { assert } from '../checkers/checker.js';
import type { Machine } from '../machine/machine.js';
import { type PeerResponse, type StartResult, startAs, startEmpty, startRestored } from '../machine/mistaken-start.js';
import { founder } from '../machine/placement.js';
import { IncidentCluster } from './incident-cluster.js';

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
  waits: 0,
  rejected: 0,
  reads: 0,
});
export type MistakeTotals = ReturnType<typeof noMistakeTotals>;

const steps = 40;
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const memberOf = ({ world }: Machine): Member => world.placement.own;

export async function simulateMistakes(seed: number, totals: MistakeTotals, plant?: MistakePlant): Promise<void> {
  const run = new MistakeRun(new IncidentCluster(new Random(seed), 'none'), totals, plant);
  await run.found();
  await run.makeMistakes();
  for (let i = 0; i < steps; i++) await run.step();
  await run.undoMistakes();
}

class MistakeRun {
  readonly #written: string[] = [];
  readonly #mistakes = new Map<Machine, Mistake>();
  /** The processes that wait before their server starts, each with the responses that it has received. */
  readonly #waiting = new Map<Machine, Map<Member, PeerResponse>>();

  constructor(
    private readonly cluster: IncidentCluster,
    private readonly totals: MistakeTotals,
    private readonly plant: MistakePlant | undefined,
  ) {}

  /** Starts the founders in a random order. The checks must let all of them in. */
  async found(): Promise<void> {
    const { cluster } = this;
    for (let left = 500; !cluster.voters.every(({ up }) => up); left--) {
      assert(left > 0, () => 'the founders do not start');
      const machine = cluster.random.pick(cluster.voters.filter(({ up }) => !up));
      assert((await this.#start(machine)) !== 'rejected', () => `founder ${memberOf(machine).name} is rejected`);
      await cluster.run(cluster.random.pick([20, 200]));
    }
    await cluster.until('all founders serve', () => cluster.voters.every(({ isServing }) => isServing));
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
    for (const [i, victim] of victims.entries()) {
      const drawn = common ?? random.pick(mistakes);
      // To restore a majority is to go back to the backup on purpose.
      const mistake = drawn === 'restoredTwice' && i + 1 >= quorum ? 'wiped' : drawn;
      this.#mistakes.set(victim, mistake);
      totals[mistake]++;
    }
    if (victims.length >= quorum) totals.majorities++;
    cluster.stop(random.oneIn(2) ? voters : victims);
  }

  async step(): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const machine = random.pick(cluster.voters);
    if (random.oneIn(8)) {
      cluster.stop([machine]);
      this.#waiting.delete(machine);
    } else if (!machine.up) await this.#start(machine);
    else if (await this.#read(machine)) this.#written.push(...(await cluster.write(1)));
    await cluster.run(random.pick([20, 200, 1500]));
  }

  /** The volumes were only misplaced, and the rejected starts must have left them usable. */
  async undoMistakes(): Promise<void> {
    const { cluster } = this;
    this.#mistakes.clear();
    this.#waiting.clear();
    for (const machine of cluster.voters)
      if (!machine.up) await this.#startOnData(machine, memberOf(machine), new Map());
    await cluster.until('all members serve', () => cluster.voters.every(({ isServing }) => isServing));
    for (const machine of cluster.voters) {
      await cluster.leader();
      assert((await this.#read(machine)) || (await this.#read(machine)), () => `${machine.describe()} serves no read`);
    }
    assert(!cluster.isAlarmed, () => 'an alarm was raised');
  }

  /** Starts a process on a stopped machine, or lets a waiting process poll its peers again. */
  async #start(machine: Machine): Promise<StartResult> {
    const mistake = this.#mistakes.get(machine);
    const responses = this.#waiting.get(machine) ?? new Map<Member, PeerResponse>();
    await this.#poll(machine, responses);
    const result = await this.#check(machine, mistake, responses);
    const { name } = memberOf(machine);
    assert(result !== 'starts' || mistake === undefined, () => `${name} takes part although it is ${mistake}`);
    if (result === 'waits') this.#waiting.set(machine, responses);
    else this.#waiting.delete(machine);
    if (result !== 'starts') this.totals[result]++;
    return result;
  }

  async #check(machine: Machine, mistake: Mistake | undefined, responses: Map<Member, PeerResponse>) {
    const { cluster, plant } = this;
    const peers = cluster.voters.filter((each) => each !== machine);
    if (mistake === 'restoredTwice') {
      const result = startRestored(machine, responses);
      return result === 'waits' && plant === 'restoreNotAwaited' ? 'starts' : result;
    }
    if (mistake === 'swapped' || mistake === 'cloned') {
      const name = cluster.random.pick(['clone', memberOf(machine).name]);
      const flags = mistake === 'cloned' ? founder(name, 'http://clone:2380') : memberOf(cluster.random.pick(peers));
      return this.#startOnData(machine, plant === 'copyNotChecked' ? memberOf(machine) : flags, responses);
    }
    if (mistake === undefined && this.#written.length > 0)
      return this.#startOnData(machine, memberOf(machine), responses);
    const callers = peers.filter(({ host }) => host !== undefined).map(memberOf);
    const isAlone = mistake === 'wipedAlone';
    // Nothing can stop such a member while all its peers are down, so its machine boots later.
    if (isAlone && callers.length === 0) return 'rejected';
    const options = { isAlone, allowsAbsent: plant === 'absentIgnored' && mistake !== undefined };
    const result = startEmpty(machine, responses, { ...options, callers: plant === 'callersIgnored' ? [] : callers });
    if (result === 'starts' && mistake === undefined) cluster.start([machine]);
    return result;
  }

  async #startOnData(machine: Machine, flags: Member, responses: Map<Member, PeerResponse>): Promise<StartResult> {
    const { cluster } = this;
    let result = undefined as StartResult | undefined;
    machine.world.onOpened = async (storage) => {
      result = await startAs(flags, storage, responses);
      // A process that waits or was rejected starts no server.
      if (result !== 'starts') await new Promise(() => {});
    };
    cluster.start([machine]);
    await cluster.until('the check of a directory', () => result !== undefined);
    machine.world.onOpened = undefined;
    if (result !== 'starts') cluster.stop([machine]);
    assert(result === 'starts' || flags !== memberOf(machine), () => `${flags.name} is rejected`);
    // The next attempt is a new process.
    return result === 'starts' ? result : 'rejected';
  }

  /** Asks each peer once. Some requests are lost, and a member list stays valid after its peer has gone down. */
  async #poll(asker: Machine, responses: Map<Member, PeerResponse>): Promise<void> {
    const { random, voters } = this.cluster;
    for (const peer of voters.filter((each) => each !== asker)) {
      const member = memberOf(peer);
      const response = random.oneIn(5) ? undefined : await this.#responseOf(peer);
      if (response !== undefined) responses.set(member, response);
      else if (responses.get(member)?.kind !== 'running') responses.delete(member);
    }
  }

  async #responseOf(peer: Machine): Promise<PeerResponse | undefined> {
    if (this.#waiting.has(peer)) return { kind: this.#mistakes.get(peer) === 'restoredTwice' ? 'restored' : 'empty' };
    const isCurrent = this.cluster.random.oneIn(3) && (await this.#read(peer));
    const members = peer.host?.assembled.members.list();
    return members && { kind: 'running', cluster: { id: peer.world.placement.clusterId, members }, isCurrent };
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
