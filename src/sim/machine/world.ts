/**
 * A simulated machine: its disk, values and clocks, which outlive the processes that run on it (`host.ts`).
 *
 * A `SimCrash` thrown from any call of a process means that the power has failed. The process has ended, and
 * `world.crash` decides what is left on the disk.
 */
import type { Random } from '../../base/random.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import type { MemberOptions } from '../../member/options.js';
import type { WalBatch } from '../../member/world.js';
import type { Fault } from '../faults/faults.js';
import { type CrashMode, SimDisk } from './disk.js';
import { soloSite } from './site.js';
import { ValuesImage } from './values.js';

/** Exists and is durable before the member starts for the first time. */
export const dataDir = '/data';

export interface WorldOptions {
  readonly fault: Fault;
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  readonly segmentBytes: number;
  readonly walsMax: number;
  readonly snapshotsMax: number;
  readonly compactionBatchLimit: number;
  /** Other settings that differ from production. */
  readonly member?: Partial<MemberOptions>;
  /** The limit of disk calls completed per turn, exclusive. */
  readonly diskPace: number;
  /** Members repair themselves, and their disks may be damaged. */
  readonly repairs?: boolean;
}

/** Observes what is written to the log and what is recovered from it. */
export interface LogObserver {
  appended(batch: WalBatch): void;
  /** `abstains`: the member knows that the log may lack entries. */
  recovered(log: RecoveredLog, abstains?: boolean): void;
  /** Called when applying entry `index` changes the state. `digest` identifies the change. */
  changed?(index: number, digest: number): void;
}

/** How often things happened. A simulation in which nothing happens proves nothing. */
export class Counts {
  starts = 0;
  snapshots = 0;
  cuts = 0;
  purges = 0;
  repairs = 0;
  /** Repairs from a peer. `repairs` counts torn writes. */
  rebuilds = 0;
  /** Halts that have ended on the same files. */
  reloads = 0;
  entriesReplayed = 0;
}

export class SimWorld {
  readonly disk: SimDisk;
  readonly values: ValuesImage;
  readonly counts = new Counts();
  nowMs = 0;
  /** How far the machine's clock advances while the simulated time advances by 1. */
  clockRate = 1;
  /** How far the time of day has jumped. */
  wallOffsetMs = 0;
  /** From any damage until the member serves again. */
  isDamaged = false;
  /** Whether that damage has hit the log. */
  hasLostLog = false;
  /** An incident has given this member, or a peer, other data or another history. */
  mayBeWrong = false;
  mayDiverge = false;

  constructor(
    readonly random: Random,
    readonly options: WorldOptions,
    readonly site = soloSite,
  ) {
    this.disk = new SimDisk(random.fork());
    this.values = new ValuesImage(options.fault, () => this.nowMs);
    this.disk.makeDirectoryNow(dataDir);
    this.disk.syncDirectoryNow('/');
  }

  /** Takes a snapshot of the volume. The result goes back to it, once, while no process runs. */
  snapshot(): () => void {
    const restoreDisk = this.disk.snapshot();
    const durable = [...this.values.durable];
    return () => {
      restoreDisk();
      this.values.clear();
      this.values.durable = durable;
      this.isDamaged = true;
    };
  }

  /** Simulates a power failure, or completes one that a call has reported. */
  crash(mode: CrashMode): void {
    this.disk.crash(mode);
    this.#restart(mode);
  }

  /** Kills only the process. Everything that it has written is there, durable or not. */
  kill(): void {
    this.disk.kill();
    this.#restart('tear');
  }

  #restart(mode: CrashMode): void {
    this.values.crash(this.random, mode);
    this.nowMs += 1 + this.random.below(3000);
  }
}
