/**
 * Linearizable reads. All reads that arrive in one turn share a read-index round. They are answered together, once this
 * member has applied the index that the round returned. Source: thesis section 6.4; etcd's `linearizableReadLoop`.
 *
 *     add -> gathering -> begin -> round without an index -> answered -> confirm, once that index is applied
 *
 * A read cannot join a round that is already in flight, because the returned index might miss a write that precedes the
 * read. But the index of a later round also answers all earlier rounds. So usually one round is in flight. If it takes
 * long, the next one starts anyway, and a repeated question stands for all unanswered rounds.
 */
import type { ErrorName } from '../../wire/errors.js';
import { type ReadWaiter, rejectIfStale } from '../ports/member-api.js';

/** A round that takes longer than this no longer delays the next one, because its message may be lost. */
const roundAloneMs = 20;
/** A question that raft has not answered for this long is repeated. Source: etcd `readIndexRetryTime`. */
export const retryMs = 500;
/** A member may take long to catch up. But on a stalled disk, reads must not pile up for ever. */
const applyWaitMsMax = 60_000;

interface Round {
  readonly waiters: ReadWaiter[];
  readonly startedMs: number;
  /** What this member knew to be committed then. */
  readonly committed: number;
  /** The index that must be applied before the round is answered. Undefined until raft returns it. */
  index: number | undefined;
}

export function confirmRead(waiter: ReadWaiter, nowMs: number): void {
  if (!rejectIfStale(waiter, nowMs)) waiter.confirmed();
}

export class Reads {
  #gathering: ReadWaiter[] = [];
  /** When the first of the gathering reads arrived. */
  #gatheringSinceMs = 0;
  /** In the order of their start. */
  #rounds: Round[] = [];
  /** The questions that raft has not answered, oldest first. Each covers its newest round and all rounds before it. */
  #questions: { readonly id: number; readonly newest: Round }[] = [];
  #askedMs = 0;

  get count(): number {
    return this.#rounds.reduce((sum, { waiters }) => sum + waiters.length, this.#gathering.length);
  }

  get waiting(): boolean {
    return this.#gathering.length > 0;
  }

  /** Whether a round is still waiting for its index. */
  get unanswered(): boolean {
    return this.#newestUnanswered !== undefined;
  }

  get #newestUnanswered(): Round | undefined {
    const newest = this.#rounds.at(-1);
    return newest !== undefined && newest.index === undefined ? newest : undefined;
  }

  add(waiter: ReadWaiter, nowMs: number): void {
    if (this.#gathering.length === 0) this.#gatheringSinceMs = nowMs;
    this.#gathering.push(waiter);
  }

  /** True if the gathering reads should start a round now. */
  mayBegin(nowMs: number): boolean {
    if (this.#gathering.length === 0) return false;
    const before = this.#newestUnanswered;
    return before === undefined || nowMs - before.startedMs >= roundAloneMs;
  }

  /** Turns the gathering reads into a round. `id` names the question to raft. */
  begin(id: number, nowMs: number, committed = 0): void {
    this.#rounds.push({ waiters: this.#gathering, startedMs: nowMs, committed, index: undefined });
    this.#gathering = [];
    this.askAgain(id, nowMs);
  }

  /** True if raft has not answered a question for too long. */
  shouldAskAgain(nowMs: number): boolean {
    return this.unanswered && nowMs - this.#askedMs >= retryMs;
  }

  /** Records that raft is asked again, under `id`, for all unanswered rounds. */
  askAgain(id: number, nowMs: number): void {
    const newest = this.#newestUnanswered;
    if (newest === undefined) return;
    this.#askedMs = nowMs;
    this.#questions.push({ id, newest });
  }

  /**
   * Records raft's answer: the question's rounds can be answered once `index` is applied. Returns false if the question
   * is no longer open.
   */
  answered(id: number, index: number): boolean {
    const at = this.#questions.findIndex((question) => question.id === id);
    const question = this.#questions[at];
    // Only a leader with another history can have committed less.
    if (question === undefined || index < question.newest.committed) return false;
    const rest = this.#questions.slice(at + 1);
    this.#questions = rest.filter(({ newest }) => newest !== question.newest);
    for (const round of this.#rounds) {
      if (round.index === undefined) {
        round.index = index;
        for (const waiter of round.waiters) waiter.leaderConfirmed?.();
      }
      if (round === question.newest) break;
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

  /**
   * Fails the reads that have waited too long. Returns how many rounds timed out without an answer, including one that
   * could not start.
   */
  expire(nowMs: number, timeoutMs: number): number {
    let expired = 0;
    this.#fail((round) => round.index !== undefined && nowMs - round.startedMs >= applyWaitMsMax, 'timeout');
    // Without a leader, no round starts. Reads that arrived after the first one time out slightly early, together with
    // it.
    if (this.#gathering.length > 0 && nowMs - this.#gatheringSinceMs >= timeoutMs) {
      const waiters = this.#gathering;
      this.#gathering = [];
      for (const waiter of waiters) waiter.failed('timeout');
      expired = 1;
    }
    return (
      expired + this.#fail((round) => round.index === undefined && nowMs - round.startedMs >= timeoutMs, 'timeout')
    );
  }

  failAll(error: ErrorName): void {
    this.#fail(() => true, error);
    const gathering = this.#gathering;
    this.#gathering = [];
    for (const waiter of gathering) waiter.failed(error);
  }

  #fail(which: (round: Round) => boolean, error: ErrorName): number {
    const failed = this.#rounds.filter(which);
    if (failed.length === 0) return 0;
    this.#rounds = this.#rounds.filter((round) => !which(round));
    this.#questions = this.#questions.filter(({ newest }) => this.#rounds.includes(newest));
    for (const { waiters } of failed) for (const waiter of waiters) waiter.failed(error);
    return failed.length;
  }
}
