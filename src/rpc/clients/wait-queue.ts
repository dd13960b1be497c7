/**
 * The one place where a request waits between its arrival and its handler, under one limit on memory. It waits for
 *
 *     its turn    round-robin by client and lane, when `FairShares` allows
 *     a time      the end of a delay by a rate limit
 *     an event    the end of a snapshot install, or a read index that a login or a quota needs
 *
 * At the limit, a client is rejected if it has more than an equal share waiting, and at twice the limit all are. Each of
 * a client's lanes counts apart, so that its writes keep out neither its reads nor its leases. A write is also rejected
 * once it has waited for its turn for a full request timeout.
 */
import type { Usage } from '../../base/metrics/usage.js';
import type { AdmissionDecisions } from '../../member/proposals/admission.js';
import { callOverheadBytes } from '../../member/proposals/writes-in-flight.js';
import type { Call } from '../../wire/grpc/service.js';
import { reject } from '../responder.js';
import { type Lane, type QueuedRequest, RequestQueue } from './request-queue.js';

export interface WaitQueueDeps {
  readonly bytesMax: number;
  readonly requestTimeoutMs: number;
  readonly decisions: AdmissionDecisions;
}

interface DelayedRequest {
  readonly call: Call;
  readonly untilMs: number;
  readonly proceed: () => void;
}

export class WaitQueue {
  bytes = 0;
  readonly #deps: WaitQueueDeps;
  readonly #byClient: Readonly<Record<Lane, Map<Usage, RequestQueue>>> = {
    read: new Map(),
    write: new Map(),
    lease: new Map(),
  };
  /** The same queues, none of them empty. The first one is next. */
  readonly #roundRobin = new Set<RequestQueue>();
  /** What each client has waiting for a time or an event. Clients that are not identified yet count as one. */
  readonly #heldBytes = new Map<Usage | undefined, number>();
  #delayed: DelayedRequest[] = [];

  constructor(deps: WaitQueueDeps) {
    this.#deps = deps;
  }

  /** Whether the call may wait: for its turn in `lane`, or else for a time or an event. */
  admits({ usage }: Call, lane?: Lane): boolean {
    const ownBytes = lane === undefined ? this.#heldBytes.get(usage) : usage && this.#byClient[lane].get(usage)?.bytes;
    const shareBytes = this.#deps.bytesMax / (this.#roundRobin.size + this.#heldBytes.size);
    return this.isBelow((ownBytes ?? 0) >= shareBytes ? 1 : 2);
  }

  /** Whether the waiting requests take less than `times` the limit. */
  isBelow(times: 0.5 | 1 | 2): boolean {
    return this.bytes < times * this.#deps.bytesMax;
  }

  /** Counts `bytes` until the event. Returns the function that the event must call, exactly once. */
  awaitEvent<Args extends unknown[]>({ usage }: Call, bytes: number, proceed: (...args: Args) => void) {
    this.#countHeld(usage, bytes + callOverheadBytes);
    return (...args: Args): void => {
      this.#countHeld(usage, -bytes - callOverheadBytes);
      proceed(...args);
    };
  }

  #countHeld(usage: Usage | undefined, bytes: number): void {
    const total = (this.#heldBytes.get(usage) ?? 0) + bytes;
    if (total === 0) this.#heldBytes.delete(usage);
    else this.#heldBytes.set(usage, total);
    this.bytes += bytes;
  }

  awaitTime(call: Call, bytes: number, untilMs: number, proceed: () => void): void {
    this.#delayed.push({ call, untilMs, proceed: this.awaitEvent(call, bytes, () => call.ended || proceed()) });
  }

  awaitTurn(call: Call, lane: Lane, bytes: number, start: () => void): void {
    const { usage } = call;
    if (usage === undefined) return start();
    const queue = this.#byClient[lane].get(usage) ?? new RequestQueue(usage, lane);
    this.#byClient[lane].set(usage, queue);
    this.#roundRobin.add(queue);
    queue.add(call, bytes, start);
    this.bytes += bytes + callOverheadBytes;
  }

  /** Whether the client has requests that wait for their turn in this lane. */
  has(usage: Usage, lane: Lane): boolean {
    return this.#roundRobin.size > 0 && this.#byClient[lane].has(usage);
  }

  /** The queues of those that wait for their turn, in order. `take` moves a queue to the end, also during an iteration. */
  get turns(): ReadonlySet<RequestQueue> {
    return this.#roundRobin;
  }

  /** Removes the first request of one of `turns`. */
  take(queue: RequestQueue): QueuedRequest {
    const request = queue.shift();
    this.bytes -= request.bytes + callOverheadBytes;
    this.#roundRobin.delete(queue);
    if (queue.bytes > 0) this.#roundRobin.add(queue);
    else this.#byClient[queue.lane].delete(queue.usage);
    return request;
  }

  tick(nowMs: number): void {
    const { requestTimeoutMs, decisions } = this.#deps;
    const due = this.#delayed.filter(({ untilMs }) => untilMs <= nowMs);
    if (due.length > 0) this.#delayed = this.#delayed.filter(({ untilMs }) => untilMs > nowMs);
    for (const { proceed } of due) proceed();
    for (const queue of this.#roundRobin)
      while (queue.lane !== 'read' && (queue.first?.sinceMs ?? nowMs) < nowMs - requestTimeoutMs) {
        const { call } = this.take(queue);
        if (!call.ended) reject(call, decisions.reject('queueTimeout', call.usage));
      }
  }

  /** Those that wait for an event are ended by its source. */
  stop(): void {
    for (const { call, proceed } of this.#delayed.splice(0)) {
      reject(call, 'stopped');
      proceed();
    }
    for (const queue of this.#roundRobin) {
      const { call } = this.take(queue);
      if (!call.ended) reject(call, 'stopped');
    }
  }
}
