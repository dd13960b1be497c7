/**
 * The memory that one connection holds: incomplete requests, and responses that its client has not read.
 *
 * A call is delayed or rejected based on its own connection's usage. The global limit applies only to connections that
 * hold more than `heldShareBytes`.
 */
import type { Usage } from '../../base/metrics/usage.js';
import type { MessageReceiver } from './message-receiver.js';
import type { ServerCall } from './server-call.js';
import type { Method } from './service.js';

export interface MemoryLimits {
  /** The most that one connection may hold before further calls are rejected. */
  readonly heldBytesMax: number;
  /** The most that all connections may hold together. */
  readonly heldTotalBytesMax: number;
  /** A connection that holds no more than this is served even when the total is exceeded. */
  readonly heldShareBytes: number;
}

/** Records each call that is delayed or rejected because of its connection's memory. */
export interface ConnectionDecisions {
  record(reason: 'connectionBacklog' | 'connectionMemory', client?: Usage): void;
}

const delayedCallBytes = 512;
const resumeBatchMax = 16;

export class Backlog {
  /** The usage counters of the client that got the latest response. */
  usage: Usage | undefined;
  /** Calls whose requests are not read until the client has read earlier responses. Oldest first. */
  readonly delayed = new Set<ServerCall>();
  #bytes = 0;

  constructor(
    private readonly limits: MemoryLimits,
    private readonly receiver: MessageReceiver<ServerCall>,
    /** The total of all connections, as each last reported it. */
    private readonly total: { bytes: number },
    private readonly decisions: ConnectionDecisions | undefined,
  ) {}

  /** Updates this connection's part of the total. */
  updateTotal(): void {
    const bytes = this.#requestBytes + this.receiver.http2.sender.queuedBytes;
    this.total.bytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }

  get holdsMemory(): boolean {
    return this.#bytes + this.#requestBytes + this.receiver.http2.sender.queuedBytes > 0;
  }

  get isFull(): boolean {
    return this.waitsForReader || this.#exceeds(1);
  }

  /** Whether the client must read first: unread responses block the socket, or are most of an over-limit backlog. */
  get waitsForReader(): boolean {
    this.updateTotal();
    const { blocked, queuedBytes } = this.receiver.http2.sender;
    if (blocked && queuedBytes > this.limits.heldShareBytes) return true;
    return this.#exceeds(1) && queuedBytes > this.#requestBytes;
  }

  get isBackedUp(): boolean {
    return this.waitsForReader && this.#exceeds(2);
  }

  /** Admits, delays or rejects a new call while the backlog is full. Returns false if it is rejected. */
  admit(call: ServerCall, method: Method | undefined): boolean {
    // Keep-alives and watches must get through, whatever else their client does.
    if (method?.isLongLived === true && !this.#exceeds(2)) return true;
    if (method !== undefined && this.#requestBytes < this.limits.heldBytesMax / 2 && this.waitsForReader) {
      call.paused = true;
      this.delayed.add(call);
      this.decisions?.record('connectionBacklog', this.usage);
    } else if (this.#exceeds(1)) {
      this.countRejection();
      return false;
    }
    return true;
  }

  countRejection(): void {
    if (this.usage !== undefined) this.usage.refused++;
    this.decisions?.record('connectionMemory', this.usage);
  }

  /** Whether to reject a call instead of buffering it. This stops a client that sends thousands of partial requests. */
  lacksCapacityFor({ inbox, messages, method }: ServerCall): boolean {
    const { heldBytes, pool } = this.receiver;
    const isFull =
      heldBytes > this.limits.heldShareBytes && (pool?.usedBytes ?? 0) > 0.75 * this.limits.heldTotalBytesMax;
    return isFull && inbox === undefined && messages === 0 && method?.kind === 'unary';
  }

  /** Resumes delayed calls in small batches, because a linearizable read's response adds to the backlog only later. */
  resumeDelayed(): boolean {
    if (this.delayed.size === 0) return false;
    let resumed = 0;
    for (const call of this.delayed) {
      if (this.waitsForReader || resumed++ === resumeBatchMax) break;
      this.delayed.delete(call);
      call.resume();
    }
    return resumed > 0;
  }

  get #requestBytes(): number {
    return this.receiver.heldBytes + this.delayed.size * delayedCallBytes;
  }

  /** Whether usage exceeds `factor` times the per-connection or the global limit. */
  #exceeds(factor: number): boolean {
    const { heldBytesMax, heldTotalBytesMax, heldShareBytes } = this.limits;
    if (this.#bytes > factor * heldBytesMax) return true;
    return this.#bytes > heldShareBytes && this.total.bytes > factor * heldTotalBytesMax;
  }
}
