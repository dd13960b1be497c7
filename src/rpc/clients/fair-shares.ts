/**
 * Keeps a flood of requests from slowing other clients, and other classes of work.
 *
 * Each turn has a budget of time. A client's first request of a turn starts at once, and further ones only within the
 * budget. The rest wait here for the scheduler, and start round-robin by client. Writes also wait once their client has
 * enough in flight to saturate the disks, because more would only delay other clients.
 *
 * A lone client's writes wait only at the limit of writes in flight, and its reads are never rejected.
 *
 * A request is rejected if the queues are at their memory limit and its client exceeds its fair share. A write is also
 * rejected after a full request timeout. Streams, such as keep-alives and
 * watches, never wait.
 */

import type { Usage } from '../../base/metrics/usage.js';
import { unlimitedPlan } from '../../member/config/memory-plan.js';
import type { AdmissionDecisions, RejectionReason } from '../../member/proposals/admission.js';
import { callOverheadBytes } from '../../member/proposals/writes-in-flight.js';
import type { Call } from '../../wire/grpc/service.js';
import { reject } from '../responder.js';
import { type Lane, type QueuedRequest, RequestQueue } from './request-queue.js';

export const lanes: Readonly<Record<string, Lane>> = {
  '/etcdserverpb.KV/Range': 'read',
  '/etcdserverpb.Lease/LeaseLeases': 'read',
  '/etcdserverpb.Lease/LeaseTimeToLive': 'read',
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
/** Lower bound of the queues' memory limit, so that even a small member absorbs a burst of thousands of calls. */
const queuesBytesMin = 16 << 20;
/** The estimated cost of a write after its handler returns: its share of the batch, and its response. */
const asyncCostMs = { request: 0.01, byte: 2e-6 };

export interface FairSharesDeps {
  readonly requestTimeoutMs: number;
  /** `World.busyMs`. */
  readonly busyMs: () => number;
  readonly writeBytesMax: number;
  readonly decisions: AdmissionDecisions;
}

export class FairShares {
  readonly busyMs: () => number;
  readonly #deps: FairSharesDeps;
  readonly #byClient: Readonly<Record<Lane, Map<Usage, RequestQueue>>> = {
    read: new Map(),
    write: new Map(),
    lease: new Map(),
  };
  /** The same queues, none of them empty. The first one is next. */
  readonly #roundRobin = new Set<RequestQueue>();
  #bytes = 0;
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
    if (this.#roundRobin.size > 0 && this.#byClient[lane].has(usage)) return false;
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
    this.enqueue(call, lane, bytes, start);
    // Do not count a lone client's reads as throttled: they only wait for the event loop.
    if (call.usage === undefined || call.ended || (lane === 'read' && !this.#isContended)) return;
    call.usage.delayed++;
    this.#deps.decisions.record('clientShare', call.usage);
  }

  /** Like `delay`, for a request whose wait is already counted under another reason. */
  enqueue(call: Call, lane: Lane, bytes: number, start: () => void): void {
    const { usage } = call;
    if (usage === undefined) return start();
    if (this.#isQueueFull(this.#byClient[lane].get(usage))) {
      if (lane === 'read' && !this.#isContended) return start();
      return this.#reject(call, 'queueFull');
    }
    let queue = this.#byClient[lane].get(usage);
    if (queue === undefined) {
      queue = new RequestQueue(usage, lane);
      this.#byClient[lane].set(usage, queue);
      this.#roundRobin.add(queue);
    }
    queue.add(call, bytes, start);
    this.#bytes += bytes + callOverheadBytes;
  }

  #isQueueFull(queue: RequestQueue | undefined): boolean {
    const bytesMax = Math.max(this.#deps.writeBytesMax, queuesBytesMin);
    const isAboveShare = queue !== undefined && queue.bytes >= bytesMax / this.#roundRobin.size;
    return this.#bytes >= (isAboveShare ? bytesMax : 2 * bytesMax);
  }

  /** Whether `step` would start a request. */
  get hasWork(): boolean {
    if (this.#roundRobin.size === 0) return false;
    for (const queue of this.#roundRobin) if (this.#nextOf(queue) !== undefined) return true;
    return false;
  }

  #nextOf(queue: RequestQueue): QueuedRequest | undefined {
    return this.#hasWindow(queue.usage, queue.lane) ? queue.first : undefined;
  }

  endTurn(): void {
    this.#turn++;
    this.#spentMs = 0;
  }

  /** Starts one slice of waiting requests. */
  step(): void {
    let spentMs = 0;
    for (const queue of this.#roundRobin) {
      if (spentMs >= budgetMs) return;
      const next = this.#nextOf(queue);
      if (next === undefined) continue;
      this.#remove(queue, next);
      queue.rotate(next.call);
      if (this.#roundRobin.delete(queue)) this.#roundRobin.add(queue);
      const { call, bytes, start } = next;
      if (call.ended) continue;
      const startedMs = this.busyMs();
      start();
      spentMs += this.#recordWork(queue.usage, queue.lane, startedMs, call.ended ? 0 : bytes);
    }
  }

  #remove(queue: RequestQueue, delayed: QueuedRequest): void {
    queue.remove(delayed);
    this.#bytes -= delayed.bytes + callOverheadBytes;
    if (queue.bytes > 0) return;
    this.#roundRobin.delete(queue);
    this.#byClient[queue.lane].delete(queue.usage);
  }

  tick(nowMs: number): void {
    const beforeMs = nowMs - this.#deps.requestTimeoutMs;
    for (const queue of this.#roundRobin) if (queue.lane !== 'read') this.#rejectOlder(queue, beforeMs, 'queueTimeout');
  }

  stop(): void {
    for (const queue of this.#roundRobin) this.#rejectOlder(queue, Number.POSITIVE_INFINITY, 'stopped');
  }

  #rejectOlder(queue: RequestQueue, beforeMs: number, reason: RejectionReason | 'stopped'): void {
    for (let { first } = queue; first !== undefined && first.sinceMs < beforeMs; { first } = queue) {
      this.#remove(queue, first);
      if (!first.call.ended) this.#reject(first.call, reason);
    }
  }

  #reject(call: Call, reason: RejectionReason | 'stopped'): void {
    reject(call, reason === 'stopped' ? reason : this.#deps.decisions.reject(reason, call.usage));
  }
}
