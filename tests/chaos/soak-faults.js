/**
 * The faults of `soak.test.js`. Each ends when its victim is whole again, so only one member is damaged at a time, and
 * resolves to the victim's name. The first member is paused and cut off like the others, but never restarted or damaged.
 */
import { rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../harness/wait.js';
import { damageLog, damageValues, filesOf, untilScrubbedClean } from './live-damage.js';

const anyOf = ({ cluster, random }) => random.pick(cluster.members);
const victimOf = ({ cluster, random }) => random.pick(cluster.members.slice(1));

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
