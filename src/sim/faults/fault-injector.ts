/**
 * Injects faults into a simulated cluster: into links, processes, disks and clocks. Each fault starts at a time drawn
 * from the seed, lasts for a while and ends by itself. The run's plan says which kinds occur.
 *
 * Limits: only the operator (`operator.ts`) destroys disks, and never those of a quorum. Every other fault may hit all
 * members at once.
 */
import type { MemberId } from '../../base/ids.js';
import type { Random } from '../../base/random.js';
import { DiskFailure } from '../../formats/wal/disk.js';
import type { CrashMode } from '../machine/disk.js';
import type { Machine } from '../machine/machine.js';
import type { SimCluster } from '../runs/cluster.js';

const modes: readonly CrashMode[] = ['drop', 'keep', 'tear', 'tear', 'tear'];

export type FaultKind =
  | 'quality'
  | 'oneWay'
  | 'isolate'
  | 'split'
  | 'flap'
  | 'sleep'
  | 'depose'
  | 'kill'
  | 'stop'
  | 'powerFails'
  | 'powerFailsSoon'
  | 'allPowerFails'
  | 'syncError'
  | 'fullDisk'
  | 'allDisksFull'
  | 'slowDisk'
  | 'wallJump'
  | 'moveLeader'
  | 'takeLead'
  | 'slowCpu'
  | 'verySlowCpu'
  | 'away'
  | 'slowThenAway';

const kinds: readonly FaultKind[] = [
  'quality',
  'oneWay',
  'isolate',
  'split',
  'flap',
  'sleep',
  'depose',
  'kill',
  'stop',
  'powerFails',
  'powerFailsSoon',
  'syncError',
  'fullDisk',
  'allDisksFull',
  'slowDisk',
  'wallJump',
  'moveLeader',
  'slowCpu',
  'away',
];

/** Picks a random subset of the fault kinds for a run, so that no kind is always masked by the others. */
export function drawFaultKinds(random: Random): FaultKind[] {
  const chosen = random.shuffle([...kinds]).slice(0, 2 + random.below(kinds.length - 2));
  return [...chosen, ...chosen.slice(0, 3), 'quality', ...(random.oneIn(3) ? (['allPowerFails'] as const) : [])];
}

export class FaultInjector {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  #awayUntilMs = 0;

  constructor(cluster: SimCluster) {
    const { faults, faultEveryMs } = cluster.plan;
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    if (faults.length > 0) cluster.every(faultEveryMs, () => this.inject(this.#random.pick(faults)));
  }

  inject(kind: FaultKind, victim = this.#pickVictim()): void {
    const random = this.#random;
    if (victim === undefined) return;
    switch (kind) {
      case 'quality':
        return this.#changeLinkQuality();
      case 'oneWay':
        return this.#blockLinks([[victim.id, this.#pickPeer(victim)]]);
      case 'isolate':
        return this.#isolate(victim);
      case 'split':
        return this.#split();
      case 'flap':
        return this.#flap(victim.id, this.#pickPeer(victim), 2 + random.below(10));
      case 'sleep':
        return this.#sleep(victim);
      case 'depose':
        return this.#depose();
      case 'kill':
        return victim.kill();
      case 'stop':
        return victim.stop();
      case 'powerFails':
        return victim.powerFails(random.pick(modes));
      case 'powerFailsSoon':
        victim.world.disk.crashAtCall = victim.world.disk.calls + 1 + random.below(60);
        return;
      case 'allPowerFails':
        for (const machine of this.#cluster.machines) machine.powerFails(random.pick(modes));
        return;
      case 'syncError':
        return this.#failOnce(victim);
      case 'fullDisk':
        return this.#fillDisk(victim);
      case 'allDisksFull':
        return this.#fillAllDisks();
      case 'slowDisk':
        return this.#slowDisk(victim);
      case 'wallJump':
        victim.world.wallOffsetMs += (random.below(2001) - 1000) * random.pick([1, 60, 3600]);
        return;
      case 'moveLeader':
        return this.#moveLeader();
      case 'takeLead':
        return this.#moveLeader(victim.id);
      case 'slowCpu':
        return this.#slowDown(victim, random.pick([10, 50, 200]), 300 + random.below(4000));
      case 'verySlowCpu':
        return this.#slowDown(victim, 400, 1500 + random.below(2500));
      case 'away':
        return this.#isolateFollower();
      case 'slowThenAway':
        return this.#isolateFollower(500 + random.below(1500));
    }
  }

  /** Picks the member to hit, with a bias towards the leader. */
  #pickVictim(): Machine | undefined {
    const { leader } = this.#cluster;
    if (leader !== undefined && this.#random.oneIn(2)) return leader;
    const candidates = this.#cluster.machines.filter(({ retired }) => !retired);
    return candidates.length > 0 ? this.#random.pick(candidates) : undefined;
  }

  #pickFollower(): Machine | undefined {
    const { machines, leader } = this.#cluster;
    return this.#random.pick(machines.filter((machine) => machine !== leader && !machine.retired));
  }

  #slowDown(victim: Machine, turnMs: number, forMs: number): void {
    const { schedule, plan } = this.#cluster;
    if (victim.turnMs >= turnMs) return;
    victim.turnMs = turnMs;
    schedule.after(forMs, () => {
      if (victim.turnMs === turnMs) victim.turnMs = plan.turnMs;
    });
  }

  /**
   * Cuts a follower off for so long that the leader stops keeping entries for it. The others keep their quorum. With
   * `slowBeforeMs`, the follower is slowed down first, so that it reconnects with a backlog of work.
   */
  #isolateFollower(slowBeforeMs = 0): void {
    const { network, nowMs, schedule } = this.#cluster;
    const random = this.#random;
    const victim = this.#pickFollower();
    if (victim === undefined || nowMs < this.#awayUntilMs) return;
    const awayMs = 1200 + random.below(1000);
    this.#awayUntilMs = nowMs + slowBeforeMs + awayMs;
    if (slowBeforeMs > 0)
      this.#slowDown(victim, random.pick([400, 800]), slowBeforeMs + awayMs + 500 + random.below(2000));
    schedule.after(slowBeforeMs, () => {
      if (this.#cluster.healing) return;
      this.#isolate(victim, 2, awayMs);
      network.disconnect(victim.id);
    });
  }

  #pickPeer(excluded: Machine): MemberId {
    const others = this.#cluster.machines.filter((machine) => machine !== excluded && !machine.retired);
    return others.length > 0 ? this.#random.pick(others).id : excluded.id;
  }

  #changeLinkQuality(): void {
    const random = this.#random;
    const { quality } = this.#cluster.network;
    quality.latencyMs = random.pick([0.3, 0.3, 1, 1, 5, 30]);
    quality.lossOneIn = random.pick([0, 0, 0, 1000, 200, 30]);
    quality.duplicateOneIn = random.pick([0, 0, 5]);
  }

  /** Blocks the given directions for a while, or until the run heals. */
  #blockLinks(links: readonly (readonly [MemberId, MemberId])[], forMs?: number): void {
    const { network, schedule } = this.#cluster;
    const random = this.#random;
    for (const [from, to] of links) network.block(from, to);
    schedule.after(forMs ?? 100 + random.below(random.pick([500, 3000, 12_000])), () => {
      for (const [from, to] of links) network.open(from, to);
    });
  }

  /** `direction`: 0 blocks messages from the victim, 1 blocks messages to it, and 2 blocks both. */
  #isolate(victim: Machine, direction = this.#random.below(3), forMs?: number): void {
    const links: [MemberId, MemberId][] = [];
    for (const { id } of this.#cluster.machines) {
      if (id === victim.id) continue;
      if (direction !== 1) links.push([victim.id, id]);
      if (direction !== 0) links.push([id, victim.id]);
    }
    this.#blockLinks(links, forMs);
    // Clients that know only this member keep trying.
    const { schedule, clients } = this.#cluster;
    for (let times = 8; times > 0; times--)
      schedule.after(
        this.#random.below(forMs ?? 3000),
        () => this.#cluster.healing || (victim.host && clients.putVia(victim.host)),
      );
  }

  #split(): void {
    const { machines } = this.#cluster;
    const side = machines.map(() => this.#random.oneIn(2));
    const links: [MemberId, MemberId][] = [];
    machines.forEach((from, at) => {
      machines.forEach((to, other) => {
        if (side[at] !== side[other]) links.push([from.id, to.id]);
      });
    });
    this.#blockLinks(links);
  }

  #flap(from: MemberId, to: MemberId, times: number): void {
    const { network, schedule } = this.#cluster;
    if (times === 0 || this.#cluster.healing) return network.open(from, to);
    if (times % 2 === 0) network.block(from, to);
    else network.open(from, to);
    schedule.after(10 + this.#random.below(400), () => this.#flap(from, to, times - 1));
  }

  #sleep(victim: Machine): void {
    victim.sleep();
    this.#cluster.schedule.after(50 + this.#random.below(this.#random.pick([500, 3000, 8000])), () => victim.wake());
  }

  /**
   * Pauses or isolates a leader until there is another one. Its clients go on writing to it. Then they read from it,
   * before it learns that it was deposed.
   */
  #depose(): void {
    const { leader, schedule, clients } = this.#cluster;
    const host = leader?.host;
    if (leader === undefined || host === undefined) return;
    const random = this.#random;
    const asleep = random.oneIn(2);
    if (asleep) leader.sleep();
    else this.#isolate(leader, 2);
    for (let times = random.pick([0, 20, 60]); times > 0; times--) clients.putVia(host);
    const ms = 1000 + random.below(3000);
    schedule.after(ms, () => {
      for (let times = 3; times > 0; times--) clients.rangeVia(host);
    });
    schedule.after(ms + random.below(1000), () => leader.wake());
  }

  /** Makes the next write or sync fail. */
  #failOnce({ world: { disk } }: Machine): void {
    const failingKind = this.#random.pick(['write', 'sync']);
    disk.fails = ({ kind, path }) => {
      if (kind !== failingKind) return undefined;
      disk.fails = () => undefined;
      return new DiskFailure('EIO', path, `EIO: ${kind}, ${path}`);
    };
  }

  /** Another program takes nearly all free space for a while. */
  #fillDisk({ world: { disk, options } }: Machine): void {
    const random = this.#random;
    this.#cluster.checker.mayLackSpace = true;
    disk.capacityBytes = disk.usedBytes + random.pick([0, 1, 4]) * random.below(options.fileBytes);
    this.#cluster.schedule.after(200 + random.below(6000), () => {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  }

  /** Fills all disks but for a little space, so that the members can still commit an alarm. */
  #fillAllDisks(): void {
    const { machines, checker, schedule } = this.#cluster;
    const disks = machines.map(({ world }) => world.disk);
    const leftBytes = this.#random.below(this.#random.pick([2000, 20_000]));
    checker.mayLackSpace = true;
    for (const disk of disks) disk.capacityBytes = disk.usedBytes + leftBytes;
    schedule.after(500 + this.#random.below(4000), () => {
      for (const disk of disks) disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  }

  #slowDisk(victim: Machine): void {
    const random = this.#random;
    const { schedule } = this.#cluster;
    if (random.oneIn(2)) victim.diskStallsToMs = schedule.nowMs + random.below(random.pick([300, 2500, 4000]));
    victim.diskMs = random.pick([2, 10, 40]);
    schedule.after(500 + random.below(8000), () => {
      victim.diskMs = 0.3;
    });
  }

  #moveLeader(target?: MemberId): void {
    const { leader } = this.#cluster;
    if (leader === undefined) return;
    const to = target ?? this.#pickPeer(leader);
    leader.enter((host) => host.assembled.node.transferLeader(to));
  }
}
