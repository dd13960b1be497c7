/**
 * The waiting requests of one client in one lane. They start in order, except that reads go round-robin by connection.
 * So a get does not wait behind the lists of another process that happens to have the same user or address.
 */
import { check } from '../../base/check.js';
import type { Usage } from '../../base/metrics/usage.js';
import { callOverheadBytes } from '../../member/proposals/writes-in-flight.js';
import type { Call } from '../../wire/grpc/service.js';

/** A class of requests. Each client has one queue per lane, so that its reads and leases do not wait for its writes. */
export type Lane = 'read' | 'write' | 'lease';

export interface QueuedRequest {
  readonly call: Call;
  readonly bytes: number;
  readonly sinceMs: number;
  readonly start: () => void;
  next: QueuedRequest | undefined;
}

interface List {
  first: QueuedRequest;
  last: QueuedRequest;
}

export class RequestQueue {
  /** The memory used by the queued requests. 0 only if the queue is empty. */
  bytes = 0;
  /** The connection that has waited longest is first. */
  readonly #lists = new Map<object | undefined, List>();

  constructor(
    readonly usage: Usage,
    readonly lane: Lane,
  ) {}

  /** The oldest request. For reads, the oldest one of the connection that has waited longest. */
  get first(): QueuedRequest | undefined {
    return this.#lists.values().next().value?.first;
  }

  add(call: Call, bytes: number, start: () => void): void {
    const request = { call, bytes, sinceMs: call.receivedMs, start, next: undefined };
    const key = this.#keyOf(call);
    const list = this.#lists.get(key);
    if (list === undefined) this.#lists.set(key, { first: request, last: request });
    else list.last = list.last.next = request;
    this.bytes += bytes + callOverheadBytes;
  }

  /** Removes `first`, and moves its connection to the end of the round-robin order. */
  shift(): QueuedRequest {
    const list = this.#lists.values().next().value;
    check(list !== undefined, 'an empty queue gets no turn');
    const request = list.first;
    const key = this.#keyOf(request.call);
    this.bytes -= request.bytes + callOverheadBytes;
    if (request.next === undefined || this.#lists.size > 1) this.#lists.delete(key);
    if (request.next === undefined) return request;
    list.first = request.next;
    this.#lists.set(key, list);
    // Unlink the request. Garbage in V8's old generation would otherwise keep all later requests alive.
    request.next = undefined;
    return request;
  }

  #keyOf(call: Call): object | undefined {
    return this.lane === 'read' ? call.connection : undefined;
  }
}
