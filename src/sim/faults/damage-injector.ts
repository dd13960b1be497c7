/**
 * Damages the disks of a simulated cluster, in addition to all other faults. It aims at the worst moments: a member whose
 * repair is unfinished, two members at once, and a member that has entries which no other running member has.
 *
 * A cluster that is beyond repair skips the final checks. So in most runs, damage spares a majority of the voters,
 * except for single blocks that the members can repair from each other.
 *
 * Limit: WAL damage that looks like a torn write at startup is reverted, because nothing can repair it.
 */

import { noBytes } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import { sectorBytes } from '../../formats/wal/format.js';
import { openWalAt } from '../../formats/wal/open.js';
import { lastWritten } from '../../formats/wal/segment-reader.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import { repairPath } from '../../member/peers/survey.js';
import { decodeIdentity, identityFileIn } from '../../repair/damage/identity-file.js';
import { messageType } from '../../wire/raftpb/types.js';
import type { SimDisk } from '../machine/disk.js';
import type { SimHost } from '../machine/host.js';
import type { Machine } from '../machine/machine.js';
import { logFolder, memberFolder, readOnlyDisk } from '../machine/repairs.js';
import { type StoredBlock, type StoredState, valuesFolder } from '../machine/stored-files.js';
import type { SimCluster } from '../runs/cluster.js';

const kinds = ['catalog', 'flipped', 'flipped', 'lost', 'logBit', 'logBit', 'logSector', 'logRemoved'] as const;
type Kind = (typeof kinds)[number] | 'identity' | 'marker';
const targets = ['one', 'one', 'one', 'two', 'survivor', 'survivor'] as const;

export const noDamageCounts = () => ({
  damagedValues: 0,
  damagedLogs: 0,
  damagedMarkers: 0,
  damagedDuringRepair: 0,
  damagedTwo: 0,
  damagedAll: 0,
  readErrors: 0,
  damagedSurvivor: 0,
});

export class DamageInjector {
  readonly counts = noDamageCounts();
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #everyMs: number;
  readonly #sparesMajority: boolean;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    this.#everyMs = this.#random.pick([500, 1000, 2500]);
    this.#sparesMajority = !this.#random.oneIn(5);
    // Wait for the first election.
    this.#scheduleNext(1500 + this.#random.below(1000));
  }

  /**
   * Whether the cluster is too damaged to recover: in some membership that a member may hold, no quorum has both an
   * intact log and values that are intact or repairable from a peer.
   */
  get isBeyondRepair(): boolean {
    const { machines, network, membership } = this.#cluster;
    const isIntact = (id: MemberId) => {
      const machine = this.#cluster.machine(id);
      if (machine === undefined || machine.retired || machine.world.hasLostLog) return false;
      const { host, world } = machine;
      if (host === undefined) return !world.isDamaged || this.#hasRepairSource(machine);
      // A damaged member keeps serving until repaired. If all peers are etcd, repair needs a quorum without it.
      const isAmongEtcd = machines.every((each) => each.id === id || each.retired || network.likeEtcd.has(each.id));
      return !host.assembled.node.abstains && !(world.isDamaged && isAmongEtcd);
    };
    const active = machines.filter(({ retired }) => !retired);
    const memberships = [membership?.list() ?? [], ...active.map(({ world }) => identityOn(world.disk)?.members ?? [])];
    const voters = memberships.map((members) => members.filter(({ isLearner }) => !isLearner).map(({ id }) => id));
    for (const { host, world } of active)
      if (host !== undefined && !world.isDamaged)
        voters.push([...host.assembled.node.raft.tracker.configuration.voters]);
    const lacksQuorum = (ids: readonly MemberId[]) => ids.length > 0 && 2 * ids.filter(isIntact).length <= ids.length;
    return machines.some(({ world }) => world.isDamaged) && (active.length === 0 || voters.some(lacksQuorum));
  }

  /** Whether peers have the rows of every flipped block, or a running peer has applied at least as much. */
  #hasRepairSource({ world: { files, disk } }: Machine): boolean {
    const { machines, network } = this.#cluster;
    const known = identityOn(disk)?.members ?? [];
    const peers = machines.filter(
      ({ id, up }) => up && !network.likeEtcd.has(id) && known.some((each) => each.id === id),
    );
    const liveRowsOf = (state: StoredState | undefined) => state?.blocks.flatMap(({ liveRows }) => liveRows) ?? [];
    const copies = peers.map(({ host, world }) => ({ host, world, rows: new Set(liveRowsOf(world.files.read())) }));
    const intact = files.read();
    const ownState = intact ?? files.beforeCatalogDamage;
    if (ownState === undefined || disk.peekNames(valuesFolder).length === 0) return false;
    const isCopied = ({ rows }: StoredBlock) => copies.some((copy) => rows.every((row) => copy.rows.has(row)));
    if (intact && files.damagedBlocks.every((block) => block.damage === 'flipped' && isCopied(block))) return true;
    return copies.some(({ host, world, rows }) => {
      // A peer cannot send a database that has a damaged block.
      if (world.files.damagedBlocks.length > 0) return false;
      const assembled = host?.assembled;
      const isAhead = assembled?.node.abstains === false && assembled.member.applied >= ownState.applied;
      return isAhead && liveRowsOf(ownState).some((row) => rows.has(row));
    });
  }

  #scheduleNext(ms: number): void {
    this.#cluster.schedule.after(ms, () => {
      if (this.#cluster.healing) return;
      this.#inject();
      this.#scheduleNext(this.#random.below(2 * this.#everyMs));
    });
  }

  #inject(): void {
    const random = this.#random;
    const { machines, leader } = this.#cluster;
    const eligible = random.shuffle(machines.filter((machine) => this.#canRepair(machine)));
    if (random.oneIn(4)) this.#failReads(eligible.slice(random.below(eligible.length + 1)));
    const damagedCount = machines.filter(({ world, retired }) => world.isDamaged && !retired).length;
    if (damagedCount === 0 && random.oneIn(6) && eligible.every((machine) => this.#damageBlock(machine, 'flipped'))) {
      this.counts.damagedAll++;
      return;
    }
    // Otherwise most runs would end with too much damage.
    if (2 * (damagedCount + 1) >= eligible.length && !random.oneIn(16)) return;
    const [first, second] =
      leader !== undefined && random.oneIn(3) && eligible.includes(leader) ? [leader, ...eligible] : eligible;
    if (first === undefined) return;
    const target = random.pick(targets);
    if (target === 'survivor' && leader !== undefined && leader !== first)
      return this.#damageLoneSurvivor(first, leader);
    this.#damage(first, random.pick(kinds));
    if (target !== 'two' || second === undefined || second === first) return;
    if (this.#damage(second, random.pick(kinds))) this.counts.damagedTwo++;
  }

  #failReads(machines: readonly Machine[]): void {
    const ms = this.#random.pick([0, 0, 300, 2000, 5000]);
    for (const machine of machines) {
      const { world } = machine;
      // The member treats read errors as damage if they last for seconds, or if short ones repeat.
      if ((ms > 2000 || !machine.isServing) && !this.#mayDamage(machine)) continue;
      world.failingReads = 1;
      world.readsFailUntilMs = this.#cluster.nowMs + ms;
      this.counts.readErrors++;
    }
  }

  /** Restricts commits to a bare quorum for a while. Then kills all of it except `survivor`, which gets damaged. */
  #damageLoneSurvivor(survivor: Machine, leader: Machine): void {
    const { machines, network, schedule } = this.#cluster;
    const others = machines.filter((machine) => machine !== survivor && machine !== leader && !machine.retired);
    const quorumPeers = others.splice(0, Math.floor(others.length / 2));
    for (const { id } of others) network.block(leader.id, id);
    schedule.after(200 + this.#random.below(600), () => {
      if (this.#cluster.healing) return;
      const lastIndexOf = ({ host }: Machine) => host?.assembled.storage.lastIndex() ?? 0;
      const committed = Math.min(lastIndexOf(survivor), this.#cluster.checker.raft.committed);
      const isAhead = others.every((other) => lastIndexOf(other) < committed);
      const killed = [leader, ...quorumPeers];
      for (const machine of killed) for (const { id } of [survivor, ...others]) network.block(machine.id, id);
      for (const machine of killed) machine.kill();
      if (this.#damage(survivor, this.#random.pick(kinds)) && isAhead) this.counts.damagedSurvivor++;
      schedule.after(1000 + this.#random.below(4000), () => {
        for (const machine of killed) for (const { id } of machines) network.open(machine.id, id);
      });
    });
  }

  #canRepair({ world, retired }: Machine): boolean {
    return (
      !retired &&
      (identityOn(world.disk)?.members.length ?? 0) > 1 &&
      !this.#cluster.network.likeEtcd.has(world.placement.own.id)
    );
  }

  #mayDamage(victim: Machine): boolean {
    if (!this.#sparesMajority) return true;
    const { membership, nowMs } = this.#cluster;
    const voters = membership?.list().filter(({ isLearner }) => !isLearner) ?? [];
    const healthy = voters.filter(({ id }) => {
      const machine = this.#cluster.machine(id);
      if (machine === undefined || machine === victim || machine.retired) return false;
      const { world, host } = machine;
      return !world.isDamaged && world.readsFailUntilMs <= nowMs && host?.assembled.node.abstains !== true;
    });
    return 2 * healthy.length > voters.length;
  }

  #damage(machine: Machine, kind: Kind): boolean {
    const { world } = machine;
    if (!this.#canRepair(machine) || !this.#mayDamage(machine)) return false;
    const isDuringRepair = world.isDamaged;
    if (kind === 'flipped' || kind === 'lost') {
      if (!this.#damageBlock(machine, kind)) return false;
    } else {
      machine.powerFails('tear');
      // Make durable any unsynced writes that a previously killed process left behind.
      world.crash('keep');
      if (!this.#damageFile(machine, kind)) return false;
    }
    world.hasLostLog ||= kind.startsWith('log');
    if (kind.startsWith('log')) this.counts.damagedLogs++;
    else if (kind === 'identity' || kind === 'marker') this.counts.damagedMarkers++;
    else this.counts.damagedValues++;
    if (isDuringRepair) this.counts.damagedDuringRepair++;
    this.#disruptRepair(machine);
    return true;
  }

  #damageBlock({ world }: Machine, kind: 'flipped' | 'lost'): boolean {
    const blocks = world.files.read()?.blocks.filter(({ rows }) => rows.length > 0) ?? [];
    if (blocks.length === 0) return false;
    world.files.damageBlock(this.#random.pick(blocks), kind);
    world.isDamaged = true;
    return true;
  }

  /** Sometimes disrupts the repair, with a power failure at one of its disk calls or with more damage. */
  #disruptRepair(machine: Machine): void {
    const random = this.#random;
    const { disk } = machine.world;
    if (random.oneIn(3)) disk.crashAtCall = disk.calls + 1 + random.below(120);
    if (!random.oneIn(3)) return;
    this.#cluster.schedule.after(random.below(1500), () => {
      if (!this.#cluster.healing) this.#damage(machine, random.pick([...kinds, 'identity', 'marker', 'marker']));
    });
  }

  #damageFile({ world }: Machine, kind: Kind): boolean {
    const { disk } = world;
    const random = this.#random;
    if (kind === 'identity' || kind === 'marker') {
      const path = kind === 'identity' ? identityFileIn(memberFolder) : `${memberFolder}/repair`;
      if ((disk.peek(path)?.length ?? 0) < 40) return false;
      disk.corrupt(path, random.below(40), 0xff);
      world.isDamaged ||= kind === 'marker';
      return true;
    }
    if (!(kind === 'catalog' ? world.files.damageCatalog(random) : this.#damageLog(world, kind))) return false;
    world.isDamaged = true;
    return true;
  }

  #damageLog({ disk, options }: Machine['world'], kind: Kind): boolean {
    const random = this.#random;
    const paths = (disk.list(logFolder) ?? [])
      .filter((name) => name.endsWith('.wal'))
      .map((name) => `${logFolder}/${name}`);
    if (kind === 'logRemoved') {
      for (const path of paths) disk.removeNow(path);
      disk.syncDirectoryNow(logFolder);
      return true;
    }
    const path = paths.at(random.oneIn(4) ? -2 : -1);
    const bytes = path === undefined ? undefined : disk.peek(path);
    if (path === undefined || bytes === undefined || bytes.length === 0) return false;
    const at = random.below(Math.max(1, lastWritten(bytes, 0, bytes.length)));
    const start = at - (at % sectorBytes);
    const bit = 1 << random.below(8);
    // Applies the damage. A second call reverts it.
    const toggle = () => {
      if (kind === 'logBit') disk.corrupt(path, at, bit);
      else
        for (const [i, byte] of bytes.subarray(start, start + sectorBytes).entries())
          disk.corrupt(path, start + i, byte);
    };
    toggle();
    const readOnly = readOnlyDisk(disk);
    const newest = new SnapDirectory(readOnly, `${memberFolder}/snap`, crc32c, silentLogger).newest()?.metadata;
    const walOptions = { disk: readOnly, directory: logFolder, checksum: crc32c, segmentBytes: options.segmentBytes };
    const isDetected = !openWalAt(walOptions, newest).ok;
    if (!isDetected) toggle();
    return isDetected;
  }
}

/** Makes a member behave towards a damaged peer as a Go etcd does. */
export function behaveLikeEtcd(host: SimHost): void {
  const { serve, received } = host;
  host.serve = (request, respond) =>
    request.path === repairPath ? respond({ status: 404, body: noBytes }) : serve.call(host, request, respond);
  host.received = (message) =>
    received.call(host, message.type === messageType.appResp ? { ...message, context: undefined } : message);
}

function identityOn(disk: SimDisk) {
  const bytes = disk.peek(identityFileIn(memberFolder));
  return bytes && decodeIdentity(bytes);
}
