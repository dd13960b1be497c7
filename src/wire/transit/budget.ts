/**
 * The one budget for the bytes that clients have in transit: requests from their first byte until their response, and
 * responses until their client has taken them. `docs/internals/overload.md` states its contract.
 *
 *     requests     two lanes    a large request is reserved before its client may send the rest
 *     responses    two lanes    a response that cannot be streamed from the store is reserved before it is built
 *     events       two lanes    watch events that their streams cannot take yet; they can be read again
 *     the pool                  whatever cannot wait: open calls, small messages, and the buffers of connections
 *
 * Each kind has its own lane, so that a request never waits for a reader, nor a small message for a large one. Once half
 * of the pool is used, the budget is *tight*: connections stop buffering ahead, and invite less input.
 */
import { asideLanes, recommendedBytesMin, transitPlanOf } from '../../base/memory-plan.js';
import { defaultSendLimits, type SendLimits } from '../http2/limits.js';
import { Lane, type Patience } from './lane.js';

const kib = 2 ** 10;

/** Only the simulator modifies this table. It lowers the values, so that small messages meet the budget. */
export const transitSizes = {
  /** A message up to this size never waits. */
  smallBytes: 4 * kib,
  /** A claim up to this size goes to the first of two lanes. */
  mediumBytes: 128 * kib,
  /** How much of a response is produced at a time: normally, and beyond what can be sent at once in a tight budget. */
  partBytes: 64 * kib,
  tightPartBytes: kib,
  /** The budget is divided as if the memory limit were at least this. */
  limitBytesMin: recommendedBytesMin,
};

/** The memory of an open call without its messages. */
export const callBytes = 1536;
/** What each connection may hold even if the pool is empty. The limit on connections accounts for it. */
const allowanceBytes = 16 * kib;
/** A connection may hold this many times what is free in the pool. So those that hold least are the last to be refused. */
const heldPerFreeMax = 4;
/** Connections are crowded if the pool has less than this for each: the first windows of four streams. */
const uncrowdedBytes = 256 * kib;
const outputBytesMin = 8 * kib;
/** How long windows stay narrow after the last sign of pressure. Changing them costs a frame on every connection. */
const narrowMs = 10_000;
/** A longer gap between ticks means that this process was busy, so it says nothing about its clients. */
const tickMsMax = 250;

const never = { ms: Infinity, lanes: 0 };
const patience = {
  requests: { stalledMs: 2000, slowMs: 10_000, aside: { ms: 500, lanes: asideLanes.requests } },
  // A reader shows its progress only once for each window, or each buffer of the kernel.
  responses: { stalledMs: 5000, slowMs: Infinity, aside: { ms: 1000, lanes: asideLanes.responses } },
  // Giving way costs a watcher nothing but another read of the store.
  events: { stalledMs: 300, slowMs: 300, aside: never, isCache: true },
  slowEvents: { stalledMs: 300, slowMs: 2000, aside: never, isCache: true },
} satisfies Record<string, Patience>;

/** Counts each call that the budget delays or refuses. */
export interface TransitDecisions {
  record(reason: 'transitWait' | 'transitFull'): void;
}

export class TransitBudget {
  readonly events = new Lane(0, patience.events);
  /** For streams that have had to give way, so that their long turns delay no fast stream. */
  readonly slowEvents = new Lane(0, patience.slowEvents);
  readonly #requests = [new Lane(0, patience.requests), new Lane(0, patience.requests)] as const;
  readonly #responses = [new Lane(0, patience.responses), new Lane(0, patience.responses)] as const;
  readonly #lanes = [...this.#requests, ...this.#responses, this.events, this.slowEvents];
  poolBytes = 0;
  poolBytesMax = 0;
  connections = 0;
  /** The TLS connections that may grow large read buffers. */
  uploaders = 0;
  isTight = false;
  /** Whether so many connections are open that their first windows or their TLS buffers could fill the pool. */
  isCrowded = false;
  /** These two are updated in place. */
  readonly plainLimits: SendLimits = { ...defaultSendLimits };
  readonly secureLimits: SendLimits = { ...defaultSendLimits };
  readonly #memoryLimitBytes: () => number;
  #limitBytes = 0;
  #narrowMsLeft = 0;
  /** The time of the last tick. */
  tickedMs: number | undefined;

  constructor(
    memoryLimitBytes = () => Number.POSITIVE_INFINITY,
    readonly decisions?: TransitDecisions,
  ) {
    this.#memoryLimitBytes = memoryLimitBytes;
    this.#resize();
  }

  requests(bytes: number): Lane {
    return this.#requests[bytes > transitSizes.mediumBytes ? 1 : 0];
  }

  responses(bytes: number): Lane {
    return this.#responses[bytes > transitSizes.mediumBytes ? 1 : 0];
  }

  /** The bytes that are reserved or counted, in the lanes and the pool together. */
  get usedBytes(): number {
    return this.#lanes.reduce((sum, lane) => sum + lane.usedBytes, this.poolBytes);
  }

  /** Whether a new stream may send only a small message before it has a claim. */
  get isNarrow(): boolean {
    return this.isCrowded || this.#narrowMsLeft > 0;
  }

  /** Called when a request has to wait. Those behind it would each bring a full window into the pool. */
  narrow(): void {
    this.#narrowMsLeft = narrowMs;
  }

  /** Follows the memory limit, and makes stalled holders give way. Must be called several times a second. */
  tick(nowMs: number): void {
    const elapsedMs = Math.min(nowMs - (this.tickedMs ?? nowMs), tickMsMax);
    this.tickedMs = nowMs;
    this.#narrowMsLeft = this.isTight ? narrowMs : this.#narrowMsLeft - elapsedMs;
    this.#resize();
    for (const lane of this.#lanes) lane.tick(elapsedMs);
  }

  #resize(): void {
    const limitBytes = Math.max(this.#memoryLimitBytes(), transitSizes.limitBytesMin);
    if (limitBytes === this.#limitBytes) return;
    this.#limitBytes = limitBytes;
    const plan = transitPlanOf(limitBytes);
    this.#requests[0].bytesMax = plan.mediumRequestBytes;
    this.#requests[1].bytesMax = plan.largeRequestBytes;
    this.#responses[0].bytesMax = plan.mediumResponseBytes;
    this.#responses[1].bytesMax = plan.largeResponseBytes;
    for (const lane of [...this.#requests, ...this.#responses]) lane.asideScale = plan.asideScale;
    this.events.bytesMax = plan.eventBytes;
    this.slowEvents.bytesMax = plan.slowEventBytes;
    this.poolBytesMax = plan.poolBytes;
    this.#update();
  }

  /** For `Account`. */
  count(bytes: number, connections = 0): void {
    this.poolBytes += bytes;
    this.connections += connections;
    if (connections !== 0 || this.isTight !== 2 * this.poolBytes >= this.poolBytesMax) this.#update();
  }

  #update(): void {
    const { poolBytesMax, plainLimits, secureLimits } = this;
    this.isTight = 2 * this.poolBytes >= poolBytesMax;
    this.isCrowded = this.connections * uncrowdedBytes > poolBytesMax;
    if (this.isTight) this.narrow();
    const equalBytes = Math.max(outputBytesMin, Math.floor(poolBytesMax / 8 / Math.max(1, this.connections)));
    // Node keeps two buffers of a TLS connection's largest write until it closes, so those writes are always limited.
    secureLimits.outputBytesMax = Math.min(defaultSendLimits.outputBytesMax, equalBytes);
    plainLimits.outputBytesMax = this.isTight ? secureLimits.outputBytesMax : defaultSendLimits.outputBytesMax;
    plainLimits.queueBytesMax = secureLimits.queueBytesMax = this.isTight ? 1 : defaultSendLimits.queueBytesMax;
  }
}

/** The way from a connection's output to its client. */
export interface Link {
  readonly acknowledgedBytes: number;
  /** At least the bytes that were written and are not acknowledged yet. */
  readonly queuedBytes: number;
  /** Whether input of the client waits for its turn. */
  readonly isInputWaiting?: boolean;
}

/** What one connection holds. Whatever its claims do not cover counts against the pool. */
export class Account {
  readonly sendLimits: Readonly<SendLimits>;
  #heldBytes = 0;
  #transportBytes = 0;
  /** What the methods hold, less what is reserved in lanes. */
  #otherBytes = 0;
  #isOpen = true;
  /** The bytes of large requests that have arrived. A client may send its requests one by one, so they share their progress. */
  uploadedBytes = 0;
  isUploader = false;
  /** Whether the connection has opened a stream of lease renewals. Its input then goes first. */
  renewsLeases = false;
  #delivery = { tickedMs: -1, acknowledgedBytes: 0, queuedBytes: 0 };

  constructor(
    readonly budget: TransitBudget,
    isSecure = false,
    readonly link?: Link,
  ) {
    this.sendLimits = isSecure ? budget.secureLimits : budget.plainLimits;
    budget.count(0, 1);
  }

  /** The link's counters, which are read once in each tick of the budget, because that takes system calls. */
  get delivery(): Pick<Link, 'acknowledgedBytes' | 'queuedBytes'> {
    const { tickedMs = 0 } = this.budget;
    if (this.link !== undefined && this.#delivery.tickedMs !== tickedMs)
      this.#delivery = { tickedMs, acknowledgedBytes: this.link.acknowledgedBytes, queuedBytes: this.link.queuedBytes };
    return this.#delivery;
  }

  /** Sets what the transport holds: its calls, their requests, and its output. */
  update(transportBytes: number): void {
    this.#transportBytes = transportBytes;
    this.add(0);
  }

  add(bytes: number): void {
    this.#otherBytes += bytes;
    const heldBytes = this.#isOpen ? Math.max(0, this.#transportBytes + this.#otherBytes) : 0;
    if (heldBytes === this.#heldBytes) return;
    this.budget.count(heldBytes - this.#heldBytes);
    this.#heldBytes = heldBytes;
  }

  /** Counts the connection among those whose TLS read buffers are large, unless there are too many. They never shrink. */
  becomeUploader(): void {
    const { budget } = this;
    if (this.isUploader || !this.#isOpen || (budget.uploaders + 1) * uncrowdedBytes > budget.poolBytesMax) return;
    this.isUploader = true;
    budget.uploaders++;
  }

  /** Whether the connection may open another call, or queue a small response. */
  get admitsCall(): boolean {
    return this.#heldBytes < this.#shareBytes(0);
  }

  /** Keep-alives and watches must get through, whatever else their client does. */
  get admitsStream(): boolean {
    return this.#heldBytes < 2 * this.#shareBytes(0);
  }

  /** Whether the connection may keep `bytes` more for large requests. They leave a quarter of the pool to small calls. */
  admitsLarge(bytes = 0): boolean {
    return this.#heldBytes + bytes < this.#shareBytes(this.budget.poolBytesMax / 4) - allowanceBytes / 2;
  }

  #shareBytes(sparedBytes: number): number {
    const { poolBytes, poolBytesMax } = this.budget;
    return heldPerFreeMax * Math.max(0, poolBytesMax - sparedBytes - poolBytes) + allowanceBytes;
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.add(0);
    this.budget.count(0, -1);
    if (this.isUploader) this.budget.uploaders--;
  }
}
