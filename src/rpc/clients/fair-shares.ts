/**
 * Keeps a flood of requests from slowing other clients, and other classes of work.
 *
 * Each turn has a budget of time. A client's first request of a turn starts at once, and further ones only within the
 * budget. The rest wait in `WaitQueue` for the scheduler, and start round-robin by client. Writes also wait once their client has
 * enough in flight to saturate the disks, because more would only delay other clients.
 *
 * A lone client's writes wait only at the limit of writes in flight, and its reads are never rejected.
 * Streams, such as keep-alives and watches, never wait.
 */

import { unlimitedPlan } from '../../base/memory-plan.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { AdmissionDecisions } from '../../member/proposals/admission.js';
import type { Call } from '../../wire/grpc/service.js';
import { reject } from '../responder.js';
import type { Lane } from './request-queue.js';
import type { WaitQueue } from './wait-queue.js';

export const lanes: Readonly<Record<string, Lane>> = {
  '/etcdserverpb.KV/Range': 'read',
  '/etcdserverpb.Lease/LeaseLeases': 'read',
  '/etcdserverpb.Lease/LeaseTimeToLive': 'read',
  '/quorate.Indexes/Covering': 'read',
  '/etcdserverpb.KV/Put': 'write',
  '/etcdserverpb.KV/DeleteRange': 'write',
  '/etcdserverpb.KV/Txn': 'write',
  '/etcdserverpb.Lease/LeaseGrant': 'lease',
  '/etcdserverpb.Lease/LeaseRevoke': 'lease',
};

/** The time budget per turn for requests that start immediately, and per slice for queued requests. */
const budgetMs = 1;
/** The member counts as contended for this long after requests from two different clients. */
const contentionMs = 10_000;
/**
 * The writes that one client may have in flight while others compete. It is fixed, because write latency cannot
 * distinguish a slow disk from the queue that a flood causes.
 */
const windowBytes = 8 << 20;
/** The estimated cost of a write after its handler returns: its share of the batch, and its response. */
const asyncCostMs = { request: 0.01, byte: 2e-6 };

export interface FairSharesDeps {
  readonly queue: WaitQueue;
  /** `World.busyMs`. */
  readonly busyMs: () => number;
  readonly writeBytesMax: number;
  readonly decisions: AdmissionDecisions;
}

export class FairShares {
  readonly busyMs: () => number;
  readonly #deps: FairSharesDeps;
  #turn = 0;
  #spentMs = 0;
  #lastClient: Usage | undefined;
  #lastRequestMs = Number.NEGATIVE_INFINITY;
  /** When a client other than `#lastClient` last sent a request. */
  #otherClientMs = Number.NEGATIVE_INFINITY;

  constructor(deps: FairSharesDeps) {
    this.#deps = deps;
    this.busyMs = deps.busyMs;
  }

  get #isContended(): boolean {
    return this.#lastRequestMs - this.#otherClientMs < contentionMs;
  }

  /** Returns true if the request may start now. Call `charge` after true, and `delay` after false. */
  admit(usage: Usage, lane: Lane | undefined, atMs: number): boolean {
    if (usage !== this.#lastClient) {
      this.#lastClient = usage;
      this.#otherClientMs = this.#lastRequestMs;
    }
    this.#lastRequestMs = atMs;
    return lane === undefined || this.#mayStart(usage, lane);
  }

  #mayStart(usage: Usage, lane: Lane): boolean {
    if (this.#deps.queue.has(usage, lane)) return false;
    const isTimed = lane === 'read' || this.#isContended;
    return (!isTimed || usage.turn !== this.#turn || this.#spentMs < budgetMs) && this.#hasWindow(usage, lane);
  }

  #hasWindow({ writeBytes, leaseBytes }: Usage, lane: Lane): boolean {
    // Without contention, use the full-size limit. A small member lacks the memory to queue on top of its own limit.
    if (!this.#isContended) return lane !== 'write' || writeBytes < unlimitedPlan.writeBytes;
    if (lane === 'read') return true;
    return (lane === 'write' ? writeBytes : leaseBytes) < Math.min(windowBytes, this.#deps.writeBytesMax / 4);
  }

  /** Charges a request's time to its client. `pendingBytes` is the request's size, or 0 if it has completed. */
  charge(usage: Usage, lane: Lane | undefined, startedMs: number, pendingBytes: number): void {
    const workMs = this.#recordWork(usage, lane, startedMs, pendingBytes);
    if (lane === 'read' || this.#isContended) this.#spentMs += workMs;
  }

  #recordWork(usage: Usage, lane: Lane | undefined, startedMs: number, pendingBytes: number): number {
    const isEstimated = pendingBytes > 0 && lane !== 'read';
    const workMs =
      this.busyMs() - startedMs + (isEstimated ? asyncCostMs.request + pendingBytes * asyncCostMs.byte : 0);
    usage.workMs += workMs;
    usage.turn = this.#turn;
    return workMs;
  }

  /** Runs the second half of a read, now or in a later turn. */
  continueRead(call: Call, read: () => void): void {
    const { usage } = call;
    if (usage === undefined) return read();
    if (!this.#mayStart(usage, 'read')) return this.delay(call, 'read', 0, read);
    const startedMs = this.busyMs();
    read();
    this.charge(usage, 'read', startedMs, 0);
  }

  delay(call: Call, lane: Lane, bytes: number, start: () => void): void {
    const { queue, decisions } = this.#deps;
    // A lone client's reads only wait for the event loop, so they are neither rejected nor counted as throttled.
    const isLoneRead = lane === 'read' && !this.#isContended;
    if (!queue.admits(call, lane))
      return isLoneRead ? start() : reject(call, decisions.reject('queueFull', call.usage));
    queue.awaitTurn(call, lane, bytes, start);
    if (call.usage === undefined || isLoneRead) return;
    call.usage.delayed++;
    decisions.record('clientShare', call.usage);
  }

  /** Whether `step` would start a request. */
  get hasWork(): boolean {
    const { turns } = this.#deps.queue;
    if (turns.size === 0) return false;
    for (const { usage, lane } of turns) if (this.#hasWindow(usage, lane)) return true;
    return false;
  }

  endTurn(): void {
    this.#turn++;
    this.#spentMs = 0;
  }

  /** Starts one slice of waiting requests. */
  step(): void {
    const { queue } = this.#deps;
    let spentMs = 0;
    for (const next of queue.turns) {
      if (spentMs >= budgetMs) return;
      if (!this.#hasWindow(next.usage, next.lane)) continue;
      const { call, bytes, start } = queue.take(next);
      if (call.ended) continue;
      const startedMs = this.busyMs();
      start();
      spentMs += this.#recordWork(next.usage, next.lane, startedMs, call.ended ? 0 : bytes);
    }
  }
}
