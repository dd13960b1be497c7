/**
 * A cluster loses its quorum, is forced to one member, and grows again under writes and crashes.
 *
 *     quorum lost -> uncommitted entries -> `--force-new-cluster` -> add a member, write, add a member ...
 *
 * The log's cache is small, so a new member gets old entries from the files, which also hold the dropped ones. The
 * survivor knows of all committed entries, so the checker's rules hold for the entire run.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { MemberAddRequestSchema, MemberUpdateRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import { entryType } from '../../wire/raftpb/types.js';
import { assertEq } from '../checkers/checker.js';
import { forcedStart, type RemovalTerm } from '../machine/forced-start.js';
import type { Machine } from '../machine/machine.js';
import { ScriptedCluster, type ScriptedClusterOptions } from './scripted-cluster.js';

const droppedEntryServed = [/commits another entry/, /as member \w+ writes it/];

/** The planted bugs, each with the violations that may report it. */
export const forcedPlants = {
  /** The running version writes its removals in the term of the dropped entries. */
  termReused: droppedEntryServed,
  /** Startup does not detect that an older version reused the term. */
  ambiguityIgnored: droppedEntryServed,
} as const;
export type ForcedPlant = keyof typeof forcedPlants;

export const noForcedTotals = () => ({
  forced: 0,
  forcedInSameTerm: 0,
  /** Power failures during a forced start. */
  interrupted: 0,
  dropped: 0,
  droppedChanges: 0,
  added: 0,
  /** Members that were added while the leader had the removals only in its files. */
  addedFromFiles: 0,
  /** Members that were added when the leader no longer served the removals. */
  addedFromSnapshot: 0,
});
export type ForcedTotals = ReturnType<typeof noForcedTotals>;

const crashModes = ['drop', 'keep', 'tear'] as const;

export async function simulateForcing(seed: number, totals: ForcedTotals, mistake?: ForcedPlant): Promise<void> {
  const random = new Random(seed);
  const options: ScriptedClusterOptions = {
    size: random.pick([2, 3, 3, 5]),
    snapshotCount: random.pick([20, 10_000, 10_000, 10_000]),
    repairs: random.oneIn(2),
    member: { catchUpEntries: 5000, logBytesMax: random.pick([4000, 20_000]) },
  };
  const cluster = await ScriptedCluster.start(seed, options);
  const run = new ForcedRun(cluster, { options, totals, mistake });
  for (let rounds = random.pick([1, 1, 2]); rounds > 0; rounds--) {
    await run.force(await run.loseQuorum());
    for (let count = 2 + random.below(2); count > 0; count--) await run.grow();
  }
  await cluster.end();
  const sorted = (members: readonly { readonly id: bigint }[]) => String(members.map(({ id }) => id).sort());
  for (const machine of cluster.machines)
    assertEq('members', sorted(cluster.hostOf(machine).assembled.members.list()), sorted(cluster.machines));
}

interface ForcedRunDeps {
  readonly options: ScriptedClusterOptions;
  readonly totals: ForcedTotals;
  readonly mistake: ForcedPlant | undefined;
}

class ForcedRun {
  readonly #cluster: ScriptedCluster;
  readonly #random: Random;
  readonly #deps: ForcedRunDeps;
  #urls = 0;
  /** The index of the first entry that the last forced start has replaced. */
  #forcedIndex = 0;

  constructor(cluster: ScriptedCluster, deps: ForcedRunDeps) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    this.#deps = deps;
  }

  /** Leaves one stopped member, which was a leader or a follower, and may have entries that were never committed. */
  async loseQuorum(): Promise<Machine> {
    const [cluster, random, { totals }] = [this.#cluster, this.#random, this.#deps];
    await cluster.write(cluster.leader, random.below(8));
    await cluster.settle();
    // Wait until the idle members have persisted their commit index.
    await cluster.run(500);
    const { leader } = cluster;
    const survivor = random.pick([leader, cluster.follower]);
    // The leader's entries still arrive, but no acknowledgement does.
    for (const { id } of cluster.machines) if (id !== leader.id) cluster.network.block(id, leader.id);
    const update = create(MemberUpdateRequestSchema, { ID: survivor.id, peerURLs: ['http://dropped:2380'] });
    const changeAt = random.below(8);
    for (let at = 0, count = random.below(7); at < count; at++) {
      if (at === changeAt) this.#request(leader, 'MemberUpdate', toBinary(MemberUpdateRequestSchema, update));
      else cluster.clientOf(leader).put(`dropped${at}`);
      await cluster.run(20);
    }
    const { storage } = cluster.hostOf(survivor).assembled;
    this.#forcedIndex = cluster.checker.lastIndex + 1;
    const dropped = cluster.checker.viewOf(survivor.id).written.slice(this.#forcedIndex, storage.lastIndex() + 1);
    totals.dropped += dropped.length;
    totals.droppedChanges += dropped.filter((entry) => entry?.type !== entryType.normal).length;
    for (const machine of cluster.machines.splice(0)) if (machine !== survivor) machine.destroy();
    cluster.machines.push(survivor);
    survivor.powerFails(random.pick(crashModes));
    cluster.network.openAll();
    return survivor;
  }

  async force(survivor: Machine): Promise<void> {
    const [cluster, random, { totals, mistake }] = [this.#cluster, this.#random, this.#deps];
    const { world } = survivor;
    const removalTerm: RemovalTerm = mistake !== undefined || random.oneIn(2) ? 'same' : 'next';
    const force = forcedStart(cluster.checker, removalTerm);
    let mayCrash = random.oneIn(3);
    world.onOpened = (storage) => {
      if (mayCrash) world.disk.crashAtCall = world.disk.calls + 1 + random.below(3);
      mayCrash = false;
      return force(storage);
    };
    for (;;) {
      survivor.start();
      await cluster.until(() => survivor.isServing || !survivor.up, 'the forced member');
      if (survivor.up) break;
      totals.interrupted++;
    }
    world.disk.crashAtCall = Number.POSITIVE_INFINITY;
    totals[removalTerm === 'same' ? 'forcedInSameTerm' : 'forced']++;
    await cluster.write(survivor, random.below(4));
    // Simulate an operator who sometimes leaves `--force-new-cluster` in the configuration.
    world.onOpened = random.oneIn(2) ? undefined : forcedStart(cluster.checker, 'next');
    if (mistake === 'ambiguityIgnored')
      world.onOpened = async (storage) => {
        const recovered = storage.takeRecovered();
        storage.takeRecovered = () => ({ ...recovered, ambiguousTo: 0 });
      };
    // After an older version has forced the log, this restart is the upgrade.
    if (mistake !== 'termReused' && (removalTerm === 'same' || random.oneIn(3))) await this.#restart(survivor);
    world.onOpened = undefined;
  }

  /** Writes, perhaps restarts a member, and adds a voter. */
  async grow(): Promise<void> {
    const [cluster, random, { totals, options }] = [this.#cluster, this.#random, this.#deps];
    if (cluster.machines.length > 1) await this.#writeLarge(random.below(40));
    if (random.oneIn(6)) await this.#restart(random.pick(cluster.machines));
    const id = await this.#addMember();
    const { storage, node } = cluster.hostOf(cluster.machines[0] as Machine).assembled;
    totals.added++;
    if (node.raft.log.firstIndex() > this.#forcedIndex) totals.addedFromSnapshot++;
    else if (storage.firstIndex() > this.#forcedIndex) totals.addedFromFiles++;
    const joined = cluster.join(id, options);
    await this.#writeLarge(random.below(4));
    if (random.oneIn(6)) await this.#restart(joined);
    await cluster.settle();
  }

  /** Repeats the request until the members have been connected for long enough. */
  async #addMember(): Promise<MemberId> {
    const cluster = this.#cluster;
    for (;;) {
      await cluster.settle();
      const { leader } = cluster;
      const request = create(MemberAddRequestSchema, { peerURLs: [`http://added${++this.#urls}:2380`] });
      const call = this.#request(leader, 'MemberAdd', toBinary(MemberAddRequestSchema, request));
      await cluster.until(() => call.ended, 'a response to the addition of a member');
      const { members } = cluster.hostOf(leader).assembled;
      const added = members.list().find(({ id }) => cluster.machines.every((machine) => machine.id !== id));
      if (added !== undefined) return added.id;
      assertEq('the rejection of a member', String(call.status?.text), 'etcdserver: unhealthy cluster');
      await cluster.run(2000);
    }
  }

  #request(machine: Machine, method: string, request: Bytes): RecordingCall {
    const host = this.#cluster.hostOf(machine);
    const call = host.call(`/etcdserverpb.Cluster/${method}`);
    this.#cluster.enter(host, () => call.write(request));
    return call;
  }

  async #writeLarge(count: number): Promise<void> {
    const cluster = this.#cluster;
    const client = cluster.clientOf(cluster.machines[0] as Machine);
    for (let i = 0; i < count; i++) {
      client.put(`large${i % 3}`, `${i}`.padEnd(2000));
      await cluster.awaitResponses();
      await cluster.run(50);
    }
  }

  async #restart(machine: Machine): Promise<void> {
    await this.#cluster.powerFails(machine, this.#random.pick(crashModes));
    await this.#cluster.settle();
  }
}
