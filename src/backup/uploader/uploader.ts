/**
 * Decides whether this member is the uploader, and what it does next. It is a pure state machine: `step` takes an event
 * and the time, and returns actions. The worker thread carries them out, and so does the simulation.
 *
 *     standby -> searching -> (claiming -> beginning) -> active
 *        ^-- a failure, or a higher-ranked member is uploading --'
 *
 * Members only poll each other, and write nothing to the cluster. Two of them may be active at once, for example across
 * a partition. That is harmless: both write the same committed entries, into files that are never changed. A copy of
 * the cluster writes different entries. A member that detects such a fork leaves the chain, and begins another at once.
 *
 * Only the uploader advances the time of the last good backup, and only for a chain that it has inspected itself. The
 * others copy that time. Members do not report damage to each other: the next chain records it.
 */
import { check } from '../../base/check.js';
import type { ClockReading } from '../../member/time/clock-reading.js';
import { forkText, mayBeOutage } from '../chain.js';
import type { PeerStatus, UploaderSettings } from '../member/source.js';
import { Maintenance, type Session, type SessionEnd } from './maintenance.js';
import { Peers } from './peers.js';
import type {
  Action,
  BrokenChain,
  NewChainCause,
  RestorableEnd,
  UploaderEvent,
  UploadOperation,
  UploadResult,
} from './protocol.js';
import { Status } from './status.js';

type Role =
  | { readonly kind: 'standby' }
  /** This member is recording that the chain of `uploader` supersedes its own. */
  | { readonly kind: 'linking'; readonly uploader: PeerStatus }
  | { readonly kind: 'searching' }
  /** A member claims the role before polling its peers again, so of two claimants at least one sees the other. */
  | { readonly kind: 'claiming' | 'beginning'; readonly cause: NewChainCause }
  | ActiveRole;

/** The state of the active uploader. Times are monotonic. */
interface ActiveRole {
  readonly kind: 'active';
  readonly session: Session;
  changedMs: number;
  writtenMs: number;
  /** Whether this session has advanced the time of the last good backup. */
  hasConfirmed: boolean;
  /** Why the session must end. It ends once no upload is in flight. */
  ending: SessionEnd | undefined;
}

/** A round is one poll while on standby, or one upload pass while active. */
type Round =
  | { readonly kind: 'paused' | 'over' }
  | { readonly kind: 'running'; readonly startedMs: number; readonly isLast: boolean; skipsPause: boolean };

/** Retry state since the backup last made progress. */
interface Attempts {
  /** How many polls this member has waited for another to take over. */
  vacantPolls: number;
  failures: number;
  hasDeferred: boolean;
}

/** The longest pause after failures, in polls. */
const backoffMax = 4;
/** How many polls to wait for a member with a longer log before abandoning a chain. */
const deferredPolls = 15;
/** How many polls to wait before taking over from a less capable uploader. */
const replacePolls = 3;
/** Extends the claim while a member starts a chain, so that a slow store does not make a peer start one too. */
const newChainClaimMs = 30_000;
/** The cap on the interval between an idle cluster's time records, which is a quarter of the idle time. */
const idleRecordMsMax = 300_000;

export class Uploader {
  readonly #settings: UploaderSettings;
  readonly #status: Status;
  readonly #peers: Peers;
  readonly #maintenance: Maintenance;
  #role: Role = { kind: 'standby' };
  #round: Round = { kind: 'paused' };
  #attempts: Attempts = { vacantPolls: 0, failures: 0, hasDeferred: false };
  #failingSinceMs = 0;
  #isFinishing = false;
  #isSaveWanted = false;

  constructor(settings: UploaderSettings) {
    this.#settings = settings;
    this.#status = new Status(settings);
    this.#peers = new Peers(settings, this.#status);
    this.#maintenance = new Maintenance(settings.schedule, this.#status, this.#peers);
  }

  /** The first event is `wake`. */
  step(event: UploaderEvent, now: ClockReading): Action[] {
    this.#maintenance.trackClockJumps(now);
    this.#handle(event, now);
    this.#maintenance.advance(this.#session, now);
    if (this.#round.kind === 'over' && !this.#maintenance.isBusy) this.#status.emit({ kind: 'finished' });
    return this.#status.takeActions();
  }

  /** The session that maintenance may work on. */
  get #session(): Session | undefined {
    const role = this.#role;
    return role.kind === 'active' && !this.#isEnding(role) && !this.#isFinishing ? role.session : undefined;
  }

  #isEnding({ session, ending }: ActiveRole): boolean {
    return ending !== undefined || this.#brokenChain(session.chain) !== undefined;
  }

  #brokenChain(chain: string): BrokenChain | undefined {
    const { broken } = this.#status;
    return broken?.chain === chain ? broken : undefined;
  }

  #handle(event: UploaderEvent, now: ClockReading): void {
    switch (event.kind) {
      case 'uploaded':
        return this.#onUploadResult(event.result, now);
      case 'maintained': {
        const session = this.#session;
        const ending = this.#maintenance.onResult(event.result, session, now);
        if (ending !== undefined && this.#role.kind === 'active') this.#role.ending = ending;
        if (event.result.kind === 'snapshotSaved' || (session && this.#brokenChain(session.chain))) this.#wake(now);
        return;
      }
      case 'snapshotWanted':
        this.#maintenance.runSoon();
        return this.#wake(now);
      case 'saveWanted':
        this.#isSaveWanted = true;
        return this.#wake(now);
      case 'finish':
        this.#isFinishing = true;
        return this.#wake(now);
      case 'wake':
        return this.#wake(now);
    }
  }

  #wake(now: ClockReading): void {
    if (this.#round.kind === 'running') this.#round.skipsPause = true;
    if (this.#round.kind !== 'paused') return;
    this.#round = { kind: 'running', startedMs: now.monotonicMs, isLast: this.#isFinishing, skipsPause: false };
    if (this.#role.kind === 'active') this.#save(this.#role, now);
    else this.#survey();
  }

  #endRound(now: ClockReading): void {
    const round = this.#round;
    check(round.kind === 'running', 'a round is running when it is ended');
    this.#round = { kind: round.isLast ? 'over' : 'paused' };
    const { intervalMs } = this.#settings.schedule;
    const isSteady = this.#role.kind === 'active' && this.#role.hasConfirmed && !this.#isEnding(this.#role);
    const pauseMs = isSteady
      ? intervalMs
      : Math.min(intervalMs, 1000) * Math.max(1, Math.min(this.#attempts.failures, backoffMax));
    const afterMs = round.skipsPause ? 0 : Math.max(0, round.startedMs + pauseMs - now.monotonicMs);
    if (!round.isLast) this.#status.emit({ kind: 'setTimer', afterMs });
  }

  #onUploadResult(result: UploadResult, now: ClockReading): void {
    const role = this.#role;
    switch (result.kind) {
      case 'surveyed':
        this.#peers.update(result.survey, result.chainsInLocation, now.monotonicMs);
        if (role.kind === 'active' && result.isSuperseded) return this.#stepDown(now);
        if (role.kind === 'active') return this.#yieldOrStay(role, now);
        return role.kind === 'claiming' ? this.#beginIfAlone(role.cause, now) : this.#standBy(now);
      case 'linked':
        check(role.kind === 'linking', 'a link result arrives only while linking');
        this.#adoptProgress(role.uploader);
        return this.#stepDown(now);
      case 'noChain':
        this.#lowerSavedMs(result);
        return this.#claimNewChain(result.cause, result.keyId, now);
      case 'opened':
        if (role.kind === 'searching') this.#lowerSavedMs(result);
        return this.#activate(result, now);
      case 'saved':
        check(role.kind === 'active', 'only the active uploader saves changes');
        return this.#onSaved(role, result, now);
      case 'forked':
        check(role.kind === 'active', 'only the active uploader meets a fork');
        this.#status.markBroken({ chain: role.session.chain, reason: forkText }, 0);
        return this.#save(role, now);
      case 'failed':
        this.#freeSpace(role, now);
        return this.#fail(result.error, now);
    }
  }

  /**
   * Copies the uploader's time of the last good backup, even if it is earlier. Without an uploader, uses the earliest
   * time that any member reports, so the time never advances.
   */
  #mirrorSavedMs(uploader: PeerStatus | undefined): void {
    const { report } = this.#status;
    if (uploader?.isActive !== true || !this.#peers.sharesLocation(uploader)) {
      const times = [...this.#peers.sharing, ...(report.chain === '' ? [] : [report])].map(({ savedMs }) => savedMs);
      if (times.length > 0) this.#status.update({ savedMs: Math.min(...times) });
      return;
    }
    this.#maintenance.healthyChain = '';
    if (uploader.savedMs > report.savedMs) {
      this.#status.clearFailures();
      this.#attempts = { ...this.#attempts, failures: 0, hasDeferred: false };
    }
    this.#status.update({ savedMs: uploader.savedMs });
  }

  /** Lowers `savedMs` if the chain ends before the saved index. Inspections cannot: none runs while uploads fail. */
  #lowerSavedMs({ end }: RestorableEnd): void {
    if (end !== undefined && end.index >= this.#status.report.savedIndex) return;
    this.#maintenance.healthyChain = '';
    this.#status.capSavedMs(end?.timeMs ?? 0);
  }

  /** Runs retention after repeated write failures on a readable store, because it may be full. */
  #freeSpace(role: Role, now: ClockReading): void {
    if (this.#attempts.failures === 0 || this.#isFinishing) return;
    if (role.kind === 'active') this.#maintenance.freeSpace(role.session.chain, this.#failingSinceMs, now);
    else if (role.kind === 'beginning' && role.cause.isOurs && this.#brokenChain(role.cause.previous) === undefined)
      this.#maintenance.freeSpace(role.cause.previous, this.#failingSinceMs, now);
  }

  #standBy(now: ClockReading): void {
    const peers = this.#peers;
    const { working } = peers;
    const uploader = working.find(({ isActive }) => isActive) ?? working[0];
    this.#mirrorSavedMs(uploader);
    const isVacant = working.every((peer) => peers.shouldReplace(peer));
    const waited = isVacant ? this.#attempts.vacantPolls : -1;
    this.#attempts.vacantPolls = waited + 1;
    if (uploader !== undefined && (waited < peers.rank + replacePolls || this.#isFinishing))
      return this.#follow(uploader, now);
    if (waited < peers.rank && !this.#isFinishing) return this.#endRound(now);
    this.#search();
  }

  #search(): void {
    const { report, broken } = this.#status;
    this.#role = { kind: 'searching' };
    this.#claim();
    this.#start({ kind: 'search', known: [report, ...this.#peers.all], broken });
  }

  #follow(uploader: PeerStatus, now: ClockReading): void {
    if (!this.#peers.sharesLocation(uploader)) return this.#stepDown(now);
    const abandoned = this.#status.report.chain;
    if (abandoned === '' || abandoned === uploader.chain) this.#adoptProgress(uploader);
    else if (uploader.isActive) {
      this.#releaseClaim({ kind: 'linking', uploader });
      return this.#start({ kind: 'link', abandoned, current: uploader.chain });
    }
    this.#stepDown(now);
  }

  #adoptProgress({ chain, savedIndex, verifiedMs, timedIndex, timedMs, isActive }: PeerStatus): void {
    this.#status.update({
      chain,
      savedIndex,
      verifiedMs,
      timedIndex,
      timedMs,
      ...(isActive && { contents: undefined }),
    });
  }

  #claimNewChain(cause: NewChainCause, previousKeyId: string, now: ClockReading): void {
    if (this.#isFinishing) return this.#stepDown(now);
    const problem = this.#peers.checkKey(previousKeyId);
    if (problem !== undefined) return this.#fail(problem, now);
    if (cause.lacksLog && this.#peers.all.length > 0 && !this.#attempts.hasDeferred) {
      this.#attempts = { ...this.#attempts, vacantPolls: -deferredPolls, hasDeferred: true };
      return this.#stepDown(now);
    }
    this.#role = { kind: 'claiming', cause };
    this.#claim(newChainClaimMs);
    this.#survey();
  }

  #beginIfAlone(cause: NewChainCause, now: ClockReading): void {
    const peers = this.#peers;
    const problem = peers.checkKey('');
    if (problem !== undefined) return this.#fail(problem, now);
    if (peers.working.some((peer) => !peers.lacksKey(peer))) {
      this.#attempts.vacantPolls = 0;
      return this.#stepDown(now);
    }
    this.#role = { kind: 'beginning', cause };
    this.#start({ kind: 'begin', cause });
  }

  #abandonChain({ chain, reason }: BrokenChain, now: ClockReading): void {
    this.#status.update({ isActive: false });
    if (reason !== forkText) {
      const error = `chain ${chain} is broken: ${reason}`;
      if (this.#isFinishing) return this.#fail(error, now);
      this.#status.recordFailure('changes', error, now.monotonicMs);
      // The location may now hold another chain of this cluster, as when a mount has returned.
      return this.#search();
    }
    // Abandon a forked chain even during shutdown, because readers detect the fork only through the new chain.
    const cause = { previous: chain, isOurs: false, reason, lacksLog: false };
    this.#role = { kind: 'beginning', cause };
    this.#claim(newChainClaimMs);
    this.#start({ kind: 'begin', cause });
  }

  #activate({ chain, index, end }: Extract<UploadResult, { kind: 'opened' }>, now: ClockReading): void {
    if (this.#role.kind === 'beginning') {
      const { previous, reason } = this.#role.cause;
      if (previous === '') this.#status.log('info', 'began a backup chain', { chain });
      else
        this.#status.log('warn', 'began a new backup chain, because the previous one cannot be continued', {
          chain,
          previous,
          reason,
        });
    } else this.#status.update({ savedIndex: index });
    if (mayBeOutage(this.#brokenChain(chain)?.reason)) this.#status.broken = undefined;
    const session = { chain, savedIndex: index, hasSnapshot: end !== undefined, isSettled: false, nextRoundMs: 0 };
    this.#role = {
      kind: 'active',
      session,
      changedMs: now.monotonicMs,
      writtenMs: -Infinity,
      hasConfirmed: false,
      ending: undefined,
    };
    this.#status.update({ chain });
    this.#save(this.#role, now);
  }

  #save({ session, ending, changedMs, writtenMs }: ActiveRole, now: ClockReading): void {
    const broken = this.#brokenChain(session.chain);
    if (broken !== undefined) return this.#abandonChain(broken, now);
    if (ending?.kind === 'superseded') return this.#stepDown(now);
    if (ending?.kind === 'failed') return this.#fail(ending.error, now);
    const isDue = now.monotonicMs - writtenMs >= Math.min((writtenMs - changedMs) / 4, idleRecordMsMax);
    this.#start({ kind: 'save', evenIfIdle: isDue || this.#isFinishing || this.#isSaveWanted });
    this.#isSaveWanted = false;
  }

  #onSaved(role: ActiveRole, saved: Extract<UploadResult, { kind: 'saved' }>, now: ClockReading): void {
    const { session } = role;
    const { savedIndex, timedIndex, timedMs, completeMs } = saved;
    const status = this.#status;
    if (savedIndex > session.savedIndex) role.changedMs = now.monotonicMs;
    if (saved.hasWritten) role.writtenMs = now.monotonicMs;
    session.savedIndex = savedIndex;
    if (!status.report.isActive)
      status.log('info', 'this member is now the backup uploader', {
        place: this.#settings.place,
        chain: session.chain,
      });
    status.recordSuccess('changes');
    status.update({ isActive: true, savedIndex, timedIndex, timedMs });
    const isRestorable =
      this.#maintenance.healthyChain === session.chain && session.hasSnapshot && !this.#isEnding(role);
    if (isRestorable && completeMs > 0) {
      role.hasConfirmed = true;
      status.update({ savedMs: completeMs });
    }
    this.#attempts = { ...this.#attempts, failures: 0, hasDeferred: false };
    this.#claim();
    if (saved.hasMore) this.#save(role, now);
    else if (this.#isFinishing || this.#maintenance.isTakingSnapshot) this.#endRound(now);
    else this.#survey();
  }

  #yieldOrStay({ session }: ActiveRole, now: ClockReading): void {
    const peers = this.#peers;
    const rivals = peers.working.filter((peer) => peers.sharesLocation(peer) && peers.precedes(peer));
    const uploader = rivals.find(({ isActive }) => isActive);
    if (uploader === undefined) {
      session.isSettled ||= rivals.length === 0;
      return this.#endRound(now);
    }
    this.#status.log('info', 'another member is now the backup uploader', { 'remote-member-id': uploader.id });
    this.#attempts.vacantPolls = 0;
    this.#mirrorSavedMs(uploader);
    this.#follow(uploader, now);
  }

  #fail(error: string, now: ClockReading): void {
    if (this.#attempts.failures++ === 0) this.#failingSinceMs = now.monotonicMs;
    this.#status.recordFailure('changes', error, now.monotonicMs);
    this.#stepDown(now);
  }

  #stepDown(now: ClockReading): void {
    this.#releaseClaim({ kind: 'standby' });
    this.#endRound(now);
  }

  #releaseClaim(role: Role): void {
    if (this.#role.kind !== 'standby') this.#status.emit({ kind: 'claim', forMs: 0 });
    this.#role = role;
    this.#status.update({ isActive: false });
  }

  #claim(extraMs = 0): void {
    this.#status.emit({ kind: 'claim', forMs: 2 * this.#settings.schedule.intervalMs + 3000 + extraMs });
  }

  #survey(): void {
    this.#start({ kind: 'survey', chain: this.#status.report.chain });
  }

  #start(operation: UploadOperation): void {
    this.#status.emit({ kind: 'upload', operation });
  }
}
