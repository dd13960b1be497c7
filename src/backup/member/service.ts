/**
 * Runs a member's uploader thread, serves its calls, and reports its state in the metrics and to other members. Nothing
 * here waits for the store, so a slow store delays no request.
 */
import { createHash } from 'node:crypto';
import { channel } from 'node:diagnostics_channel';
import { join, resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { text } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { logFolderOf } from '../../disk/data-dir/layout.js';
import { buckets, skippedEntriesKey } from '../../mvcc/buckets.js';
import type { Turn } from '../../net/turn.js';
import { workerUrl } from '../entry-points.js';
import { EncryptionKey } from '../format/encryption.js';
import { readKeyFile } from '../format/key-file.js';
import { type BackupOptions, scheduleOf } from '../options.js';
import type { RepositoryConfig } from '../repository.js';
import type { BackedUpMember } from './backed-up-member.js';
import { readClocks } from './clocks.js';
import { LiveSource } from './live-source.js';
import { differingFlags } from './peer-status.js';
import {
  type FromWorker,
  idleReport,
  type Report,
  type SharedSettings,
  type ToWorker,
  type WorkerSettings,
} from './source.js';
import { type UploaderThread, uploaderThreadChannel } from './thread-channel.js';
import { confirmEveryMs } from './timeline.js';

export interface MemberBackup extends BackupOptions {
  readonly dataDir: string;
  /** An ID shared by consecutive starts with `--force-new-cluster`. Empty without the flag. */
  readonly forcedId: string;
  /** Empty if the log is in the data directory. */
  readonly walDir: string;
  /** Returns the current memory limit of the member and a verification together. */
  readonly memoryLimitBytes: () => number;
}

/** How long a stopping member waits for its last changes to be saved. */
const stopTimeoutMs = 3000;
const restartDelayMs = 10_000;

export type CreateBackups = (deps: BackedUpMember, turn: Turn) => BackupService;

/** Throws if the key cannot be read. Call this before the member writes anything. */
export function prepareBackups(options: MemberBackup): CreateBackups {
  const { to, s3 = {}, encryptionKeyFile } = options;
  const access = { place: to, s3, secret: encryptionKeyFile ? readKeyFile(encryptionKeyFile) : undefined };
  return (deps, turn) => new BackupService(settingsOf(options, access, deps), deps, turn);
}

type Settings = Omit<WorkerSettings, 'chain' | 'savedMs' | 'savedIndex' | 'memoryLimitBytes'> &
  Pick<MemberBackup, 'memoryLimitBytes'>;

function settingsOf(backup: MemberBackup, access: RepositoryConfig, { options, store }: BackedUpMember): Settings {
  const { heartbeatMs, electionMs, learnersMax, leaseCheckpointPersist } = options;
  const recorded = store.values.getRecord(buckets.local, skippedEntriesKey);
  return {
    access,
    compressAboveBytes: backup.compressAboveBytes === 0 ? Number.POSITIVE_INFINITY : backup.compressAboveBytes,
    place: backup.to,
    keyId: access.secret === undefined ? '' : new EncryptionKey(access.secret).id,
    allowUnencrypted: backup.allowUnencrypted === true,
    schedule: scheduleOf(backup),
    clusterId: idToHex(options.clusterId),
    forcedId: backup.forcedId,
    memberId: idToHex(options.memberId),
    logFolder: resolve(logFolderOf(backup)),
    scratch: resolve(join(backup.dataDir, 'member', 'backup-verify')),
    memoryLimitBytes: backup.memoryLimitBytes,
    apply: { heartbeatMs, electionMs, learnersMax, leaseCheckpointPersist },
    skipped: [...options.skippedEntries, ...(recorded === undefined ? [] : text(recorded).split(','))],
  };
}

function sharedSettingsOf({ schedule, keyId, access: { place, s3 } }: Settings): SharedSettings {
  const digest = (...texts: (string | undefined)[]) =>
    createHash('sha256').update(texts.join('\n')).digest('hex').slice(0, 16);
  return {
    ...schedule,
    keyId,
    place: digest(place, s3.endpoint),
    serverSideEncryption: digest(s3.sse, s3.sseKmsKeyId),
  };
}

export class BackupService {
  readonly #shared: SharedSettings;
  readonly #settings: Settings;
  readonly #deps: BackedUpMember;
  readonly #source: LiveSource;
  readonly #counters: BackedUpMember['counters']['backup'];
  readonly #log: Logger;
  readonly #turn: Turn;
  #report: Report;
  /** When this member's claim to be the uploader expires, on the monotonic clock. */
  #claimedUntilMs = 0;
  #wokenForIndex = 0;
  /** The limit that the uploader thread knows. */
  #memoryLimitBytes = 0;
  #snapshotRequest = '';
  #tickTimer: NodeJS.Timeout | undefined;
  #worker: Worker | undefined;
  #restartTimer: NodeJS.Timeout | undefined;
  #isStopping = false;
  #onWorkerFinished = () => {};

  constructor(settings: Settings, deps: BackedUpMember, turn: Turn) {
    this.#settings = settings;
    this.#deps = deps;
    this.#source = new LiveSource(deps, () => turn.begin());
    this.#log = deps.log.named('backup');
    this.#counters = deps.counters.backup;
    this.#shared = sharedSettingsOf(settings);
    this.#counters.enabled = 1;
    this.#counters.place = settings.place;
    this.#counters.peerStatus = () => this.#peerStatus();
    this.#counters.verifyIntervalSeconds = settings.schedule.verifyIntervalMs / 1000;
    // Take the chain from the counters, which survive a repair. The repaired log may lack the anchor that proves the
    // chain is ours.
    this.#report = {
      ...idleReport,
      chain: this.#counters.chain,
      savedIndex: this.#counters.savedIndex,
      savedMs: Math.round(this.#counters.lastSuccessSeconds * 1000),
    };
    this.#turn = turn;
    turn.onEnd(this.#source.mark);
  }

  /** Starts the uploader thread. Call this once the member is serving. */
  start(): void {
    const { member, repair } = this.#deps;
    if (repair.status?.cause === 'hash') this.#counters.suspectIndex = member.applied;
    if (this.#isStopping) return;
    this.#tickTimer = setInterval(() => this.#tick(), confirmEveryMs).unref();
    this.#startWorker();
  }

  #tick(): void {
    const [source, counters] = [this.#source, this.#counters];
    source.tick();
    this.#updateMemoryLimit();
    const { wantedIndex, clock } = source;
    const request = `${wantedIndex} ${counters.snapshotRequests}`;
    if (wantedIndex > 0 && request !== this.#snapshotRequest)
      this.#worker?.postMessage({ kind: 'snapshotWanted' } satisfies ToWorker);
    this.#snapshotRequest = request;
    const flags = differingFlags(this.#shared, counters.chain, source.peers);
    if (flags.some((flag) => !counters.differingFlags.includes(flag)))
      this.#log.warn('backup settings differ between members', { flags: flags.join(', ') });
    counters.differingFlags = flags;
    const clockDiffers = Number(!clock.isTrusted && clock.earliestMs > 0);
    if (clockDiffers > counters.clockDiffers)
      this.#log.warn("this member's clock differs from the others, so it records no times for the backup");
    counters.clockDiffers = clockDiffers;
  }

  #updateMemoryLimit(): number {
    const bytes = this.#settings.memoryLimitBytes();
    if (bytes !== this.#memoryLimitBytes) this.#worker?.postMessage({ kind: 'memoryLimit', bytes } satisfies ToWorker);
    this.#memoryLimitBytes = bytes;
    return bytes;
  }

  get #isWorking(): boolean {
    return !this.#isStopping && performance.now() < this.#claimedUntilMs;
  }

  #peerStatus() {
    const { chain, savedIndex, savedMs, verifiedMs, timedIndex, timedMs, isActive } = this.#report;
    const progress = { chain, savedIndex, savedMs, verifiedMs, timedIndex, timedMs, isActive };
    const recordsTimes = this.#source.timeline.isRecording(readClocks());
    return {
      ...progress,
      isWorking: this.#isWorking,
      recordsTimes,
      suspectIndex: this.#counters.suspectIndex,
      settings: this.#shared,
    };
  }

  /** Whether the uploader still needs the log up to `index`. If so, this also wakes the uploader. */
  readonly holdsLog = (index: number): boolean => {
    const { isActive, savedIndex } = this.#report;
    if (!isActive || savedIndex >= index || !this.#isWorking) return false;
    if (index > this.#wokenForIndex) this.#worker?.postMessage({ kind: 'wake' } satisfies ToWorker);
    this.#wokenForIndex = index;
    return true;
  };

  #startWorker(): void {
    if (this.#isStopping) return;
    const { chain, savedMs, savedIndex } = this.#report;
    const memoryLimitBytes = this.#updateMemoryLimit();
    const worker = new Worker(workerUrl(), {
      execArgv: [],
      workerData: { ...this.#settings, chain, savedMs, savedIndex, memoryLimitBytes } satisfies WorkerSettings,
      resourceLimits: { maxYoungGenerationSizeMb: 16, maxOldGenerationSizeMb: 512 },
    });
    worker.on('message', (message: FromWorker) => this.#onMessage(worker, message));
    worker.on('error', (cause) => this.#onCrash(cause));
    worker.unref();
    this.#worker = worker;
  }

  /**
   * Saves the last changes and stops. Call this after the member stops applying entries, while it can still reach its
   * peers. If a repair follows, nothing is saved.
   */
  async stop(): Promise<void> {
    this.#isStopping = true;
    clearInterval(this.#tickTimer);
    clearTimeout(this.#restartTimer);
    this.#source.stop();
    this.#turn.offEnd(this.#source.mark);
    const worker = this.#worker;
    if (worker === undefined) return;
    await new Promise<void>((done) => {
      const timer = setTimeout(done, stopTimeoutMs);
      this.#onWorkerFinished = () => {
        clearTimeout(timer);
        done();
      };
      worker.postMessage({ kind: 'finish' } satisfies ToWorker);
    });
    this.#worker = undefined;
    // A thread blocked on a hung mount cannot be terminated, so do not wait for it.
    void worker.terminate();
    this.#counters.active = 0;
  }

  #onMessage(worker: Worker, message: FromWorker): void {
    if (worker !== this.#worker) return;
    switch (message.kind) {
      case 'call':
        void this.#serveCall(worker, message);
        return;
      case 'started':
        return channel(uploaderThreadChannel).publish({ worker, procPath: message.procPath } satisfies UploaderThread);
      case 'report':
        return this.#onReport(message.report);
      case 'log':
        return this.#log[message.level](message.message, message.fields);
      case 'failure':
        return this.#countFailure(message.error);
      case 'claim':
        this.#claimedUntilMs = performance.now() + message.forMs;
        return;
      case 'finished':
        return this.#onWorkerFinished();
    }
  }

  async #serveCall(worker: Worker, { id, method, args }: Extract<FromWorker, { kind: 'call' }>): Promise<void> {
    try {
      const value: unknown = await Reflect.apply(this.#source[method], this.#source, args);
      const transferList = value instanceof Uint8Array && value.buffer instanceof ArrayBuffer ? [value.buffer] : [];
      worker.postMessage({ kind: 'result', id, value } satisfies ToWorker, transferList);
    } catch (cause) {
      worker.postMessage({ kind: 'error', id, message: errorText(cause) } satisfies ToWorker);
    }
  }

  #onReport(report: Report): void {
    const counters = this.#counters;
    counters.lastSuccessSeconds = report.savedMs / 1000;
    this.#report = report;
    this.#source.timeline.prune(report);
    counters.active = report.isActive ? 1 : 0;
    if (report.verifiedMs > 0) counters.lastVerifiedSeconds = report.verifiedMs / 1000;
    counters.error = report.error;
    counters.chain = report.chain;
    counters.savedIndex = report.savedIndex;
    counters.contents = report.contents;
    counters.uploadFailures = report.uploadFailures;
  }

  #countFailure(error: string): void {
    this.#counters.failures++;
    this.#counters.lastFailure = { error, timeMs: Date.now() };
  }

  #onCrash(cause: unknown): void {
    const error = errorText(cause);
    this.#worker = undefined;
    this.#onWorkerFinished();
    this.#countFailure(error);
    this.#claimedUntilMs = 0;
    this.#onReport({ ...this.#report, isActive: false, error, uploadFailures: this.#report.uploadFailures + 1 });
    this.#log.warn('backup failed', { task: 'worker', error });
    void this.#source.closeSnapshot();
    this.#restartTimer = setTimeout(() => this.#startWorker(), restartDelayMs).unref();
  }
}
