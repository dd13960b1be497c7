/**
 * Keeps a flood of requests from slowing other clients, and other classes of work.
 *
 * Each turn has a budget of time. A client's first request of a turn starts at once, and further ones only within the
 * budget. The rest wait here for the scheduler, and start round-robin by client. Writes also wait while their client
 * has enough in flight to keep the disks busy, because everybody's writes would queue behind more.
 *
 * A lone client's writes wait only at the limit of writes in flight, and its reads are never rejected.
 *
 * A read also waits while its connection has unread responses. Such reads are rejected first when the queue is full.
 *
 * A request is rejected if the waiting ones fill their memory and its client holds more than its share of that. A write
 * is also rejected after a full request timeout, or if its client does not read its responses. Streams, such as
 * keep-alives and watches, never wait.
 */

import type { Usage } from '../../base/metrics/usage.js';
import { fullPlan } from '../../member/config/memory-plan.js';
import type { AdmissionDecisions, RejectionReason } from '../../member/proposals/admission.js';
import { callBytes } from '../../member/proposals/writes-in-flight.js';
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

/** The time for requests that start at once in a turn, and for one slice of those that have waited. */
const budgetMs = 1;
/** Clients compete for this long after two of them have sent a request. */
const contentionMs = 10_000;
/**
 * The writes that one client may have in flight while others compete. It is fixed, because write latency cannot
 * distinguish a slow disk from the queue that a flood causes.
 */
const windowBytes = 8 << 20;
/** Even a small member holds the burst of several thousand callers. */
const queuesBytesMin = 16 << 20;
/** What a write still costs after its method has returned: its part of the batch, and its response. */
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
  #lastMs = Number.NEGATIVE_INFINITY;
  /** When a client other than `#lastClient` last sent a request. */
  #otherMs = Number.NEGATIVE_INFINITY;

  constructor(deps: FairSharesDeps) {
    this.#deps = deps;
    this.busyMs = deps.busyMs;
  }

  get #isContended(): boolean {
    return this.#lastMs - this.#otherMs < contentionMs;
  }

  /** Returns true if the request may start now. The caller must then call `charge`, and otherwise `delay`. */
  admit(usage: Usage, lane: Lane | undefined, atMs: number): boolean {
    if (usage !== this.#lastClient) {
      this.#lastClient = usage;
      this.#otherMs = this.#lastMs;
    }
    this.#lastMs = atMs;
    return lane === undefined || this.#mayStart(usage, lane);
  }

  #mayStart(usage: Usage, lane: Lane): boolean {
    if (this.#roundRobin.size > 0 && this.#byClient[lane].has(usage)) return false;
    const isTimed = lane === 'read' || this.#isContended;
    return (!isTimed || usage.turn !== this.#turn || this.#spentMs < budgetMs) && this.#hasWindow(usage, lane);
  }

  #hasWindow({ writeBytes, leaseBytes }: Usage, lane: Lane): boolean {
    // A small member has no memory for a queue beside all those writes.
    if (!this.#isContended) return lane !== 'write' || writeBytes < fullPlan.writeBytes;
    if (lane === 'read') return true;
    return (lane === 'write' ? writeBytes : leaseBytes) < Math.min(windowBytes, this.#deps.writeBytesMax / 4);
  }

  /** `pendingBytes` is the size of the request if it is still pending, and otherwise 0. */
  charge(usage: Usage, lane: Lane | undefined, startedMs: number, pendingBytes: number): void {
    const workMs = this.#count(usage, lane, startedMs, pendingBytes);
    if (lane === 'read' || this.#isContended) this.#spentMs += workMs;
  }

  #count(usage: Usage, lane: Lane | undefined, startedMs: number, pendingBytes: number): number {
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
    // A lone client's reads wait for the thread, not for its share.
    if (call.usage === undefined || call.ended || (lane === 'read' && !this.#isContended)) return;
    call.usage.delayed++;
    this.#deps.decisions.record('clientShare', call.usage);
  }

  /** Like `delay`, for a request whose wait is already counted under another reason. */
  enqueue(call: Call, lane: Lane, bytes: number, start: () => void): void {
    const { usage } = call;
    if (usage === undefined) return start();
    if (this.#isFullFor(this.#byClient[lane].get(usage))) {
      if (lane === 'read' && !this.#isContended) return start();
      if (!this.#rejectBlocked(this.#byClient[lane].get(usage))) return this.#reject(call, 'queueFull');
    }
    let queue = this.#byClient[lane].get(usage);
    if (queue === undefined) {
      queue = new RequestQueue(usage, lane);
      this.#byClient[lane].set(usage, queue);
      this.#roundRobin.add(queue);
    }
    queue.add(call, bytes, start);
    this.#bytes += bytes + callBytes;
  }

  #isFullFor(queue: RequestQueue | undefined): boolean {
    const bytesMax = Math.max(this.#deps.writeBytesMax, queuesBytesMin);
    const isAboveShare = queue !== undefined && queue.bytes >= bytesMax / this.#roundRobin.size;
    return this.#bytes >= (isAboveShare ? bytesMax : 2 * bytesMax);
  }

  /** Rejects reads of connections whose client does not read, until a request fits. Returns whether one does. */
  #rejectBlocked(queue: RequestQueue | undefined): boolean {
    for (let first = queue?.first; first !== undefined && queue?.isBlocked(first); first = queue.first) {
      this.#remove(queue, first);
      this.#reject(first.call, 'unreadResponses');
      if (!this.#isFullFor(queue)) return true;
    }
    return false;
  }

  /** Whether `step` would start a request. */
  get hasWork(): boolean {
    if (this.#roundRobin.size === 0) return false;
    for (const queue of this.#roundRobin) if (this.#nextOf(queue) !== undefined) return true;
    return false;
  }

  #nextOf(queue: RequestQueue): QueuedRequest | undefined {
    return this.#hasWindow(queue.usage, queue.lane) ? queue.next : undefined;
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
      if (queue.lane === 'write' && call.isBackedUp === true) this.#reject(call, 'unreadResponses');
      if (call.ended) continue;
      const startedMs = this.busyMs();
      start();
      spentMs += this.#count(queue.usage, queue.lane, startedMs, call.ended ? 0 : bytes);
    }
  }

  #remove(queue: RequestQueue, delayed: QueuedRequest): void {
    queue.remove(delayed);
    this.#bytes -= delayed.bytes + callBytes;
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
