/**
 * A follower with space for one snapshot, but not for two, is sent several that overlap. Meanwhile transfers stall,
 * leaders change, peers send databases for a repair, and the power fails.
 *
 *     safety     the follower never exits for lack of space, and all cluster invariants hold
 *     liveness   it catches up once the faults end, on the same disk, and no discarded transfer keeps its space
 */

import { Random } from '../../base/random.js';
import { transferTickMs } from '../../member/snapshot/transfer-progress.js';
import { assert } from '../checkers/checker.js';
import type { Machine } from '../machine/machine.js';
import { snapFolder } from '../machine/repairs.js';
import type { SnapshotTransfer } from '../network/snapshots.js';
import { ScriptedCluster, type ScriptedClusterOptions, type ScriptedFault } from './scripted-cluster.js';

/** `repairs` gives members their peers' addresses, which they need to exit on a full disk. Scrubs are off for speed. */
export const snapshotCluster: ScriptedClusterOptions = { repairs: true, member: { scrubIntervalMs: 0 } };
/** Free space as a multiple of the snapshot size: 2 to install a database in etcd's format, the rest for the log. */
const spaceFactor = 2.3;
/** The time allowed for deleting partial snapshots: the read timeout plus a few ticks. */
const cleanupTimeoutMs = 7000;

export class LaggingFollower {
  readonly transfers: SnapshotTransfer[] = [];
  /** See `SnapshotTransfer.pieceMs`. It applies to the transfers that begin from now on. */
  pieceMs = 100;
  snapshotBytes = 0;

  /** Isolates a follower until it needs a snapshot, then reconnects it and resolves immediately. */
  static async of(cluster: ScriptedCluster, format: 'etcd' | 'files'): Promise<LaggingFollower> {
    const follower = new LaggingFollower(cluster, cluster.follower);
    if (format === 'etcd') cluster.network.unannounced = ['format-5'];
    await follower.#fallBehind();
    follower.setFreeSpace(spaceFactor * follower.snapshotBytes);
    cluster.network.openAll();
    return follower;
  }

  private constructor(
    readonly cluster: ScriptedCluster,
    readonly machine: Machine,
  ) {
    cluster.network.onTransfer = (transfer) => {
      if (transfer.link.to !== machine) return;
      transfer.pieceMs = this.pieceMs;
      this.transfers.push(transfer);
    };
  }

  async #fallBehind(): Promise<void> {
    const { cluster } = this;
    const { leader, random } = cluster;
    await cluster.fallBehind(this.machine, async () => {
      for (let i = 0; i < 80; i++) {
        cluster.clientOf(leader).put(`large${i}`, Buffer.from(random.bytes(600)).toString('base64'));
        if (i % 4 === 3) await cluster.awaitResponses();
      }
    });
    const dump = cluster.hostOf(leader).assembled.beginDump();
    while (dump?.plan(4096) === false) await cluster.run(1);
    this.snapshotBytes = dump?.sizeBytes ?? 0;
    dump?.close();
  }

  get peers(): Machine[] {
    return this.cluster.machines.filter((each) => each !== this.machine);
  }

  get open(): SnapshotTransfer[] {
    return this.transfers.filter(({ isOpen, isStalled }) => isOpen && !isStalled);
  }

  /** The names of the partial snapshots on its disk. */
  get partialSnapshots(): string[] {
    return this.machine.world.disk.peekNames(snapFolder).filter((name) => /^tmp-.*\.db$|^incoming$/.test(name));
  }

  setFreeSpace(bytes: number): void {
    const { disk } = this.machine.world;
    disk.capacityBytes = disk.usedBytes + Math.ceil(bytes);
  }

  async untilSent(share: number): Promise<SnapshotTransfer> {
    const find = () => this.open.find(({ sentFraction }) => sentFraction >= share);
    await this.cluster.until(() => find() !== undefined, 'a transfer');
    return find() as SnapshotTransfer;
  }

  /** Transfers leadership to another peer. As in etcd, the former leader keeps sending its snapshot. */
  changeLeader(): void {
    const next = this.peers.find(({ host }) => host?.assembled.member.isLeader === false);
    next?.enter(({ assembled }) => assembled.loop.transferLeader(next.id));
  }

  /** Makes each peer send its database as for a repair, unless it is sending one already. */
  sendForRepair(): void {
    for (const peer of this.peers) peer.enter(({ assembled }) => assembled.repair.sendDatabase(this.machine.id));
  }

  get hasCaughtUp(): boolean {
    return this.machine.isServing && this.machine.host?.assembled.member.applied === this.cluster.checker.lastIndex;
  }

  /** Asserts that the follower catches up and frees its partial snapshots. Does not resume stalled transfers. */
  async catchUp(withinMs: number): Promise<void> {
    const { cluster, machine } = this;
    const hasCaughtUp = await cluster.schedule.run(withinMs, () => this.hasCaughtUp);
    assert(hasCaughtUp, () => `a member with room for one snapshot has not caught up: ${machine.describe()}`);
    await cluster.until(() => this.open.length === 0, 'the end of all transfers');
    await cluster.run(2 * transferTickMs);
    assert(machine.host?.values.space?.isWaiting === false, () => 'a member that has caught up waits for space');
    // Write an entry, because the follower keeps received value files for a retry until its log grows.
    await cluster.settle();
    await cluster.write(cluster.leader, 1);
    const isClean = await cluster.schedule.run(cleanupTimeoutMs, () => this.partialSnapshots.length === 0);
    assert(isClean, () => `a discarded transfer keeps its space: ${this.partialSnapshots}`);
    machine.world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  }
}

export const noSnapshotTotals = () => ({
  transfers: 0,
  asFiles: 0,
  /** Runs in which two transfers had data on the follower's disk at once. */
  overlaps: 0,
  stalls: 0,
  refusedForSpace: 0,
  powerFailures: 0,
  repairs: 0,
});
export type SnapshotTotals = ReturnType<typeof noSnapshotTotals>;

const faults = ['stall', 'reset', 'reset', 'newLeader', 'newLeader', 'repair', 'power', 'slowDisk'] as const;

export async function simulateSnapshots(seed: number, totals: SnapshotTotals, fault: ScriptedFault = 'none') {
  const random = new Random(seed).fork();
  const cluster = await ScriptedCluster.start(seed, snapshotCluster, fault);
  const follower = await LaggingFollower.of(cluster, random.pick(['etcd', 'etcd', 'files']));
  const { machine, transfers } = follower;
  if (random.oneIn(5)) damage(machine, random);
  let overlaps = false;
  const runFor = (ms: number, isDone = () => false) =>
    cluster.schedule.run(ms, () => {
      overlaps ||= follower.partialSnapshots.filter((name) => name !== 'incoming').length > 1;
      return isDone();
    });
  for (let round = 0, rounds = 2 + random.below(6); round < rounds && !follower.hasCaughtUp; round++) {
    follower.pieceMs = random.pick([0, 30, 100, 300]);
    const share = random.oneIn(4) ? 0 : random.below(100) / 100;
    await runFor(12_000, () => follower.hasCaughtUp || follower.open.some(({ sentFraction }) => sentFraction >= share));
    await runFor(random.below(random.pick([5, 150])));
    await inject(random.pick(faults), follower, totals);
  }
  await runFor(2000);
  follower.pieceMs = 10;
  // A sender doubles its timeout after each stall, and a repair retries within 30 s.
  await follower.catchUp(45_000 + 10_000 * 2 ** transfers.filter(({ outcome }) => outcome === 'stalled').length);
  await cluster.end();
  totals.transfers += transfers.length;
  totals.asFiles += transfers.filter(({ snapshot }) => snapshot.files !== undefined).length;
  totals.refusedForSpace += transfers.filter(({ outcome }) => outcome === 'noSpace').length;
  totals.overlaps += Number(overlaps);
  totals.repairs += machine.world.counts.rebuilds;
}

/** Damages the follower's catalog, so that it receives its snapshots while it is halted. */
export function damage(machine: Machine, random: Random): void {
  machine.powerFails('keep');
  machine.world.isDamaged = machine.world.files.damageCatalog(random);
  machine.start();
}

async function inject(fault: (typeof faults)[number], follower: LaggingFollower, totals: SnapshotTotals) {
  const { cluster, machine, open } = follower;
  const { random, schedule } = cluster;
  switch (fault) {
    case 'stall':
    case 'reset':
      totals.stalls += open.length;
      for (const transfer of open) {
        transfer.isStalled = true;
        if (fault === 'reset') transfer.reset();
      }
      return;
    case 'newLeader':
      return follower.changeLeader();
    case 'repair':
      return follower.sendForRepair();
    case 'power':
      totals.powerFailures++;
      return cluster.powerFails(random.pick([machine, ...cluster.machines]), random.pick(['drop', 'keep', 'tear']));
    case 'slowDisk':
      machine.diskStallsToMs = schedule.nowMs + random.below(7000);
  }
}
