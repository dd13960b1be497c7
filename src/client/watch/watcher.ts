/**
 * The state of one watch across reconnections: its request, its position and its unread events.
 *
 * The event buffer is bounded. If the consumer falls behind, the watch is detached from the server, and resumes from
 * its position once the consumer has caught up.
 */
import type { Init } from '../../base/message-table.js';
import type { Event, WatchCreateRequest, WatchResponse } from '../../gen/api.js';
import { Feed } from '../feed.js';
import { HistoryResetError } from '../history-reset-error.js';
import type { FilteredSpan } from '../kv/keys.js';
import type { ReportedEvent } from './change.js';
import { Position } from './position.js';
import { RevisionWaiters } from './revision-waiters.js';

export interface WatcherHost {
  /** Makes the server send events to this watcher. */
  attach(watcher: Watcher): void;
  /** Stops the server from sending events to this watcher. */
  detach(watcher: Watcher): void;
}

export interface WatchSpec extends FilteredSpan, Pick<WatchCreateRequest, 'filters' | 'prevKv'> {}

const bufferedBytesMax = 4 << 20;
/** The memory overhead of an event, excluding its keys and values. */
const eventOverheadBytes = 200;

export class Watcher {
  readonly question: WatchSpec;
  host: WatcherHost;
  /** True once the start revision is settled, so that the watch can be created on the server. */
  isPlaced: boolean;
  /** True if a history reset ended the watch. */
  wasReset = false;
  /** @internal */
  waitsForQuota: boolean | undefined;
  /** Undefined until the watch knows its start revision. */
  #position: Position | undefined;
  readonly #events = new Feed<ReportedEvent>();
  /** The latest event, held back until it is known whether it is the last of its revision. */
  #latest: Event | undefined;
  #revision = 0;
  readonly #waiters = new RevisionWaiters();
  #bufferedBytes = 0;
  #isFull = false;
  /** True if the watch may start in the past, because it was given a revision or is resuming. */
  #mayHaveHistory: boolean;
  /** The first event that `close` discarded. */
  #discarded: ReportedEvent | undefined;
  /** Resolves to the start revision once the server has created the watch. */
  readonly begun: Promise<number>;
  #resolveStart: (revision: number) => void = () => {};
  #rejectStart: (cause: unknown) => void = () => {};

  constructor(host: WatcherHost, question: WatchSpec, revision: number | undefined) {
    this.host = host;
    this.question = question;
    this.isPlaced = revision !== undefined;
    this.#mayHaveHistory = revision !== undefined;
    if (revision !== undefined) this.#position = new Position(revision, question.glob);
    this.begun = new Promise((resolve, reject) => {
      this.#resolveStart = resolve;
      this.#rejectStart = reject;
    });
    // Most callers never await `begun`. They get the error from their next read.
    this.begun.catch(() => {});
  }

  get hasEnded(): boolean {
    return this.#events.hasEnded;
  }

  /** Whether the buffer is full because the consumer has fallen behind. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** The first revision that has not arrived completely. */
  get nextRevision(): number | undefined {
    return this.#position?.next;
  }

  get resumesAt() {
    return { key: this.question.key, revision: this.nextRevision ?? 0 };
  }

  place(revision: number): void {
    this.#position ??= new Position(revision, this.question.glob);
    this.isPlaced = true;
  }

  /** The revision up to which the consumer has processed all events. */
  get revision(): number {
    return this.#revision;
  }

  /** Whether a `reached` call is pending. Its revision may have no event for this watch. */
  get needsProgress(): boolean {
    return this.#waiters.hasWaiters;
  }

  /** Resolves when the reader is done with all events up to a revision. */
  async reached(revision: number, signal: AbortSignal | undefined): Promise<void> {
    if (revision > this.#revision || this.wasReset) await this.#waiters.wait(revision, signal);
  }

  /** Advances the processed revision. A consumer that requests the next event has finished with all earlier ones. */
  #markProcessed(): void {
    const next = (this.#discarded ?? this.#events.first)?.event.kv?.modRevision ?? this.#position?.next ?? 1;
    this.#revision = next - 1;
    this.#waiters.notifyReached(this.#revision);
  }

  /** Builds the request that starts or resumes the watch at its current position. */
  request(watchId: number): Init<WatchCreateRequest> {
    this.#position?.restart();
    // Request fragments only when replaying history, where etcd would send 1,000 revisions in one response. For other
    // watches, avoid them: etcd's cost to fragment is quadratic in the number of events.
    const fragment = this.#mayHaveHistory;
    this.#mayHaveHistory = true;
    // Progress reports keep the position of a quiet watch recent, so that a compaction does not overtake it.
    const delivery = { fragment, progressNotify: true };
    return { ...this.question, ...delivery, watchId, startRevision: this.#position?.next };
  }

  created(): void {
    this.#resolveStart(this.#position?.next ?? 0);
  }

  receive(response: WatchResponse): void {
    for (const event of this.#position?.take(response) ?? []) {
      if (this.#latest !== undefined) this.#push(this.#latest, revisionOf(this.#latest) < revisionOf(event));
      this.#latest = event;
    }
    const isComplete = this.#latest !== undefined && revisionOf(this.#latest) < (this.#position?.next ?? 0);
    if (isComplete) this.#pushLatest(true);
    if (this.#events.hasReader) this.#markProcessed();
    if (this.#bufferedBytes <= bufferedBytesMax || this.#isFull) return;
    this.#isFull = true;
    this.host.detach(this);
  }

  #pushLatest(isLast: boolean): void {
    if (this.#latest !== undefined) this.#push(this.#latest, isLast);
    this.#latest = undefined;
  }

  #push(event: Event, isLast: boolean): void {
    this.#bufferedBytes += sizeOf(event);
    this.#events.push({ event, isLast });
  }

  /** Takes the next event, if one has arrived. This spares a replay two promises for each event. */
  take(): ReportedEvent | undefined {
    this.#markProcessed();
    return this.#release(this.#events.take());
  }

  /** Resolves to the next event, or to undefined after the end. */
  async next(): Promise<ReportedEvent | undefined> {
    return this.take() ?? this.#release(await this.#events.next());
  }

  /** Accounts for an event that has left the buffer. */
  #release(reported: ReportedEvent | undefined): ReportedEvent | undefined {
    if (reported === undefined) return undefined;
    this.#bufferedBytes -= sizeOf(reported.event);
    if (this.#isFull && this.#events.size === 0) {
      this.#isFull = false;
      if (!this.hasEnded) this.host.attach(this);
    }
    return reported;
  }

  /** Fails the watch. The consumer gets the buffered events, and then the error. */
  fail(cause: unknown): void {
    this.wasReset = cause instanceof HistoryResetError;
    this.#rejectStart(cause);
    this.#waiters.end(cause);
    this.#pushLatest(false);
    this.#events.end(cause);
  }

  /** Closes the watch and discards its buffered events. A pending read rejects with `cause`, if given. */
  close(cause?: unknown): void {
    this.#rejectStart(cause ?? closedError());
    this.#waiters.end(cause ?? closedError());
    this.#discarded ??= this.#events.first;
    this.#events.clear();
    this.#events.end(cause);
  }
}

const closedError = () => new Error('the watch was closed');

const revisionOf = ({ kv }: Event) => kv?.modRevision ?? 0;

const sizeOf = ({ kv, prevKv }: Event) =>
  eventOverheadBytes + (kv?.key.length ?? 0) + (kv?.value.length ?? 0) + (prevKv?.value.length ?? 0);
