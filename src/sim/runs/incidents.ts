/**
 * Incidents in which a repair could do harm, each with its required outcome. The seed chooses the incident, the size of
 * the cluster, the victims and the timing. Rule numbers refer to `docs/internals/decisions/repair.md`.
 */
import { utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { quorumOf } from '../../cluster/readiness.js';
import {
  CompactionRequestSchema,
  MemberRemoveRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { messageType } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import type { Fault } from '../faults/faults.js';
import type { Machine } from '../machine/machine.js';
import { logFolder, memberFolder } from '../machine/repairs.js';
import { IncidentCluster, storesValues } from './incident-cluster.js';

/** `written` lists the acknowledged values, which all members have. `empty` has a function to wipe each voter. */
type Incident = (cluster: IncidentCluster, written: string[], empty: ReadonlyMap<Machine, () => void>) => Promise<void>;
type DamageKind = 'flipped' | 'lost' | 'catalog' | 'log';

const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const readAll = (cluster: IncidentCluster, machine: Machine, serializable = true) =>
  cluster.call(machine, 'KV/Range', RangeRequestSchema, { ...everything, serializable });

const liveBlocksOf = ({ world }: Machine) =>
  world.files.read()?.blocks.filter(({ liveRows }) => liveRows.length > 0) ?? [];

/** Damages a member. `blockIndex` selects the block to damage. Each stored revision has its own block. */
function damage(cluster: IncidentCluster, machine: Machine, kind: DamageKind, blockIndex: number): void {
  const { world } = machine;
  const { random } = cluster;
  world.isDamaged = true;
  if (kind === 'catalog' || kind === 'log' || random.oneIn(2)) cluster.stop([machine]);
  if (kind === 'catalog') world.files.damageCatalog(random);
  else if (kind === 'log')
    for (const name of world.disk.list(logFolder) ?? []) world.disk.removeNow(`${logFolder}/${name}`);
  else
    for (const block of liveBlocksOf(machine).slice(blockIndex, blockIndex + 1)) world.files.damageBlock(block, kind);
  if (!machine.up) world.crash('keep');
  cluster.start([machine]);
  if (random.oneIn(2)) readAll(cluster, machine);
  if (random.oneIn(4)) world.disk.crashAtCall = world.disk.calls + 1 + random.below(100);
}

/** Changes the first or the last value without invalidating any checksum. */
function tamper(cluster: IncidentCluster, machine: Machine, at: 0 | -1 = 0): void {
  const { world } = machine;
  cluster.stop([machine]);
  for (const block of liveBlocksOf(machine).slice(at).slice(0, 1)) world.files.tamper(block, 'right', 'wrong');
  world.mayBeWrong = true;
  cluster.start([machine]);
}

const hasAllData = (machine: Machine, written: readonly string[]) =>
  machine.isServing && !machine.world.isDamaged && storesValues(machine, written);

async function awaitRepair(cluster: IncidentCluster, written: readonly string[]): Promise<void> {
  const members = () => cluster.machines.filter((machine) => !machine.retired && !cluster.down.has(machine));
  await cluster.until('rule 2: all members serve all data', () =>
    members().every((machine) => hasAllData(machine, written)),
  );
  assert(!cluster.isAlarmed, () => 'rule 2: an alarm was raised without a conflict');
}

async function awaitRepairOrAlarm(cluster: IncidentCluster, written: readonly string[]): Promise<void> {
  // Without a quorum, a member that has halted for a conflict is the only alarm there can be.
  const isSettled = () =>
    cluster.isAlarmed ||
    cluster.machines.some(({ state }) => state === 'diverged') ||
    cluster.machines.every((machine) => hasAllData(machine, written));
  await cluster.until('rule 3: the right data everywhere, or an alarm', isSettled);
}

async function followersOf(cluster: IncidentCluster): Promise<Machine[]> {
  const leader = await cluster.leader();
  return cluster.random.shuffle(cluster.voters.filter((each) => each !== leader));
}

const incidents = {
  /** Reads fail on any number of members, once or for longer than it takes to confirm damage. */
  async outage(cluster, written) {
    const { random, schedule, machines } = cluster;
    const ms = random.pick([1, 500, 2000, 8000]);
    for (const machine of machines.slice(random.pick([0, 0, 1, 2]))) {
      machine.world.readsFailUntilMs = schedule.nowMs + ms;
      readAll(cluster, machine);
    }
    await cluster.run(ms);
    await awaitRepair(cluster, written);
  },
  /** Every member has damaged blocks, each in other places. */
  async damageEverywhere(cluster, written) {
    for (const [blockIndex, machine] of cluster.machines.entries())
      damage(cluster, machine, cluster.random.pick(['flipped', 'lost']), blockIndex);
    await awaitRepair(cluster, written);
  },
  /** Only one member has intact values. It may be a learner. A quorum has its logs. */
  async oneCopyLeft(cluster, written) {
    const { random, machines } = cluster;
    for (const [blockIndex, machine] of random
      .shuffle([...machines])
      .slice(1)
      .entries())
      damage(
        cluster,
        machine,
        blockIndex === 0 && random.oneIn(2) ? 'log' : random.pick(['flipped', 'lost', 'catalog']),
        blockIndex,
      );
    await awaitRepair(cluster, written);
  },
  /** One follower is silently wrong when another needs a repair. The leader may be down. */
  async wrongSource(cluster, written) {
    const { random } = cluster;
    const leader = await cluster.leader();
    const [wrong, victim] = await followersOf(cluster);
    if (wrong === undefined || victim === undefined) return;
    const kind = random.pick<DamageKind>(['flipped', 'lost', 'catalog', 'log']);
    const at = random.pick([0, -1] as const);
    // Without a log entry to compare, a wrong last value looks like a diverged history.
    for (const { world } of cluster.machines) world.mayDiverge = at === -1;
    tamper(cluster, wrong, at);
    // Raft sends a snapshot whatever the repair has decided, and the wrong member may come to lead.
    victim.world.mayBeWrong = kind === 'log';
    if (random.oneIn(3)) cluster.stop([leader]);
    damage(cluster, victim, kind, 1 + random.below(4));
    await cluster.within(8000, () => victim.world.counts.rebuilds > 0 && victim.host !== undefined);
    assert(kind === 'log' || !storesValues(victim, ['wrong']), () => 'rule 3: a repair has taken wrong data');
    victim.world.mayBeWrong = true;
    cluster.start([leader]);
    leader.world.mayBeWrong = wrong.host?.assembled.member.isLeader === true;
    await awaitRepairOrAlarm(cluster, written);
  },
  /** A leader with wrong data sends its snapshot to enough members to form a majority. */
  async wrongMajority(cluster, written) {
    const [wrong, ...others] = await followersOf(cluster);
    const { voters } = cluster;
    const right = await cluster.leader();
    if (wrong === undefined) return;
    const copies = others.slice(0, quorumOf(voters.length) - 1);
    cluster.stop(copies);
    written.push(...(await cluster.write(15)));
    const away = cluster.machines.filter((machine) => machine !== wrong && !copies.includes(machine));
    cluster.stop(away);
    tamper(cluster, wrong);
    for (const { world } of cluster.machines) world.mayBeWrong = true;
    cluster.start(copies);
    await cluster.within(10_000, () => copies.every(({ isServing }) => isServing));
    cluster.start(away);
    await cluster.within(10_000, () => right.isServing);
    right.world.mayBeWrong = storesValues(right, ['wrong']);
    if (!right.world.mayBeWrong) await awaitRepairOrAlarm(cluster, written);
  },
  /** A member is repaired after a hash mismatch, and is then damaged again. */
  async secondRepair(cluster, written) {
    const victim = cluster.random.pick(cluster.voters);
    tamper(cluster, victim);
    await awaitRepair(cluster, written);
    const isRepaired = victim.world.counts.rebuilds > 0;
    damage(cluster, victim, cluster.random.pick(['catalog', 'log']), 0);
    await awaitRepair(cluster, written);
    // Check two folders, because a power failure during the move puts the remaining files in the second.
    const isKept = [1, 2].some((n) =>
      victim.world.disk.peek(`${memberFolder}/damaged/earlier-${n}/member/snap/values/catalog`),
    );
    assert(!isRepaired || isKept, () => 'rule 4: data that no other member has was deleted');
  },
  /** The volumes of some followers are rolled back, while the leader has everything. */
  async rollback(cluster, written) {
    const victims = (await followersOf(cluster)).slice(0, cluster.voters.length >> 1);
    const restores = victims.map(({ world }) => world.snapshot());
    written.push(...(await cluster.write(1 + cluster.random.below(10))));
    cluster.stop(victims);
    for (const restore of restores) restore();
    cluster.start(victims);
    await awaitRepair(cluster, written);
  },
  /** All members but one are rolled back or wiped, and continue without the survivor. */
  async fork(cluster, written, empty) {
    const { random, machines, voters } = cluster;
    const survivor = random.pick(voters);
    const others = voters.filter((machine) => machine !== survivor);
    const restores = random.oneIn(2)
      ? others.map((each) => empty.get(each))
      : others.map(({ world }) => world.snapshot());
    written.push(...(await cluster.write(1 + random.below(10))));
    for (const { world } of machines) world.mayDiverge = world.isDamaged = true;
    const sleeps = random.oneIn(2);
    if (sleeps) survivor.sleep();
    cluster.stop(machines.filter((machine) => machine !== survivor || !sleeps));
    for (const restore of restores) restore?.();
    cluster.start(others);
    const later = await cluster.write(random.pick([1, 5, 40]));
    if (later.length > 1 && random.oneIn(2)) {
      // Only the revisions of `later` are then left to show the fork, and one of those may be damaged on the survivor.
      for (let i = 0; i < 20; i++)
        await cluster.send(await cluster.leader(), 'KV/Put', PutRequestSchema, { key: utf8('hot') });
      const revision = BigInt((await cluster.leader()).host?.assembled.store.revision ?? 0);
      await cluster.send(await cluster.leader(), 'KV/Compact', CompactionRequestSchema, { revision, physical: true });
    }
    if (sleeps) survivor.wake();
    else if (random.oneIn(3)) damage(cluster, survivor, random.pick(['flipped', 'catalog', 'log']), 0);
    else cluster.start([survivor]);
    const reads: ReturnType<typeof readAll>[] = [];
    await cluster.until('rule 4: an alarm, or no quorum that could commit one', () => {
      if (reads.length < 50) reads.push(readAll(cluster, survivor, false));
      assert(!reads.some((read) => read?.status?.code === 0), () => 'rule 4: a read was answered from another history');
      assert(storesValues(survivor, written), () => 'rule 4: the last copy of a history was overwritten');
      return cluster.isAlarmed || voters.filter(({ state }) => state !== 'diverged').length < quorumOf(voters.length);
    });
    await cluster.run(3000);
    const isKept = storesValues(survivor, written) && others.some((machine) => storesValues(machine, later));
    assert(isKept, () => 'rule 4: the last copy of a history was overwritten');
  },
  /** An operator removes voters while one abstains. */
  async removal(cluster, written) {
    const [victim] = await followersOf(cluster);
    if (victim === undefined) return;
    const { tampering } = cluster.network;
    tampering.arrives = (message) => (message.to === victim.id && message.type === messageType.app ? [] : [message]);
    damage(cluster, victim, 'log', 0);
    await cluster.run(9000);
    for (let left = cluster.voters.length; left > 2; left--) {
      const leader = await cluster.leader();
      const isRemoved = await cluster.send(leader, 'Cluster/MemberRemove', MemberRemoveRequestSchema, {
        ID: leader.id,
      });
      if (!isRemoved) break;
      assert(left > 3, () => 'rule 5: a removal has left a quorum that needs a member which does not vote');
      await cluster.until('the end of the removed member', () => leader.retired);
    }
    tampering.arrives = (message) => [message];
    await awaitRepair(cluster, written);
  },
  /** A follower needs new values while it has acknowledged an entry that no source has applied. */
  async uncommittedEntry(cluster, written) {
    const [victim] = await followersOf(cluster);
    if (victim === undefined) return;
    const { tampering } = cluster.network;
    const lastIndex = () => victim.host?.assembled.storage.lastIndex() ?? 0;
    tampering.arrives = (message) => (message.type === messageType.appResp ? [] : [message]);
    cluster.call(await cluster.leader(), 'KV/Put', PutRequestSchema, { key: utf8('pending') });
    await cluster.run(500);
    const durable = lastIndex();
    tampering.arrives = (message) =>
      message.type === messageType.app || message.type === messageType.appResp ? [] : [message];
    damage(cluster, victim, 'catalog', 0);
    if (await cluster.within(20_000, () => victim.world.counts.rebuilds > 0 && victim.host !== undefined))
      assert(lastIndex() >= durable, () => `a repair has lost entry ${durable}, which was durable`);
    tampering.arrives = (message) => [message];
    await awaitRepair(cluster, written);
  },
} satisfies Record<string, Incident>;

export async function simulateIncident(seed: number, fault: Fault = 'none'): Promise<void> {
  const all: [string, Incident][] = Object.entries(incidents);
  const [name, incident] = all[seed % all.length] ?? [];
  const cluster = new IncidentCluster(new Random(seed), fault);
  const empty = new Map(cluster.voters.map((machine) => [machine, machine.world.snapshot()]));
  cluster.start(cluster.voters);
  if (cluster.random.oneIn(4)) await cluster.addLearner();
  const written = await cluster.write(8);
  if (cluster.random.oneIn(2))
    await cluster.send(await cluster.leader(), 'KV/Compact', CompactionRequestSchema, { revision: 7n });
  await cluster.run(500);
  await awaitRepair(cluster, written);
  await cluster.until('confirmed copies', () =>
    cluster.machines.every(({ host }) => host?.assembled.repair.isCopy === false),
  );
  try {
    await incident?.(cluster, written, empty);
  } catch (cause) {
    if (cause instanceof Error) cause.message += `\nin the incident ${name}`;
    throw cause;
  }
}
