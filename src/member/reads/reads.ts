/**
 * Linearizable reads. All reads that arrive in one turn share a read-index round. They are served together, once this
 * member has applied the index that the round returned. Source: thesis section 6.4; etcd's `linearizableReadLoop`.
 *
 *     add -> queued -> startRound -> pending round -> resolve -> confirm, once that index is applied
 *
 * A read cannot join a round that is already in flight, because the returned index might miss a write that precedes the
 * read. But the index of a later round also serves all earlier rounds. So usually one round is in flight. If it takes
 * long, the next one starts anyway, and a retried request covers all pending rounds.
 */
import type { ErrorName } from '../../wire/errors.js';
import { type ReadWaiter, rejectIfStale } from '../ports/member-api.js';

/** A round that takes longer than this no longer delays the next one, because its message may be lost. */
const overlapAfterMs = 20;
/** A read index request without a response is retried after this long. Source: etcd `readIndexRetryTime`. */
export const retryMs = 500;
/** How long a read waits for its index to be applied. Allows a slow catch-up, but bounds reads on a stalled disk. */
const applyWaitMsMax = 60_000;

interface Round {
  readonly waiters: ReadWaiter[];
  readonly startedMs: number;
  /** This member's commit index when the round started. */
  readonly committed: number;
  /** The index that must be applied before the round's reads are served. Undefined until raft returns it. */
  index: number | undefined;
}

export function confirmRead(waiter: ReadWaiter, nowMs: number): void {
  if (!rejectIfStale(waiter, nowMs)) waiter.confirmed();
}

export class Reads {
  #queued: ReadWaiter[] = [];
  /** When the first queued read arrived. */
  #queuedSinceMs = 0;
  /** The started rounds, oldest first. */
  #rounds: Round[] = [];
  /** The pending read index requests, oldest first. Each covers its newest round and all rounds before it. */
  #requests: { readonly id: number; readonly newest: Round }[] = [];
  #requestedMs = 0;

  get count(): number {
    return this.#rounds.reduce((sum, { waiters }) => sum + waiters.length, this.#queued.length);
  }

  get hasQueued(): boolean {
    return this.#queued.length > 0;
  }

  /** Whether a round is still waiting for its index. */
  get hasPendingRound(): boolean {
    return this.#newestPending !== undefined;
  }

  get #newestPending(): Round | undefined {
    const newest = this.#rounds.at(-1);
    return newest !== undefined && newest.index === undefined ? newest : undefined;
  }

  add(waiter: ReadWaiter, nowMs: number): void {
    if (this.#queued.length === 0) this.#queuedSinceMs = nowMs;
    this.#queued.push(waiter);
  }

  mayStartRound(nowMs: number): boolean {
    if (this.#queued.length === 0) return false;
    const previous = this.#newestPending;
    return previous === undefined || nowMs - previous.startedMs >= overlapAfterMs;
  }

  /** Turns the queued reads into a round. `id` identifies the request to raft. */
  startRound(id: number, nowMs: number, committed = 0): void {
    this.#rounds.push({ waiters: this.#queued, startedMs: nowMs, committed, index: undefined });
    this.#queued = [];
    this.recordRequest(id, nowMs);
  }

  shouldRetry(nowMs: number): boolean {
    return this.hasPendingRound && nowMs - this.#requestedMs >= retryMs;
  }

  /** Records a read index request with `id`, which covers all pending rounds. */
  recordRequest(id: number, nowMs: number): void {
    const newest = this.#newestPending;
    if (newest === undefined) return;
    this.#requestedMs = nowMs;
    this.#requests.push({ id, newest });
  }

  /** Records raft's response: the request's rounds wait for `index`. Returns false if the request is outdated. */
  resolve(id: number, index: number): boolean {
    const at = this.#requests.findIndex((request) => request.id === id);
    const request = this.#requests[at];
    // An index below the round's commit index can only come from a leader with a divergent history.
    if (request === undefined || index < request.newest.committed) return false;
    const rest = this.#requests.slice(at + 1);
    this.#requests = rest.filter(({ newest }) => newest !== request.newest);
    for (const round of this.#rounds) {
      if (round.index === undefined) {
        round.index = index;
        for (const waiter of round.waiters) waiter.leaderConfirmed?.();
      }
      if (round === request.newest) break;
    }
    return true;
  }

  /** Confirms the reads of all rounds whose index is applied. */
  confirm(applied: number, clock: () => number): void {
    if (this.#rounds.length === 0) return;
    const isReady = ({ index }: Round) => index !== undefined && index <= applied;
    if (!this.#rounds.some(isReady)) return;
    const ready = this.#rounds.filter(isReady);
    this.#rounds = this.#rounds.filter((round) => !isReady(round));
    const nowMs = clock();
    for (const { waiters } of ready) for (const waiter of waiters) confirmRead(waiter, nowMs);
  }

  /** Fails the reads that have timed out. Returns how many rounds got no response or could not start. */
  expire(nowMs: number, timeoutMs: number): number {
    let expired = 0;
    this.#fail((round) => round.index !== undefined && nowMs - round.startedMs >= applyWaitMsMax, 'timeout');
    // Queued reads get no round without a leader. They all time out with the oldest one, so some expire early.
    if (this.#queued.length > 0 && nowMs - this.#queuedSinceMs >= timeoutMs) {
      const waiters = this.#queued;
      this.#queued = [];
      for (const waiter of waiters) waiter.failed('timeout');
      expired = 1;
    }
    return (
      expired + this.#fail((round) => round.index === undefined && nowMs - round.startedMs >= timeoutMs, 'timeout')
    );
  }

  failAll(error: ErrorName): void {
    this.#fail(() => true, error);
    const queued = this.#queued;
    this.#queued = [];
    for (const waiter of queued) waiter.failed(error);
  }

  #fail(predicate: (round: Round) => boolean, error: ErrorName): number {
    const failed = this.#rounds.filter(predicate);
    if (failed.length === 0) return 0;
    this.#rounds = this.#rounds.filter((round) => !predicate(round));
    this.#requests = this.#requests.filter(({ newest }) => this.#rounds.includes(newest));
    for (const { waiters } of failed) for (const waiter of waiters) waiter.failed(error);
    return failed.length;
  }
}
