/**
 * A cluster loses its quorum, is forced to one member, and grows again under writes and crashes.
 *
 *     quorum lost -> uncommitted entries -> `--force-new-cluster` -> add a member, write, add a member ...
 *
 * The log's cache is small, so a new member gets old entries from the files, which also hold any dropped ones. The
 * survivor has all committed entries, so the checker's rules hold for the entire run. It may not know that they are
 * committed, unless an older version forces it. Nor can it know that it lacks none, so it raises the revision if the
 * others had a quorum.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { MemberAddRequestSchema, MemberUpdateRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import { confChangeType, type Entry, entryType } from '../../wire/raftpb/types.js';
import { assertEq } from '../checkers/checker.js';
import { type Forcing, forcedStart, thisVersion } from '../machine/forced-start.js';
import type { Machine } from '../machine/machine.js';
import { ScriptedCluster, type ScriptedClusterOptions } from './scripted-cluster.js';

const droppedEntryServed = [/commits another entry/, /as member \w+ writes it/];

/** The planted bugs, each with the violations that may report it. */
export const forcedPlants = {
  /** The running version writes its removals in the term of its own removal, which it has dropped. */
  termReused: droppedEntryServed,
  /** Startup does not detect that an older version reused the term. */
  ambiguityIgnored: droppedEntryServed,
  /** The running version trusts the stored commit index. */
  acknowledgedDropped: [/the forced log ends at/],
  /** The running version keeps the revision, although the others had a quorum. */
  revisionKept: [/has kept the revision/],
} as const;
export type ForcedPlant = keyof typeof forcedPlants;

const likeEtcd: Forcing = { removalTerm: 'same', dropsUncommitted: true, mayRaise: false };
const olderVersions: readonly Forcing[] = [likeEtcd, { ...likeEtcd, removalTerm: 'next' }];

const plantedForcings: Record<ForcedPlant, Forcing> = {
  termReused: { ...thisVersion, removalTerm: 'same', mayRaise: false },
  ambiguityIgnored: likeEtcd,
  acknowledgedDropped: { ...thisVersion, dropsUncommitted: true },
  revisionKept: { ...thisVersion, mayRaise: false },
};

export const noForcedTotals = () => ({
  forced: 0,
  forcedInSameTerm: 0,
  raised: 0,
  /** Power failures during a forced start. */
  interrupted: 0,
  /** Those after which the revision was raised already. */
  interruptedWhenRaised: 0,
  /** Entries that the survivor had, but that were never committed. */
  uncommitted: 0,
  uncommittedChanges: 0,
  /** Survivors that were stopped right after an acknowledged write. */
  stoppedAtOnce: 0,
  added: 0,
  /** Members that were added while the leader had the removals only in its files. */
  addedFromFiles: 0,
  /** Members that were added when the leader no longer served the removals. */
  addedFromSnapshot: 0,
});
export type ForcedTotals = ReturnType<typeof noForcedTotals>;

/** About the number of disk calls of a forced start that raises the revision. */
const raiseCallsMax = 80;

function isRemoval(entry: Entry): boolean {
  const change = entry.type === entryType.normal ? undefined : decodeConfChange(entry);
  return change !== undefined && !isV2(change) && change.type === confChangeType.removeNode;
}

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
    const isOlder = mistake === undefined ? random.oneIn(2) : mistake === 'ambiguityIgnored';
    const drawn = isOlder ? random.pick(olderVersions) : thisVersion;
    const needsTail = isOlder || mistake === 'termReused';
    const survivor = await (needsTail || random.oneIn(2) ? run.loseQuorum() : run.loseQuorumAtOnce());
    await run.force(survivor, mistake === undefined ? drawn : plantedForcings[mistake]);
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
  /** The index of the first entry that the last forced start has replaced or committed. */
  #forcedIndex = 0;
  /** Whether the lost members could have committed without the survivor. */
  #hadQuorum = false;

  constructor(cluster: ScriptedCluster, deps: ForcedRunDeps) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    this.#deps = deps;
  }

  /** Leaves one stopped member, which was a leader or a follower, and may have entries that were never committed. */
  async loseQuorum(): Promise<Machine> {
    const [cluster, random, { totals, mistake }] = [this.#cluster, this.#random, this.#deps];
    await cluster.write(cluster.leader, random.below(8));
    await cluster.settle();
    // Wait until the idle members have persisted their commit index.
    await cluster.run(500);
    const { leader } = cluster;
    const survivor = random.pick([leader, cluster.follower]);
    // The leader's entries still arrive, but no acknowledgement does.
    for (const { id } of cluster.machines) if (id !== leader.id) cluster.network.block(id, leader.id);
    const update = create(MemberUpdateRequestSchema, {
      ID: survivor.id,
      peerURLs: [`http://moved${++this.#urls}:2380`],
    });
    const changeAt = random.below(4);
    for (let at = 0, count = random.below(7); at < count; at++) {
      if (at !== changeAt) cluster.clientOf(leader).put(`uncommitted${at}`);
      else if (mistake === 'termReused' || random.oneIn(2)) this.#proposeRemoval(leader, survivor.id);
      else this.#request(leader, 'MemberUpdate', toBinary(MemberUpdateRequestSchema, update));
      await cluster.run(20);
    }
    const { storage } = cluster.hostOf(survivor).assembled;
    const tail = cluster.checker
      .viewOf(survivor.id)
      .written.slice(cluster.checker.lastIndex + 1, storage.lastIndex() + 1);
    totals.uncommitted += tail.length;
    totals.uncommittedChanges += tail.filter((entry) => entry?.type !== entryType.normal).length;
    this.#leaveOnly(survivor);
    this.#hadQuorum ||= tail.some((entry) => entry !== undefined && isRemoval(entry));
    return survivor;
  }

  /** Leaves one stopped follower, which has stored the last acknowledged write, but perhaps not its commit. */
  async loseQuorumAtOnce(): Promise<Machine> {
    const cluster = this.#cluster;
    await cluster.settle();
    const { leader, follower } = cluster;
    // Without the members beyond a bare quorum, each write needs the survivor.
    const others = cluster.machines.filter((machine) => machine !== leader && machine !== follower);
    for (const machine of others.slice(Math.floor(cluster.machines.length / 2) - 1)) cluster.cutOff(machine);
    await cluster.write(leader, 1 + this.#random.below(8));
    this.#deps.totals.stoppedAtOnce++;
    return this.#leaveOnly(follower);
  }

  #leaveOnly(survivor: Machine): Machine {
    const cluster = this.#cluster;
    this.#hadQuorum = cluster.machines.length > 2;
    this.#forcedIndex = cluster.checker.lastIndex + 1;
    for (const machine of cluster.machines.splice(0)) if (machine !== survivor) machine.destroy();
    cluster.machines.push(survivor);
    survivor.powerFails(this.#random.pick(crashModes));
    cluster.network.openAll();
    return survivor;
  }

  /** Skips the checks of `MemberRemove`, which passed just before the quorum was lost. */
  #proposeRemoval(leader: Machine, nodeId: MemberId): void {
    const host = this.#cluster.hostOf(leader);
    const change = { type: confChangeType.removeNode, nodeId, context: undefined };
    const waiter = { context: backgroundContext, applied() {}, failed() {} };
    this.#cluster.enter(host, () => host.assembled.member.proposeConfChange(change, waiter));
  }

  async force(survivor: Machine, forcing: Forcing): Promise<void> {
    const [cluster, random, { totals, mistake }] = [this.#cluster, this.#random, this.#deps];
    const { world } = survivor;
    const { removalTerm } = forcing;
    const { checker } = cluster;
    const mustRaise = this.#hadQuorum && (forcing.mayRaise || mistake === 'revisionKept');
    const force = forcedStart({ checker, world, mustRaise }, forcing);
    const raisedBefore = checker.model.raisedTo.length;
    let crashes = random.pick(mustRaise ? [0, 1, 2, 3] : [0, 0, 1]);
    let hasCrashed = false;
    world.onOpened = (storage) => {
      if (crashes-- > 0) world.disk.crashAtCall = world.disk.calls + 1 + random.below(mustRaise ? raiseCallsMax : 3);
      const forced = force(storage);
      if (hasCrashed && checker.model.raisedTo.length > raisedBefore) totals.interruptedWhenRaised++;
      return forced;
    };
    for (;;) {
      survivor.start();
      await cluster.until(() => survivor.isServing || !survivor.up, 'the forced member');
      if (survivor.up) break;
      totals.interrupted++;
      hasCrashed = true;
    }
    world.disk.crashAtCall = Number.POSITIVE_INFINITY;
    totals[removalTerm === 'same' ? 'forcedInSameTerm' : 'forced']++;
    assertEq('raises of the revision', String(checker.model.raisedTo.length - raisedBefore), String(Number(mustRaise)));
    totals.raised += Number(mustRaise);
    await cluster.write(survivor, random.below(4));
    // Simulate an operator who sometimes leaves `--force-new-cluster` in the configuration.
    world.onOpened = random.oneIn(2) ? undefined : forcedStart({ checker, world, mustRaise: false }, thisVersion);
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
