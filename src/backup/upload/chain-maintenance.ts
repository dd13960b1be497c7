/**
 * The slow work of the member that makes backups. It runs beside the saving of changes, one step after the other:
 *
 *     check that the chain is complete -> retention -> snapshot, if due -> verification, if due
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { printBytes, printDuration } from '../../base/go-text.js';
import { type Chain, gapText, headOf, readChainEnd, runFrom } from '../chain.js';
import { BackupError } from '../errors.js';
import { differenceOf } from '../fingerprint.js';
import type { StoredFile } from '../format/names.js';
import type { ChangeWriter } from './change-writer.js';
import type { UploadParts } from './parts.js';
import { prune, removeUnfinished } from './retention.js';
import type { Status, Task } from './status.js';
import type { Broken, Continuation } from './takeover.js';

/** Changes of this size, or of the snapshot's, make the next snapshot due. That bounds the time of a restore. */
const replayBytesMin = 256 << 20;
/** Replaying an entry takes as long as importing this many bytes. */
const entryBytes = 100;
/** Memory that a verification leaves for the member to grow. */
const spareBytes = 64 << 20;
const retryMsMax = 3_600_000;

/** The chain cannot be restored any more, so a new one must begin. */
export class BrokenChain extends BackupError implements Broken {
  override readonly name = 'BrokenChain';

  constructor(
    readonly chain: string,
    readonly reason: string,
  ) {
    super(`chain ${chain} is broken: ${reason}`);
  }
}

/** The state of the work on one chain, from a takeover until this member stands down. */
export class UploadSession {
  readonly writer: ChangeWriter;
  /** Without one, the changes cannot be restored. */
  hasSnapshot: boolean;
  /** Why the work must end, if the maintenance has found a reason. */
  failure: unknown;
  isOver = false;
  /** After an outage, all members take over at once. Only the one that stays should take a snapshot. */
  isSettled = false;
  nextMaintenanceMs = 0;

  constructor({ writer, chain }: Continuation) {
    this.writer = writer;
    this.hasSnapshot = chain.snapshots.length > 0;
  }

  settle(): void {
    if (!this.isSettled) this.nextMaintenanceMs = 0;
    this.isSettled = true;
  }
}

export class ChainMaintenance {
  isTakingSnapshot = false;
  readonly #parts: UploadParts;
  readonly #status: Status;
  readonly #stopping = new AbortController();
  readonly #everyMs: number;
  readonly #retries = new Map<Task, { readonly delayMs: number; readonly atMs: number }>();
  #running: Promise<void> | undefined;

  constructor(parts: UploadParts, status: Status) {
    this.#parts = parts;
    this.#status = status;
    const { intervalMs, snapshotIntervalMs, verifyIntervalMs } = parts.settings.schedule;
    this.#everyMs = Math.min(
      Math.max(15 * intervalMs, 1000),
      snapshotIntervalMs,
      verifyIntervalMs || snapshotIntervalMs,
    );
  }

  /** Begins a round if one is due. */
  poll(session: UploadSession): void {
    if (this.#running !== undefined || performance.now() < session.nextMaintenanceMs || this.#stopping.signal.aborted)
      return;
    session.nextMaintenanceMs = performance.now() + this.#everyMs;
    this.#running = this.#round(session)
      .catch((cause: unknown) => {
        session.failure = cause;
      })
      .finally(() => {
        this.#running = undefined;
      });
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #round(session: UploadSession): Promise<void> {
    const { member, repository, settings } = this.#parts;
    const { chain: name, head } = session.writer;
    const chain = await readChainEnd(repository, name);
    const fault = faultIn(chain, head.index, session.hasSnapshot);
    if (fault !== undefined) throw new BrokenChain(name, fault);
    session.hasSnapshot = chain.snapshots.length > 0;
    const verifiedMs = await repository.verifiedMs(name);
    if (verifiedMs > this.#status.now.verifiedMs) this.#status.update({ verifiedMs });
    // This comes first, because it may make room in a store that is full.
    await this.#attempt('retention', () => this.#prune(name));
    if (!session.isSettled) return;
    const suspectIndex = await member.suspectIndex();
    if (!session.isOver && this.#isSnapshotDue(chain, head.index, suspectIndex))
      await this.#attempt('snapshot', () => this.#takeSnapshot(session));
    const { verifyIntervalMs } = settings.schedule;
    if (!session.isOver && session.hasSnapshot && verifyIntervalMs > 0 && isOlder(verifiedMs, verifyIntervalMs))
      await this.#attempt('verification', () => this.#verify(session));
  }

  /** After a failure, the pause doubles, because each attempt may move the whole database. */
  async #attempt(task: Task, work: () => Promise<void>): Promise<void> {
    const retry = this.#retries.get(task);
    if (this.#stopping.signal.aborted || performance.now() < (retry?.atMs ?? 0)) return;
    try {
      await work();
      this.#retries.delete(task);
      this.#status.succeeded(task);
    } catch (cause) {
      if (this.#stopping.signal.aborted) return;
      const delayMs = Math.min(
        2 * (retry?.delayMs ?? this.#everyMs / 4),
        task === 'verification' ? retryMsMax : retryMsMax / 6,
      );
      this.#retries.set(task, { delayMs, atMs: performance.now() + delayMs });
      if (cause instanceof BrokenChain) throw cause;
      this.#status.failed(task, cause);
    }
  }

  async #prune(chain: string): Promise<void> {
    const { repository, reporter, settings } = this.#parts;
    const { retentionMs } = settings.schedule;
    const files = retentionMs === 0 ? 0 : await prune(repository, chain, Date.now() - retentionMs);
    if (files > 0) reporter.log('info', 'deleted old backup files', { chain, files });
  }

  #isSnapshotDue({ snapshots, changes }: Chain, savedIndex: number, suspectIndex: number): boolean {
    const newest = snapshots.at(-1);
    if (newest === undefined) return true;
    if (savedIndex <= newest.index) return false;
    if (newest.index < suspectIndex && suspectIndex <= savedIndex) return true;
    const replayBytes = changes.reduce(
      (bytes, file) => bytes + file.sizeBytes,
      entryBytes * (savedIndex - newest.index),
    );
    if (replayBytes > Math.max(replayBytesMin, newest.sizeBytes)) return true;
    return isOlder(newest.timeMs, this.#parts.settings.schedule.snapshotIntervalMs);
  }

  async #takeSnapshot(session: UploadSession): Promise<void> {
    const { member, repository, reporter } = this.#parts;
    const { chain } = session.writer;
    const beganMs = performance.now();
    async function* pieces() {
      for (let piece = await member.readSnapshot(); piece !== undefined; piece = await member.readSnapshot())
        yield piece;
    }
    this.isTakingSnapshot = true;
    try {
      await removeUnfinished(repository, chain, Date.now()).catch(() => {});
      const { sizeBytes, ...mark } = await member.openSnapshot();
      const file = await repository.putSnapshot(chain, mark, pieces(), sizeBytes);
      session.hasSnapshot = true;
      const fields = { file, revision: mark.revision, size: printBytes(sizeBytes), took: tookSince(beganMs) };
      reporter.log('info', 'saved a full snapshot', fields);
    } finally {
      this.isTakingSnapshot = false;
      await member.closeSnapshot();
    }
  }

  async #verify(session: UploadSession): Promise<void> {
    const { member, repository, reporter, settings, verify } = this.#parts;
    const { signal } = this.#stopping;
    const { chain } = session.writer;
    const live = await member.fingerprint();
    while (session.writer.head.index < live.index) {
      if (session.isOver) return;
      await sleep(50, undefined, { signal });
    }
    const beganMs = performance.now();
    const { access, scratch, memoryLimitBytes } = settings;
    const memoryBytesMax = memoryLimitBytes - process.memoryUsage.rss() - spareBytes;
    const result = await verify({ access, scratch, chain, index: live.index, memoryBytesMax }, signal);
    if (result.kind !== 'restored')
      throw result.kind === 'damaged' ? new BrokenChain(chain, result.why) : new BackupError(result.why);
    const difference = differenceOf(live.fingerprint, result.fingerprint);
    if (difference !== undefined)
      throw new BrokenChain(chain, `restored to revision ${live.revision}, it differs from this member: ${difference}`);
    await repository.putVerified(chain, live);
    this.#status.update({ verifiedMs: live.timeMs });
    const { revision, hash } = live.fingerprint;
    const cost = { took: tookSince(beganMs), memory: printBytes(result.peakBytes) };
    reporter.log('info', 'verified the backup by restoring it', { chain, revision, hash, ...cost });
  }
}

/** What keeps the newest state from being restored, as far as the names of the files tell. */
function faultIn(chain: Chain, savedIndex: number, hadSnapshot: boolean): string | undefined {
  if (chain.info === undefined) return 'its chain.json is missing or damaged';
  const newest: StoredFile | undefined = chain.snapshots.at(-1);
  if (newest === undefined && hadSnapshot) return 'its snapshots are missing';
  const gap = newest && runFrom(newest, chain).gap;
  if (gap !== undefined) return gapText(gap);
  return (headOf(chain)?.index ?? -1) < savedIndex ? `the change file with entry ${savedIndex} is missing` : undefined;
}

/** A time far in the future comes from a wrong clock, and must not put off the work until then. */
const isOlder = (timeMs: number, ageMs: number): boolean => Math.abs(Date.now() - timeMs) >= ageMs;

const tookSince = (beganMs: number): string => printDuration(Math.round(performance.now() - beganMs));
