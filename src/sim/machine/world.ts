/**
 * A simulated machine: its disk and clocks, which outlive the processes that run on it (`host.ts`).
 *
 * A `SimCrash` means that the power has failed. The process has ended, and
 * `world.crash` decides what is left on the disk.
 */
import type { Random } from '../../base/random.js';
import type { Storage } from '../../disk/storage.js';
import { blockBytesMax } from '../../disk/values/block-format.js';
import { sliceBytes } from '../../disk/values/collect.js';
import { defaultFileBytes } from '../../disk/values/stored-values.js';
import { segmentBytes as fullSegmentBytes } from '../../formats/wal/format.js';
import type { MemberOptions } from '../../member/config/options.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import type { WalBatch } from '../../member/ports/world.js';
import type { QuotaOptions } from '../../server/services.js';
import { chargePromises } from '../checkers/codec-work.js';
import { TurnMeter, turnLimits } from '../checkers/turns.js';
import type { Fault } from '../faults/faults.js';
import { type CrashMode, SimDisk } from './disk.js';
import { countPath, noPathCounts } from './engine-paths.js';
import { SimIo } from './io.js';
import { soloPlacement } from './placement.js';
import { StoredFiles, valuesFolder } from './stored-files.js';

/** The data directory. It exists durably before the member's first start. */
export const dataDir = '/data';

const coldReadMs = 0.1;

export interface WorldOptions {
  readonly fault: Fault;
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  readonly segmentBytes: number;
  readonly blockBytes: number;
  readonly fileBytes: number;
  readonly cacheBytes?: number;
  readonly walsMax: number;
  readonly snapshotsMax: number;
  readonly compactionBatchLimit: number;
  /** Other settings that differ from production. */
  readonly member?: Partial<MemberOptions>;
  /** Exclusive upper bound on the number of disk calls completed per turn. */
  readonly diskPace: number;
  /** Simulated milliseconds that pass per millisecond of a member's busy time. The default is 0. */
  readonly slowdown?: number;
  /** Reads of the values miss the page cache, so that the engine reads ahead. */
  readonly hasColdReads?: boolean;
  /** How long hashing or checking a password takes in a cluster. By default, it takes no time. */
  readonly passwordMs?: number;
  /** Members repair themselves. */
  readonly repairs?: boolean;
  readonly progressNotifyMs?: number;
  readonly concurrentStreamsMax?: number;
  readonly hasQuotas?: boolean;
  /** Quotas that may reject requests, in place of those of `hasQuotas`, which only warn. */
  readonly quotas?: QuotaOptions | undefined;
}

/** Observes what is written to the log and what is recovered from it. */
export interface LogObserver {
  appended(batch: WalBatch): void;
  /** Called when the storage reports the next batches as durable, before the member learns of it. */
  persisted?(batches: number): void;
  /** `abstains`: the member knows that the log may lack entries. */
  recovered(log: RecoveredLog, abstains?: boolean): void;
  /** Called when applying entry `index` changes the state. `digest` identifies the change. */
  changed?(index: number, digest: number): void;
}

/** Event counters, which show that a simulation exercised what it should. */
export class Counts {
  starts = 0;
  snapshots = 0;
  /** Starts and restores that have used a saved index. */
  indexesKept = 0;
  repairs = 0;
  /** Repairs from a peer. `repairs` counts torn writes. */
  rebuilds = 0;
  /** Halts after which the member reopened the same files. */
  reloads = 0;
}

export class SimWorld {
  readonly disk: SimDisk;
  readonly files: StoredFiles;
  readonly counts = new Counts();
  readonly turns: TurnMeter;
  readonly paths = noPathCounts();
  nowMs = 0;
  /** The speed of the machine's clock relative to simulated time. */
  clockRate = 1;
  /** How far the time of day has jumped. */
  wallOffsetMs = 0;
  /** True from the moment the disk is damaged until the member serves again. */
  isDamaged = false;
  /** Whether that damage has hit the log. */
  hasLostLog = false;
  /** Set when an incident gives this member or a peer wrong data, or (`mayDiverge`) a conflicting history. */
  mayBeWrong = false;
  mayDiverge = false;
  /** Value store reads fail until this time. The next `failingReads` reads fail regardless of the time. */
  readsFailUntilMs = 0;
  failingReads = 0;
  /** The last error that the storage has logged. */
  lastError = '';
  /** Runs in each new process between the opening of its storage and the start of its server. */
  onOpened: ((storage: Storage) => Promise<void>) | undefined;
  /** Called when the storage has reported something as durable, and the member has acted on that. */
  onDurable: (what: string) => void = () => {};

  constructor(
    readonly random: Random,
    readonly options: WorldOptions,
    readonly placement = soloPlacement,
  ) {
    this.disk = new SimDisk(random.fork());
    this.turns = new TurnMeter(turnLimits((bytes) => scaledSize(options, bytes)));
    this.files = new StoredFiles(this.disk);
    this.disk.makeDirectoryNow(dataDir);
    this.disk.syncDirectoryNow('/');
  }

  /** Creates the `Io` of a new process. See `SimIoDeps` for `wake`. */
  newIo(wake: () => void = () => {}): SimIo {
    const { disk, options, paths } = this;
    this.turns.isServing = () => false;
    const sizes = new Map<number, number>();
    const scaled = (bytes: number) => {
      if (!sizes.has(bytes)) sizes.set(bytes, scaledSize(options, bytes));
      return sizes.get(bytes) ?? bytes;
    };
    // The size of a frame is part of the format, and cannot be scaled. So a frame counts as one block at most.
    const frameBytes = scaled(blockBytesMax);
    const io = new SimIo({
      disk,
      random: this.random.fork(),
      nowMs: () => this.nowMs * this.clockRate,
      readMsOf: (path) => (options.hasColdReads && path.startsWith(`${valuesFolder}/`) ? coldReadMs : 0),
      scaled,
      wake,
      onCall: (call, isBlocking) => {
        countPath(paths, call, isBlocking);
        if (isBlocking) this.turns.onBlockingCall(call, this.nowMs);
      },
      onCodecWork: (work, bytes) =>
        this.turns.add(work, work === 'compressedBytes' ? Math.min(bytes, frameBytes) : bytes, this.nowMs),
      resumed: () => this.turns.onResume(),
      fails: (call) => call.kind === 'read' && call.path.startsWith(`${valuesFolder}/`) && this.#consumeReadFailure(),
    });
    chargePromises(io.meter);
    return io;
  }

  #consumeReadFailure(): boolean {
    if (this.failingReads === 0) return this.nowMs < this.readsFailUntilMs;
    this.failingReads--;
    return true;
  }

  /** Takes a snapshot of the volume. The returned function restores it; call that once, while no process runs. */
  snapshot(): () => void {
    const restoreDisk = this.disk.snapshot();
    return () => {
      restoreDisk();
      this.isDamaged = true;
    };
  }

  /** Simulates a power failure, or completes one that a disk call has thrown as `SimCrash`. */
  crash(mode: CrashMode): void {
    this.disk.crash(mode);
    this.#addRestartDelay();
  }

  /** Kills only the process. Everything that it has written is there, durable or not. */
  kill(): void {
    this.disk.kill();
    this.#addRestartDelay();
  }

  #addRestartDelay(): void {
    this.nowMs += 1 + this.random.below(3000);
  }
}

/** Shrinks a production size. Blocks and value files get the sizes in the options, and most sizes keep their order. */
function scaledSize({ blockBytes, fileBytes, segmentBytes }: WorldOptions, bytes: number): number {
  if (bytes === fullSegmentBytes) return segmentBytes;
  // In proportion, a slice would cover most of a file, and a copy would seldom pause.
  if (bytes === sliceBytes.max) return blockBytes;
  if (bytes >= defaultFileBytes) return Math.round((bytes / defaultFileBytes) * fileBytes);
  const share = Math.log(bytes / blockBytesMax) / Math.log(defaultFileBytes / blockBytesMax);
  return Math.round(blockBytes * (fileBytes / blockBytes) ** share);
}

export function storeSizes(random: Random): Pick<WorldOptions, 'blockBytes' | 'fileBytes' | 'cacheBytes'> {
  const cacheBytes = random.pick([4 << 20, 32 << 20]);
  return { blockBytes: random.pick([64, 128, 256]), fileBytes: random.pick([512, 1024, 4096]), cacheBytes };
}
