/**
 * Schedules the uploader's maintenance tasks. They run one at a time, concurrently with change uploads:
 *
 *     check that the chain is complete -> retention -> snapshot, if due -> verification, if due
 *
 * Retention comes first, because it may free space in a full store. For the same reason, it also runs while uploads
 * fail.
 */

import { check } from '../../base/check.js';
import { printBytes, printDuration } from '../../base/text/go-text.js';
import { type ClockReading, clockStepMs, clockStepMsMax } from '../../member/time/clock-reading.js';
import { type Chain, forkText, gapText, noInfoText, verifyFailedText } from '../chain.js';
import { differenceOf } from '../fingerprint.js';
import { databaseBytesOf } from '../format/names.js';
import type { Schedule } from '../options.js';
import type { VerifyResult } from '../upload/verification.js';
import type { Peers } from './peers.js';
import type { Failed, Inspection, LiveState, MaintenanceOperation, MaintenanceResult } from './protocol.js';
import type { Status, Task } from './status.js';

/** The work on one chain, from a takeover until this member stops being the uploader. */
export interface Session {
  readonly chain: string;
  savedIndex: number;
  /** Whether the chain has a snapshot. Its changes cannot be restored without one. */
  hasSnapshot: boolean;
  /**
   * Whether the takeover has settled. After an outage all members take over at once, and only the remaining uploader
   * should maintain the chain.
   */
  isSettled: boolean;
  nextRoundMs: number;
  /** The monotonic time since which uploads have failed. While it is set, only retention runs. */
  readonly failingSinceMs?: number;
}

/** Why a session must end, although its chain is not known to be broken. */
export type SessionEnd = { readonly kind: 'superseded' } | Failed;

type Step =
  | { readonly kind: 'inspection'; readonly savedIndex: number }
  | { readonly kind: 'retention' | 'snapshot'; readonly found: Inspection }
  | { readonly kind: 'fingerprint' }
  /** `catchingUpSteps` runs no operation. It waits until the uploaded changes reach `live`. */
  | { readonly kind: 'catchingUp' | 'restoring' | 'marking'; readonly live: LiveState };

interface Running {
  readonly session: Session;
  readonly step: Step;
  readonly startedMs: number;
}

/** A snapshot is due when the changes exceed both this size and the last snapshot's. That bounds the restore time. */
const replayBytesMin = 256 << 20;
/** The cost of replaying one entry, expressed in bytes of snapshot import. */
const entryCostBytes = 100;
const retryMsMax = 3_600_000;
/** A chain is inspected at least this often, or after each upload if those are rarer. */
const inspectionMsMax = 30_000;

export class Maintenance {
  /** The last chain that passed an inspection. A successful upload to another chain does not prove it restorable. */
  healthyChain = '';
  readonly #schedule: Schedule;
  readonly #status: Status;
  readonly #peers: Peers;
  readonly #roundIntervalMs: number;
  readonly #retries = new Map<Task, { readonly delayMs: number; readonly atMs: number }>();
  #running: Running | undefined;
  #runsSoon = false;
  #freeSpaceAtMs = 0;
  #now: ClockReading | undefined;
  /** How far the clock has jumped ahead, and when it last did. Jumps do not count towards the age of files. */
  #clockJump = { byMs: 0, atMs: 0 };

  constructor(schedule: Schedule, status: Status, peers: Peers) {
    this.#schedule = schedule;
    this.#status = status;
    this.#peers = peers;
    const { intervalMs, snapshotIntervalMs, verifyIntervalMs } = schedule;
    const everyMs = Math.min(Math.max(15 * intervalMs, 1000), inspectionMsMax);
    this.#roundIntervalMs = Math.min(everyMs, snapshotIntervalMs, verifyIntervalMs || Infinity);
  }

  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  get isTakingSnapshot(): boolean {
    return this.#running?.step.kind === 'snapshot';
  }

  /** Runs maintenance early, because an operator has requested a snapshot. */
  runSoon(): void {
    this.#runsSoon = true;
    this.#retries.delete('snapshot');
  }

  trackClockJumps(now: ClockReading): void {
    const stepMs = clockStepMs(this.#now ?? now, now);
    this.#now = now;
    if (Math.abs(stepMs) > clockStepMsMax)
      this.#clockJump = { byMs: Math.max(0, this.#jumpedMs(now) + stepMs), atMs: now.monotonicMs };
  }

  #jumpedMs(now: ClockReading): number {
    return now.monotonicMs - this.#clockJump.atMs < this.#peers.retentionMs ? this.#clockJump.byMs : 0;
  }

  /** Starts the next task that is due. */
  advance(session: Session | undefined, now: ClockReading): void {
    if (this.#running?.step.kind === 'catchingUp') {
      const { live } = this.#running.step;
      if (session !== this.#running.session) this.#running = undefined;
      else if (session.savedIndex >= live.index)
        this.#start(
          session,
          { kind: 'restoring', live },
          { kind: 'verify', chain: session.chain, index: live.index },
          now,
        );
    }
    if (this.isBusy || session?.isSettled !== true || (now.monotonicMs < session.nextRoundMs && !this.#runsSoon))
      return;
    this.#runsSoon = false;
    session.nextRoundMs = now.monotonicMs + this.#roundIntervalMs;
    this.#start(
      session,
      { kind: 'inspection', savedIndex: session.savedIndex },
      { kind: 'inspect', chain: session.chain },
      now,
    );
  }

  /** Applies retention to a chain whose uploads are failing, in case the store is full. */
  freeSpace(chain: string, failingSinceMs: number, now: ClockReading): void {
    if (this.isBusy || now.monotonicMs < this.#freeSpaceAtMs) return;
    this.#freeSpaceAtMs = now.monotonicMs + this.#roundIntervalMs;
    const session = {
      chain,
      savedIndex: 0,
      hasSnapshot: true,
      isSettled: false,
      nextRoundMs: 0,
      failingSinceMs,
    };
    this.#start(session, { kind: 'inspection', savedIndex: 0 }, { kind: 'inspect', chain }, now);
  }

  /** Handles a task's result. It is ignored unless it belongs to the `current` session. */
  onResult(result: MaintenanceResult, current: Session | undefined, now: ClockReading): SessionEnd | undefined {
    const running = this.#running;
    check(running !== undefined, 'a result arrives only while an operation is running');
    this.#running = undefined;
    const { session, step } = running;
    if (session.failingSinceMs !== undefined) {
      if (result.kind === 'pruned') this.#onSuccess('retention', running, result, now);
      else if (result.kind === 'inspected' && !result.isForked && checkChain(result.chain, 0, true) === undefined)
        this.#prune(session, result, now);
    }
    if (session !== current) return undefined;
    if (step.kind === 'inspection') {
      check(result.kind === 'inspected' || result.kind === 'failed', 'an inspection returns its result or fails');
      return result.kind === 'failed' ? result : this.#onInspected(session, result, step.savedIndex, now);
    }
    if (result.kind === 'verified' && 'live' in step)
      return void this.#onVerified(running, step.live, result.result, now);
    const task = 'found' in step ? step.kind : 'verification';
    if (result.kind === 'failed') this.#onFailure(task, result.error, now);
    else if (result.kind === 'fingerprinted')
      this.#running = { ...running, step: { kind: 'catchingUp', live: result.live } };
    else this.#onSuccess(task, running, result, now);
    if (step.kind === 'retention') this.#snapshotIfDue(session, step.found, now);
    if (step.kind === 'snapshot') this.#verifyIfDue(session, step.found, now);
    return undefined;
  }

  #onInspected(session: Session, found: Inspection, savedIndex: number, now: ClockReading): SessionEnd | undefined {
    const { chain, verifiedMs, contents } = found;
    if (found.isSuperseded && !found.isForked) return { kind: 'superseded' };
    const reason = found.isForked ? forkText : checkChain(chain, savedIndex, session.hasSnapshot);
    if (reason !== undefined) return void this.#status.markBroken({ chain: session.chain, reason }, found.restorableMs);
    session.hasSnapshot = chain.tail !== undefined;
    this.healthyChain = session.chain;
    this.#status.update({ contents, ...(verifiedMs > 0 && { verifiedMs }) });
    if (!this.#prune(session, found, now)) this.#snapshotIfDue(session, found, now);
    return undefined;
  }

  /** Starts retention. Returns false if it cannot run now. */
  #prune(session: Session, found: Inspection, now: ClockReading): boolean {
    const { chain, inputs } = found;
    const keepFromMs = inputs.clock.earliestMs - this.#peers.retentionMs - this.#jumpedMs(now);
    if (keepFromMs <= 0 || !this.#mayTry('retention', now)) return false;
    const { snapshotIntervalMs } = this.#schedule;
    const failedMs = now.monotonicMs - (session.failingSinceMs ?? now.monotonicMs);
    const period = {
      keepFromMs,
      nowMs: inputs.clock.latestMs,
      failedMs,
      snapshotIntervalMs,
      coverage: chain.coverage ?? [],
    };
    this.#start(session, { kind: 'retention', found }, { kind: 'prune', chain: chain.name, ...period }, now);
    return true;
  }

  #snapshotIfDue(session: Session, found: Inspection, now: ClockReading): void {
    const isDue = isSnapshotDue(found, session.savedIndex, this.#schedule);
    // Clear any snapshot error, because an upload whose response was lost may have succeeded.
    if (!isDue) this.#status.recordSuccess('snapshot');
    if (!isDue || !this.#mayTry('snapshot', now)) return this.#verifyIfDue(session, found, now);
    this.#start(
      session,
      { kind: 'snapshot', found },
      { kind: 'snapshot', chain: session.chain, nowMs: found.inputs.clock.earliestMs },
      now,
    );
  }

  #verifyIfDue(session: Session, found: Inspection, now: ClockReading): void {
    const { verifyIntervalMs } = this.#schedule;
    const isDue = verifyIntervalMs > 0 && ageOf(found.verifiedMs, found) >= verifyIntervalMs;
    if (isDue && session.hasSnapshot && this.#mayTry('verification', now))
      this.#start(session, { kind: 'fingerprint' }, { kind: 'fingerprint' }, now);
  }

  #onVerified({ session, startedMs }: Running, live: LiveState, result: VerifyResult, now: ClockReading): void {
    const { chain } = session;
    if (result.kind === 'failed') return this.#onFailure('verification', result.why, now);
    if (result.kind !== 'restored') return this.#markBroken(chain, result.why, now);
    const difference = differenceOf(live.fingerprint, result.fingerprint);
    if (difference !== undefined)
      return this.#markBroken(
        chain,
        `in a test restore to revision ${live.revision}, ${verifyFailedText}: ${difference}`,
        now,
      );
    const { revision, hash } = live.fingerprint;
    const cost = { took: tookSince(startedMs, now), memory: printBytes(result.peakBytes) };
    this.#status.log('info', 'verified the backup by restoring it', { chain, revision, hash, ...cost });
    this.#start(session, { kind: 'marking', live }, { kind: 'markVerified', chain, mark: live }, now);
  }

  #markBroken(chain: string, reason: string, now: ClockReading): void {
    // Report no restorable time, because even the last verified point may need the damaged file.
    this.#status.markBroken({ chain, reason }, 0);
    this.#backOff('verification', now);
  }

  #onSuccess(task: Task, { session, step, startedMs }: Running, result: MaintenanceResult, now: ClockReading): void {
    const status = this.#status;
    this.#retries.delete(task);
    status.recordSuccess(task);
    if (step.kind === 'marking') status.update({ verifiedMs: step.live.timeMs });
    if (result.kind === 'pruned' && result.files > 0)
      status.log('info', 'deleted old backup files', { chain: session.chain, files: result.files });
    if (result.kind !== 'snapshotSaved') return;
    const { file, mark, sizeBytes } = result;
    session.hasSnapshot = true;
    status.update({ contents: { oldest: mark, gaps: [], ...status.report.contents, snapshot: mark } });
    status.log('info', 'saved a full snapshot', {
      file,
      revision: mark.revision,
      size: printBytes(sizeBytes),
      took: tookSince(startedMs, now),
    });
  }

  #onFailure(task: Task, error: string, now: ClockReading): void {
    this.#backOff(task, now);
    this.#status.recordFailure(task, error, now.monotonicMs);
  }

  /** Backs off exponentially, because each attempt may transfer the entire database. */
  #backOff(task: Task, now: ClockReading): void {
    const doubledMs = 2 * (this.#retries.get(task)?.delayMs ?? this.#roundIntervalMs / 4);
    const delayMs = Math.min(doubledMs, task === 'verification' ? retryMsMax : retryMsMax / 6);
    this.#retries.set(task, { delayMs, atMs: now.monotonicMs + delayMs });
  }

  #mayTry(task: Task, now: ClockReading): boolean {
    return now.monotonicMs >= (this.#retries.get(task)?.atMs ?? 0);
  }

  #start(session: Session, step: Step, operation: MaintenanceOperation, now: ClockReading): void {
    this.#running = { session, step, startedMs: now.monotonicMs };
    this.#status.emit({ kind: 'maintain', operation });
  }
}

/** Explains why the newest state cannot be restored, based only on file names. */
function checkChain(
  { info, tail, head, unreadable }: Chain,
  savedIndex: number,
  hadSnapshot: boolean,
): string | undefined {
  if (unreadable !== undefined) return unreadable;
  if (info === undefined) return noInfoText;
  if (tail === undefined && hadSnapshot) return 'its snapshots are missing';
  // A listing can miss a file that was created meanwhile, so only gaps in saved entries count.
  if (tail?.gap !== undefined && tail.gap.first <= savedIndex) return gapText(tail.gap);
  return (head?.index ?? -1) < savedIndex ? `the change file with entry ${savedIndex} is missing` : undefined;
}

function isSnapshotDue(found: Inspection, savedIndex: number, { snapshotIntervalMs, retentionMs }: Schedule): boolean {
  const { tail } = found.chain;
  const { suspectIndex, wantedIndex } = found.inputs;
  if (tail === undefined || tail.snapshot.index < wantedIndex) return true;
  const { index, timeMs } = tail.snapshot;
  // An idle cluster renews its snapshot before a lifecycle rule can delete it.
  if (savedIndex <= index)
    return found.inputs.clock.earliestMs - timeMs >= Math.max(retentionMs || Infinity, snapshotIntervalMs);
  if (index < suspectIndex && suspectIndex <= savedIndex) return true;
  const replayBytes = tail.sizeBytes + entryCostBytes * (savedIndex - index);
  return (
    replayBytes > Math.max(replayBytesMin, databaseBytesOf(tail.snapshot)) || ageOf(timeMs, found) >= snapshotIntervalMs
  );
}

/** The absolute age of a timestamp, so that a future time from a wrong clock does not postpone the work. */
const ageOf = (timeMs: number, { inputs }: Inspection): number => Math.abs(inputs.clock.latestMs - timeMs);

const tookSince = (startedMs: number, now: ClockReading): string =>
  printDuration(Math.round(now.monotonicMs - startedMs));
