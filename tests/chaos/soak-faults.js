/**
 * The faults of `soak.test.js`. Each ends when its victim is whole again, so only one member is damaged at a time, and
 * resolves to the victim's name, if any. The first member is paused and cut off like the others, but never restarted or damaged.
 */
import { rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../harness/wait.js';
import { damageLog, damageValues, filesOf, untilScrubbedClean } from './live-damage.js';

const anyOf = ({ cluster, random }) => random.pick(cluster.members);
const victimOf = ({ cluster, random }) => random.pick(cluster.members.slice(1));
/** Short times are as frequent as long ones. */
const between = (random, minMs, maxMs) => minMs * (maxMs / minMs) ** (random.below(1000) / 1000);

/** More than can be in flight when a fault begins, so the cluster must serve during the fault. */
const writesToProveService = 350;
/** Each returns the blocked links, as pairs of a sender and a receiver. */
const oneWayPartitions = [
  (leader, follower) => [[leader, follower]],
  (leader, follower) => [[follower, leader]],
  (_leader, follower, other) => [[follower, other]],
  (leader, ...followers) => followers.map((follower) => [follower, leader]),
  (leader, ...followers) => followers.map((follower) => [leader, follower]),
];

export const faults = {
  async kill(world) {
    const victim = victimOf(world);
    await victim.stop('SIGKILL');
    await sleep(world.holdMs);
    await world.cluster.start(victim).ready();
    return victim.name;
  },
  'values-running': (world) => whileRunning(world, damageValues),
  async pause(world) {
    const victim = anyOf(world);
    victim.pause();
    await sleep(world.holdMs);
    victim.resume();
    return victim.name;
  },
  'log-stopped': (world) => whileStopped(world, damageLog),
  async 'full-disk'(world) {
    const victim = victimOf(world);
    await whileFull(world, [victim], () =>
      waitFor('a full disk', async () => (await victim.metric('quorate_disk_pressure')) === 3),
    );
    return victim.name;
  },
  /** Only the disks of a majority raise the alarm. */
  async 'full-disks'(world) {
    await whileFull(world, world.cluster.members.slice(1), async () => {
      await waitFor('NOSPACE', async () => (await world.etcd.maintenance.alarms().catch(() => [])).length > 0);
      const own = victimOf(world).connect();
      await own.maintenance.defragment().finally(() => own.close());
    });
    return 'm2 and m3';
  },
  async partition(world) {
    const { cluster, random, holdMs } = world;
    const victim = anyOf(world);
    const isOneWay = random.oneIn(3);
    for (const other of cluster.members.filter((member) => member !== victim)) {
      cluster.links.blackhole(victim, other);
      if (!isOneWay) cluster.links.blackhole(other, victim);
    }
    await sleep(holdMs);
    cluster.links.heal();
    return victim.name;
  },
  /** Each shape lasts from less than an election timeout to longer than idle connections live. */
  async 'one-way'({ cluster, random, workload }) {
    for (const linksOf of oneWayPartitions) {
      const leader = await cluster.leader();
      const followers = random.shuffle(cluster.members.filter((member) => member !== leader));
      for (const [from, to] of linksOf(leader, ...followers)) cluster.links.blackhole(from, to);
      await workload.writes(writesToProveService);
      await sleep(between(random, 200, 8000));
      cluster.links.heal();
    }
  },
  /** A forwarded proposal must not be sent again on the next connection. */
  async 'flaky-links'({ cluster, random, workload }) {
    cluster.links.delay(random.pick(cluster.members), random.pick(cluster.members), 1 + random.below(100));
    for (let cuts = 1 + random.below(5); cuts > 0; cuts--) {
      const [from, to] = random.shuffle([...cluster.members]);
      cluster.links.cut(from, to);
      await sleep(random.below(500));
    }
    await workload.writes(writesToProveService);
    cluster.links.heal();
  },
  async 'paused-leader'({ cluster, random }) {
    const leader = await cluster.leader();
    leader.pause();
    await sleep(between(random, 100, 10_000));
    leader.resume();
    return leader.name;
  },
  /** A follower keeps its connections, and misses more entries than the leader keeps for it. */
  async 'far-behind'({ cluster, random, workload }) {
    const leader = await cluster.leader();
    const victim = random.pick(cluster.members.filter((member) => member !== leader));
    if (random.oneIn(2)) victim.pause();
    else
      for (const other of cluster.members.filter((member) => member !== victim)) {
        cluster.links.blackhole(victim, other);
        cluster.links.blackhole(other, victim);
      }
    await workload.writes(7000);
    victim.resume();
    cluster.links.heal();
    return victim.name;
  },
  'log-running': (world) => whileRunning(world, damageLog),
  async wipe(world) {
    const victim = victimOf(world);
    await victim.stop('SIGKILL');
    rmSync(join(victim.dataDir, 'member'), { recursive: true });
    const { process } = world.cluster.start(victim);
    await waitFor('the promotion', () => {
      if (!process.isRunning) throw new Error(`${victim.name} is not running: ${process.tail}`);
      return process.stderr.includes('promoted this member');
    });
    await victim.ready();
    return victim.name;
  },
  'values-stopped': (world) => whileStopped(world, damageValues),
  'catalog-stopped': (world) =>
    whileStopped(world, (victim) => truncateSync(filesOf(victim, 'snap/values', 'catalog')[0], 100)),
};

async function whileFull(world, victims, act) {
  const fill = () => victims.map(({ name }) => world.disks.get(name).fill());
  const timer = setInterval(fill, 500);
  try {
    fill();
    await act();
    await sleep(world.holdMs);
  } finally {
    clearInterval(timer);
  }
  await makeRoom(world);
}

async function whileRunning(world, damage) {
  const victim = victimOf(world);
  damage(victim, world.random);
  await untilScrubbedClean(victim);
  return victim.name;
}

async function whileStopped(world, damage) {
  const victim = victimOf(world);
  await victim.stop(world.random.pick(['SIGKILL', 'SIGTERM']));
  damage(victim, world.random);
  await untilScrubbedClean(world.cluster.start(victim));
  return victim.name;
}

/** A member may raise the alarm once more before it has seen the free space. */
async function makeRoom({ disks, etcd }) {
  for (const disk of disks.values()) disk.clear();
  const untilMs = performance.now() + 1500;
  await waitFor('the alarm to stay disarmed', async () => {
    await sleep(200);
    const alarms = (await etcd.maintenance.alarms().catch(() => undefined))?.filter(({ kind }) => kind === 'noSpace');
    for (const alarm of alarms ?? []) await etcd.maintenance.disarm(alarm).catch(() => {});
    return alarms?.length === 0 && performance.now() > untilMs;
  });
}

/** Undoes whatever an unfinished fault has left. */
export async function heal(world) {
  const { cluster } = world;
  cluster.links.heal();
  for (const disk of world.disks.values()) disk.clear();
  for (const member of cluster.members) {
    member.resume();
    if (!member.process.isRunning) cluster.start(member);
  }
  await makeRoom(world);
  for (const member of cluster.members) await member.ready();
}
