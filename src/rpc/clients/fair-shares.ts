/**
 * Keeps one client's flood from slowing the others. A lone client waits only at the limit of writes in flight.
 *
 * While clients compete, each turn has a budget of work. A client's first request of a turn begins at once, and further
 * ones only within the budget. The rest wait here, and begin in later turns, one of each client in rotation. Writes also
 * wait while their client has enough in flight to keep the disks busy, because everybody's writes would queue behind more.
 *
 * A request is refused only if the waiting ones fill their memory and its client holds more than its share of that, or
 * if it is a write that has waited for a whole request timeout. Streams, such as keep-alives and watches, never wait.
 */

import type { TaskQueue } from '../../base/task-queue.js';
import type { Usage } from '../../base/usage.js';
import { fullPlan } from '../../member/config/memory-plan.js';
import type { RefusalReason, Verdicts } from '../../member/proposals/admission.js';
import { callBytes } from '../../member/proposals/writes-in-flight.js';
import type { Call } from '../../wire/grpc/service.js';
import { refuse } from '../answers.js';

/** A client has a queue for each, so that its reads and leases do not wait for its writes. */
export type Lane = 'read' | 'write' | 'lease';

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

const turnBudgetMs = 1;
/** Clients compete for this long after two of them have sent a request. */
const contentionMs = 10_000;
/**
 * The writes that one client may have in flight while others compete. It is fixed, because the time of a write cannot
 * tell a slow disk from a flood's own queue.
 */
const windowBytes = 8 << 20;
/** Even a small member holds the burst of several thousand callers. */
const queuesBytesMin = 16 << 20;
/** What a request still costs after its method has returned: its part of the batch, and its response. */
const laterMs = { request: 0.01, byte: 2e-6 };

interface Delayed {
  readonly call: Call;
  readonly bytes: number;
  readonly sinceMs: number;
  readonly begin: () => void;
  next: Delayed | undefined;
}

interface Queue {
  readonly usage: Usage;
  readonly lane: Lane;
  first: Delayed;
  last: Delayed;
  bytes: number;
}

export interface FairSharesParts {
  readonly member: { readonly requestTimeoutMs: number; nowMs(): number };
  readonly taskQueue: Pick<TaskQueue, 'isContended'>;
  readonly writeBytesMax: number;
  readonly verdicts: Verdicts;
}

export class FairShares {
  readonly #parts: FairSharesParts;
  readonly #byClient: Readonly<Record<Lane, Map<Usage, Queue>>> = {
    read: new Map(),
    write: new Map(),
    lease: new Map(),
  };
  /** The same queues, none of them empty. The first one is next. */
  readonly #rotation = new Set<Queue>();
  #bytes = 0;
  #turn = 0;
  #spentMs = 0;
  #lastClient: Usage | undefined;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** When a client other than `#lastClient` last sent a request. */
  #otherMs = Number.NEGATIVE_INFINITY;

  constructor(parts: FairSharesParts) {
    this.#parts = parts;
  }

  nowMs(): number {
    return this.#parts.member.nowMs();
  }

  get #isContended(): boolean {
    return this.#lastMs - this.#otherMs < contentionMs;
  }

  /** Returns true if the request may begin now. Then `charge` must follow, and otherwise `delay`. */
  arrived(usage: Usage, lane: Lane | undefined, atMs: number): boolean {
    if (usage !== this.#lastClient) {
      this.#lastClient = usage;
      this.#otherMs = this.#lastMs;
    }
    this.#lastMs = atMs;
    return lane === undefined || this.#mayBegin(usage, lane);
  }

  #mayBegin(usage: Usage, lane: Lane): boolean {
    if (this.#rotation.size > 0 && this.#byClient[lane].has(usage)) return false;
    if (!this.#isContended) return this.#hasWindow(usage, lane);
    return (usage.turn !== this.#turn || this.#spentMs < turnBudgetMs) && this.#hasWindow(usage, lane);
  }

  #hasWindow({ writeBytes, leaseBytes }: Usage, lane: Lane): boolean {
    // A small member has no memory for a queue beside all those writes.
    if (!this.#isContended) return lane !== 'write' || writeBytes < fullPlan.writeBytes;
    if (lane === 'read') return true;
    return (lane === 'write' ? writeBytes : leaseBytes) < Math.min(windowBytes, this.#parts.writeBytesMax / 4);
  }

  /** `pendingBytes` is the size of the request if it is not answered yet, and otherwise 0. */
  charge(usage: Usage, beganMs: number, pendingBytes: number): void {
    const workMs = this.nowMs() - beganMs + (pendingBytes > 0 ? laterMs.request + pendingBytes * laterMs.byte : 0);
    usage.workMs += workMs;
    usage.turn = this.#turn;
    this.#spentMs += workMs;
  }

  /** Runs the second half of a read, now or in a later turn. */
  continueRead(call: Call, read: () => void): void {
    const { usage } = call;
    if (usage === undefined) return read();
    if (!this.#mayBegin(usage, 'read')) return this.delay(call, 'read', 0, read);
    const beganMs = this.nowMs();
    read();
    this.charge(usage, beganMs, 0);
  }

  delay(call: Call, lane: Lane, bytes: number, begin: () => void): void {
    this.enqueue(call, lane, bytes, begin);
    if (call.usage === undefined || call.ended) return;
    call.usage.delayed++;
    this.#parts.verdicts.record('clientShare', call.usage);
  }

  /** Like `delay`, for a request whose wait is already counted under another reason. */
  enqueue(call: Call, lane: Lane, bytes: number, begin: () => void): void {
    const { usage } = call;
    if (usage === undefined) return begin();
    const delayed = { call, bytes, sinceMs: call.receivedMs, begin, next: undefined };
    let queue = this.#byClient[lane].get(usage);
    const bytesMax = Math.max(this.#parts.writeBytesMax, queuesBytesMin);
    const isAboveShare = queue !== undefined && queue.bytes >= bytesMax / this.#rotation.size;
    if (this.#bytes >= (isAboveShare ? bytesMax : 2 * bytesMax)) return this.#refuse(call, 'queueFull');
    if (queue === undefined) {
      queue = { usage, lane, first: delayed, last: delayed, bytes: 0 };
      this.#byClient[lane].set(usage, queue);
      this.#rotation.add(queue);
    } else queue.last = queue.last.next = delayed;
    queue.bytes += bytes + callBytes;
    this.#bytes += bytes + callBytes;
  }

  /** Whether another turn would begin a request. */
  get hasWork(): boolean {
    if (this.#rotation.size === 0) return false;
    for (const { usage, lane } of this.#rotation) if (this.#hasWindow(usage, lane)) return true;
    return false;
  }

  /** Begins waiting requests. They get half of the budget even if new ones have used it up. */
  endTurn(): void {
    this.#parts.taskQueue.isContended = this.#isContended;
    if (this.#rotation.size > 0) this.#beginDelayed(Math.max(turnBudgetMs, this.#spentMs + turnBudgetMs / 2));
    this.#turn++;
    this.#spentMs = 0;
  }

  #beginDelayed(untilSpentMs: number): void {
    for (const queue of this.#rotation) {
      if (this.#spentMs >= untilSpentMs) return;
      if (!this.#hasWindow(queue.usage, queue.lane)) continue;
      const { call, bytes, begin } = this.#take(queue);
      if (this.#rotation.delete(queue)) this.#rotation.add(queue);
      if (call.isBackedUp === true && queue.lane !== 'lease') this.#refuse(call, 'unreadResponses');
      if (call.ended) continue;
      const beganMs = this.nowMs();
      begin();
      this.charge(queue.usage, beganMs, call.ended ? 0 : bytes);
    }
  }

  #take(queue: Queue): Delayed {
    const { first, lane, usage } = queue;
    queue.bytes -= first.bytes + callBytes;
    this.#bytes -= first.bytes + callBytes;
    if (first.next !== undefined) queue.first = first.next;
    else {
      this.#rotation.delete(queue);
      this.#byClient[lane].delete(usage);
    }
    // A dead entry in V8's old generation would keep all later ones alive.
    first.next = undefined;
    return first;
  }

  tick(nowMs: number): void {
    const beforeMs = nowMs - this.#parts.member.requestTimeoutMs;
    this.#refuseWhile(({ lane, first }) => lane !== 'read' && first.sinceMs < beforeMs, 'queueTimeout');
  }

  stop(): void {
    this.#refuseWhile(() => true, 'stopped');
  }

  #refuseWhile(isDue: (queue: Queue) => boolean, reason: RefusalReason | 'stopped'): void {
    for (const queue of this.#rotation) {
      while (this.#rotation.has(queue) && isDue(queue)) {
        const { call } = this.#take(queue);
        if (!call.ended) this.#refuse(call, reason);
      }
    }
  }

  #refuse(call: Call, reason: RefusalReason | 'stopped'): void {
    refuse(call, reason === 'stopped' ? reason : this.#parts.verdicts.refuse(reason, call.usage));
  }
}
