/**
 * Backups in a member: runs the worker thread, answers its calls, and shows its state in the metrics and to other
 * members. Nothing here waits for the store, so a slow store delays no request.
 */
import { join, resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { text } from '../../base/bytes.js';
import { faultText } from '../../base/fault.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { logFolderOf } from '../../disk/member-folders.js';
import type { Assembled } from '../../member/assembly.js';
import { buckets, skippedEntriesKey } from '../../mvcc/buckets.js';
import type { Turn } from '../../net/turn.js';
import { workerUrl } from '../entry-points.js';
import { readKeyFile } from '../format/key-file.js';
import { type BackupOptions, scheduleOf } from '../options.js';
import type { Access } from '../repository.js';
import { LiveSource } from './live-source.js';
import type { FromWorker, Report, ToWorker, WorkerSettings } from './source.js';

export interface MemberBackup extends BackupOptions {
  readonly dataDir: string;
  /** Empty if the log is in the data directory. */
  readonly walDir: string;
  /** What the member and a verification may use together. */
  readonly memoryLimitBytes: number;
}

/** How long a member that stops waits for its last changes to be saved. */
const finishMs = 3000;
const restartMs = 10_000;

const idle: Report = { chain: '', savedIndex: 0, savedMs: 0, verifiedMs: 0, isActive: false, workedMs: 0, error: '' };

export type CreateBackups = (assembled: Assembled, turn: Turn) => BackupService;

/** Throws if the key cannot be read. Call this before the member writes anything. */
export function prepareBackups(options: MemberBackup): CreateBackups {
  const { to, s3 = {}, encryptionKeyFile } = options;
  const access = { place: to, s3, secret: encryptionKeyFile ? readKeyFile(encryptionKeyFile) : undefined };
  return (assembled, turn) => new BackupService(settingsOf(options, access, assembled), assembled, turn);
}

type Settings = Omit<WorkerSettings, 'chain'>;

function settingsOf(backup: MemberBackup, access: Access, { options, store }: Assembled): Settings {
  const { heartbeatMs, electionMs, learnersMax, leaseCheckpointPersist } = options;
  const recorded = store.values.getRecord(buckets.local, skippedEntriesKey);
  return {
    access,
    schedule: scheduleOf(backup),
    clusterId: idToHex(options.clusterId),
    memberId: idToHex(options.memberId),
    logFolder: resolve(logFolderOf(backup)),
    scratch: resolve(join(backup.dataDir, 'member', 'backup-verify')),
    memoryLimitBytes: backup.memoryLimitBytes,
    apply: { heartbeatMs, electionMs, learnersMax, leaseCheckpointPersist },
    skipped: [...options.skippedEntries, ...(recorded === undefined ? [] : text(recorded).split(','))],
  };
}

export class BackupService {
  readonly #settings: Settings;
  readonly #assembled: Assembled;
  readonly #source: LiveSource;
  readonly #counters: Assembled['counters']['backup'];
  readonly #log: Logger;
  readonly #turn: Turn;
  #report: Report;
  #hurriedFor = 0;
  #worker: Worker | undefined;
  #restart: NodeJS.Timeout | undefined;
  #isStopping = false;
  #finished = () => {};

  constructor(settings: Settings, assembled: Assembled, turn: Turn) {
    this.#settings = settings;
    this.#assembled = assembled;
    this.#source = new LiveSource(assembled, () => turn.begin());
    this.#log = assembled.log.named('backup');
    this.#counters = assembled.counters.backup;
    this.#counters.enabled = 1;
    this.#counters.verifyIntervalSeconds = settings.schedule.verifyIntervalMs / 1000;
    // The counters outlive a repair. The new log may lack the entry that proves whose the chain is.
    this.#report = { ...idle, chain: this.#counters.chain };
    this.#turn = turn;
    turn.onEnd(this.#source.mark);
  }

  /** Call this when the member serves. */
  start(): void {
    const { member, repair } = this.#assembled;
    if (repair.status?.cause === 'hash') this.#counters.suspectIndex = member.applied;
    this.#startWorker();
  }

  /** Whether the worker is about to read the log up to `index`. If so, it is told to do that at once. */
  readonly holdsLog = (index: number): boolean => {
    const { isActive, savedIndex } = this.#report;
    if (!isActive || savedIndex >= index || Date.now() >= this.#counters.workingUntilMs) return false;
    if (index > this.#hurriedFor) this.#worker?.postMessage({ kind: 'hurry' } satisfies ToWorker);
    this.#hurriedFor = index;
    return true;
  };

  #startWorker(): void {
    if (this.#isStopping) return;
    const worker = new Worker(workerUrl(), {
      execArgv: [],
      workerData: { ...this.#settings, chain: this.#report.chain } satisfies WorkerSettings,
      resourceLimits: { maxYoungGenerationSizeMb: 16, maxOldGenerationSizeMb: 512 },
    });
    worker.on('message', (message: FromWorker) => this.#received(worker, message));
    worker.on('error', (cause) => this.#crashed(cause));
    worker.unref();
    this.#worker = worker;
  }

  /** Call this when the member applies no more entries, while it can still reach the others. Before a repair, nothing more is saved. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#reported(this.#report);
    clearTimeout(this.#restart);
    this.#source.stop();
    this.#turn.offEnd(this.#source.mark);
    const worker = this.#worker;
    if (worker === undefined) return;
    await new Promise<void>((done) => {
      const late = setTimeout(done, finishMs);
      this.#finished = () => {
        clearTimeout(late);
        done();
      };
      worker.postMessage({ kind: 'finish' } satisfies ToWorker);
    });
    this.#worker = undefined;
    // A thread that waits for a mount cannot be ended, so this is not awaited.
    void worker.terminate();
    this.#counters.active = 0;
  }

  #received(worker: Worker, message: FromWorker): void {
    if (worker !== this.#worker) return;
    switch (message.kind) {
      case 'call':
        void this.#answer(worker, message);
        return;
      case 'report':
        return this.#reported(message.report);
      case 'log':
        return this.#log[message.level](message.message, message.fields);
      case 'failure':
        this.#counters.failures++;
        return;
      case 'finished':
        return this.#finished();
    }
  }

  async #answer(worker: Worker, { id, method, args }: Extract<FromWorker, { kind: 'call' }>): Promise<void> {
    try {
      const value: unknown = await Reflect.apply(this.#source[method], this.#source, args);
      const moved = value instanceof Uint8Array && value.buffer instanceof ArrayBuffer ? [value.buffer] : [];
      worker.postMessage({ kind: 'result', id, value } satisfies ToWorker, moved);
    } catch (cause) {
      worker.postMessage({ kind: 'error', id, message: faultText(cause) } satisfies ToWorker);
    }
  }

  #reported(report: Report): void {
    const counters = this.#counters;
    this.#report = report;
    this.#source.timeline.forget(report.savedIndex);
    counters.active = report.isActive ? 1 : 0;
    counters.lastSuccessSeconds = Math.max(counters.lastSuccessSeconds, report.savedMs / 1000);
    counters.lastVerifiedSeconds = Math.max(counters.lastVerifiedSeconds, report.verifiedMs / 1000);
    counters.error = report.error;
    counters.chain = report.chain;
    counters.savedIndex = report.savedIndex;
    // A worker that hangs cannot give up its claim, so the claim expires.
    counters.workingUntilMs = this.#isStopping ? 0 : report.workedMs + 2 * this.#settings.schedule.intervalMs + 3000;
  }

  #crashed(cause: unknown): void {
    const error = faultText(cause);
    this.#worker = undefined;
    this.#finished();
    this.#counters.failures++;
    this.#reported({ ...this.#report, isActive: false, workedMs: 0, error });
    this.#log.warn('backup failed', { task: 'worker', error });
    void this.#source.closeSnapshot();
    this.#restart = setTimeout(() => this.#startWorker(), restartMs).unref();
  }
}
