/**
 * Pending proposals: the waiter of each request id, and when it began to wait.
 *
 * All have the same timeout, so they expire in the order of their ids, and only the oldest must be checked.
 */

import type { Outcome } from '../../apply/outcome.js';
import type { Bytes } from '../../base/bytes.js';
import { SerialMap } from '../../base/collections/serial-map.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { ErrorName } from '../../wire/errors.js';
import { isContextDone, type ProposalWaiter } from '../ports/member-api.js';
import type { InFlight } from './writes-in-flight.js';

class PendingProposal {
  /** The log entry, in case it has to be proposed again. */
  entry: Bytes | undefined = undefined;
  readonly usage: Usage | undefined;

  constructor(
    readonly id: number,
    readonly waiter: ProposalWaiter,
    readonly startedMs: number,
    readonly inFlight: InFlight | undefined,
    readonly bytes: number,
  ) {
    this.usage = waiter.context.caller.usage;
  }
}

export class Proposals {
  readonly #pending = new SerialMap<PendingProposal>();
  readonly #timeoutMs: number;
  failedTotal = 0;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  get count(): number {
    return this.#pending.size;
  }

  /** Oldest first. */
  all(): Iterable<Pick<PendingProposal, 'startedMs' | 'inFlight' | 'bytes' | 'usage'>> {
    return this.#pending.values();
  }

  /** Registers a waiter. The request's `bytes` count in `inFlight` until it has ended. */
  register(id: number, waiter: ProposalWaiter, nowMs: number, inFlight?: InFlight, bytes = 0): PendingProposal {
    const pending = new PendingProposal(id, waiter, nowMs, inFlight, bytes);
    inFlight?.add(bytes, pending.usage);
    this.#pending.add(id, pending);
    return pending;
  }

  /** The proposals between two ids that may be resent, oldest first. */
  *resendable(afterId: number, beforeId: number): Generator<{ readonly id: number; readonly entry: Bytes }> {
    for (const { id, entry, waiter } of this.#pending.values()) {
      if (id >= beforeId) return;
      if (id <= afterId || entry === undefined) continue;
      const hasWaitingClient = waiter.context.hasClient && !waiter.context.canceled;
      if (hasWaitingClient) yield { id, entry };
    }
  }

  #take(id: number, isApplied = false): PendingProposal | undefined {
    const pending = this.#pending.take(id);
    pending?.inFlight?.remove(pending.bytes, isApplied, pending.usage);
    return pending;
  }

  /**
   * Whether a waiter on this member still expects the outcome of `id`. Entries of other members, and those replayed
   * after a restart, have no waiter.
   */
  has(id: number): boolean {
    return this.#pending.get(id)?.waiter.context.canceled === false;
  }

  /** Delivers the outcome. Returns when the proposal began, or -1 if it has no waiter. */
  applied(id: number, outcome: Outcome): number {
    const pending = this.#take(id, true);
    if (pending === undefined) return -1;
    pending.waiter.applied(outcome);
    return pending.startedMs;
  }

  failed(id: number, error: ErrorName): void {
    const pending = this.#take(id);
    if (pending === undefined) return;
    this.failedTotal++;
    pending.waiter.failed(error);
  }

  /** Fails the proposals that have timed out. `classify` chooses the error from the time at which a proposal began. */
  expire(nowMs: number, classify: (startedMs: number, id: number) => ErrorName): number {
    let expired = 0;
    for (const { id, startedMs } of this.#pending.values()) {
      if (nowMs - startedMs < this.#timeoutMs) break;
      this.failed(id, classify(startedMs, id));
      expired++;
    }
    return expired;
  }

  /** Fails the proposal if its client has given up. Returns true if nobody waits for `id` any more. */
  dropIfAbandoned(id: number, nowMs: number): boolean {
    const waiter = this.#pending.get(id)?.waiter;
    if (waiter === undefined) return true;
    if (!isContextDone(waiter.context, nowMs)) return false;
    this.failed(id, 'contextDeadlineExceeded');
    return true;
  }

  dropCanceled(): void {
    for (const { id, waiter } of this.#pending.values()) if (waiter.context.canceled) this.#take(id);
  }

  failAll(error: ErrorName): void {
    for (const { id } of [...this.#pending.values()]) this.failed(id, error);
  }
}
