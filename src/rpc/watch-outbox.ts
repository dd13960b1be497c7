/**
 * The responses of one watch stream that its client cannot take yet. They leave in order, part by part.
 *
 * Their events are a cache of the store. If the budget has no room for them, or others need it, they are dropped, even
 * in the middle of a message. They are read again when the client reads on, and the message continues at the byte
 * where it stopped. Only if a compaction has removed them meanwhile does the stream end, and its client resumes.
 */
import type { Bytes } from '../base/bytes.js';
import type { Usage } from '../base/metrics/usage.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { History } from '../mvcc/changes.js';
import type { EventBatch } from '../mvcc/watch/event-batch.js';
import { EventSpan } from '../mvcc/watch/event-span.js';
import type { Watcher } from '../mvcc/watch/watcher.js';
import type { Call } from '../wire/grpc/service.js';
import type { Claim, Holder, Lane } from '../wire/transit/lane.js';

export interface OutboxDeps {
  readonly history: History;
  readonly taskQueue: TaskQueue;
  readonly transit: { readonly events: Lane; readonly slowEvents: Lane };
}

/** The encoded events of one batch. They count once, however many streams wait to send them. */
class UnsentEvents implements Holder {
  static readonly #byBuffer = new WeakMap<Bytes, UnsentEvents>();
  /** Undefined while they are dropped. */
  bytes: Bytes | undefined;
  readonly span: EventSpan;
  readonly #deps: OutboxDeps;
  /** How many messages of each outbox need the events. */
  readonly #readers = new Map<WatchOutbox, number>();
  #claim: Claim | undefined;
  #usage: Usage | undefined;

  private constructor(deps: OutboxDeps, watcher: Watcher, batch: EventBatch, outbox: WatchOutbox) {
    this.#deps = deps;
    this.span = new EventSpan(deps.history, watcher, batch);
    this.#claim = outbox.lane.tryReserve(this, batch.bytes.length, this);
    this.bytes = this.#claim && batch.bytes;
  }

  /** Returns the events of the batch that is being sent, for one more message of `outbox`. */
  static of(deps: OutboxDeps, watcher: Watcher, batch: EventBatch, outbox: WatchOutbox): UnsentEvents {
    batch.retain();
    const known = UnsentEvents.#byBuffer.get(batch.bytes);
    const events =
      known !== undefined && known.#readers.size > 0 ? known : new UnsentEvents(deps, watcher, batch, outbox);
    UnsentEvents.#byBuffer.set(batch.bytes, events);
    events.#readers.set(outbox, (events.#readers.get(outbox) ?? 0) + 1);
    return events;
  }

  /** Ends the need of one message. */
  release(outbox: WatchOutbox): void {
    const messages = (this.#readers.get(outbox) ?? 0) - 1;
    if (messages > 0) this.#readers.set(outbox, messages);
    else this.#readers.delete(outbox);
    if (this.#readers.size > 0) return;
    const claim = this.#claim;
    this.#claim = this.bytes = undefined;
    this.span.close();
    claim?.release();
  }

  /** Reads the events again when it is their turn. */
  restore({ call, lane, isSlow }: WatchOutbox): void {
    const claim = this.#claim;
    // A fast stream takes over if a slow one has asked for the same events.
    if (claim !== undefined && (claim.isGranted || isSlow || claim.lane === lane)) return;
    claim?.release();
    this.#usage = call.usage;
    this.#claim = lane.reserve(this, this.span.lengthBytes, this);
    if (this.#claim.isGranted) this.granted();
  }

  granted(): void {
    const done = (bytes: Bytes | undefined) => {
      if (this.#readers.size === 0) return;
      this.bytes = bytes;
      for (const outbox of [...this.#readers.keys()]) {
        if (bytes === undefined) outbox.lose();
        else outbox.resume();
      }
    };
    this.#deps.taskQueue.compute(() => this.span.read(), done, this.#usage);
  }

  progress(): number | undefined {
    return this.bytes === undefined ? undefined : this.span.progress;
  }

  giveWay(): void {
    this.#claim = this.bytes = undefined;
    for (const outbox of this.#readers.keys()) outbox.gaveWay();
  }
}

interface Message {
  /** The fields before the events, or an entire response without any. Undefined once it has been sent. */
  head: Bytes | undefined;
  readonly events: UnsentEvents | undefined;
  /** The unsent part of the events. */
  at: number;
  readonly end: number;
  next: Message | undefined;
}

export class WatchOutbox {
  /** The bytes of events that wait here. */
  queuedBytes = 0;
  #first: Message | undefined;
  #last: Message | undefined;
  #isFlushing = false;
  /** Whether events had to give way during the current message, or the last one. */
  isSlow = false;
  #hasGivenWay = false;

  constructor(
    readonly call: Call,
    private readonly deps: OutboxDeps,
    private readonly listener: {
      /** Everything has left, after a wait for the store. */
      emptied(): void;
      /** The stream cannot continue. */
      lost(): void;
    },
  ) {}

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  get lane(): Lane {
    return this.deps.transit[this.isSlow ? 'slowEvents' : 'events'];
  }

  gaveWay(): void {
    this.isSlow = this.#hasGivenWay = true;
    this.call.copyQueued?.();
  }

  /** Sends a response without events. The bytes are copied. */
  send(bytes: Bytes, length: number): void {
    if (this.isEmpty) this.call.send(bytes, 0, length);
    else this.#add({ head: bytes.slice(0, length), events: undefined, at: 0, end: 0, next: undefined });
  }

  /** Sends `head`, which it keeps, and `batch.bytes[start, end)` as one message. */
  sendEvents(head: Bytes, watcher: Watcher, batch: EventBatch, [start, end]: readonly [number, number]): void {
    if (this.call.ended) return;
    const events = UnsentEvents.of(this.deps, watcher, batch, this);
    this.#add({ head, events, at: start, end, next: undefined });
    this.queuedBytes += end - start;
    // The bytes exist during this call even if the budget has no room to keep them.
    const isDropped = events.bytes === undefined;
    if (isDropped) events.bytes = batch.bytes;
    this.flush();
    if (!isDropped) return;
    events.bytes = undefined;
    this.call.copyQueued?.();
  }

  #add(message: Message): void {
    if (this.#last === undefined) this.#first = message;
    else this.#last.next = message;
    this.#last = message;
  }

  /** Sends what the client can take. */
  flush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    while (this.#first !== undefined && this.call.writable && this.#sendSome(this.#first));
    this.#isFlushing = false;
  }

  /** Returns false if the message has to wait for its events. */
  #sendSome(message: Message): boolean {
    const { call } = this;
    const { head, events, at, end } = message;
    if (events === undefined) {
      this.#removeFirst();
      call.send(head as Bytes);
    } else if (events.bytes === undefined) {
      events.restore(this);
      return false;
    } else if (head !== undefined) {
      message.head = undefined;
      call.beginMessage(head.length + end - at, [head, events.bytes.subarray(at, end)]);
      call.sendPart(head);
    } else {
      message.at = Math.min(end, at + call.roomBytes);
      this.queuedBytes -= message.at - at;
      events.span.progress++;
      call.sendPart(events.bytes.subarray(at, message.at));
      if (message.at === end && this.#first === message) this.#removeFirst();
    }
    return true;
  }

  #removeFirst(): void {
    const { events, next } = this.#first as Message;
    this.#first = next;
    if (next === undefined) this.#last = undefined;
    if (events === undefined) return;
    this.isSlow = this.#hasGivenWay;
    this.#hasGivenWay = false;
    this.call.copyQueued?.();
    events.release(this);
  }

  resume(): void {
    this.flush();
    if (this.isEmpty) this.listener.emptied();
  }

  lose(): void {
    this.listener.lost();
  }

  close(): void {
    while (this.#first !== undefined) this.#removeFirst();
  }
}
