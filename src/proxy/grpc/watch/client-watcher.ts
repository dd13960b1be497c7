/**
 * One client watch. It tracks the next revision that it needs, so it gets each event once and in order, even across
 * upstream watches.
 *
 * Nothing is buffered for a slow client. Its watchers fall behind, and later catch up from their feed's window or as
 * replays.
 */
import type { Bytes } from '../../../base/bytes.js';
import { WatchCreateRequestFilterType } from '../../../gen/api.js';
import type { Int64 } from '../../../wire/proto/int64.js';
import { encode } from '../../../wire/proto/table-codec.js';
import type { Span } from '../span.js';
import type { EventBatch, EventFilter } from './event-batch.js';
import type { Feed } from './feed.js';
import type { ReplayClient } from './replays.js';
import { WatchAnswer } from './watch-answer.js';

/** The limits of a response to a watcher that resumes, as at a member. */
const resumed = { revisionsMax: 1000, bytesMax: 32 << 20 };

/** The client's stream. */
export interface WatcherStream extends ReplayClient {
  readonly isClosed: boolean;
  /** Removes all its watchers. */
  close(): void;
  send(response: Bytes): void;
  /** Sends one response. The parts are not copied. */
  sendParts(parts: readonly Bytes[]): void;
  /** Called when a watcher must wait for the client to resume reading. */
  fellBehind(watcher: ClientWatcher): void;
  /** Called when the cluster cancels the watch. */
  canceled(watcher: ClientWatcher, why: { readonly cancelReason: string } | { readonly compactRevision: number }): void;
  /** Ends the stream like a member that is shutting down, so that the client resumes its watches on a new one. */
  interrupt(reason: string): void;
  /** The watcher has been sent everything up to this revision. */
  reached(watcher: ClientWatcher, revision: number): void;
}

export interface WatchSpec extends Omit<EventFilter, 'within'> {
  readonly span: Span;
  readonly from: number;
  readonly progressNotify: boolean;
  /** Responses above this size are split into fragments. */
  readonly bytesMax: number;
}

export class ClientWatcher implements EventFilter {
  readonly id: Int64;
  readonly span: Span;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly #bytesMax: number;
  readonly stream: WatcherStream;
  /** The first revision that has not been sent. */
  next: number;
  feed: Feed | undefined = undefined;
  within: Span | undefined = undefined;
  isBehind = false;
  /** False if it has been sent anything since the member's last interval for progress notifications. */
  isQuiet = true;
  /** Whether an earlier upstream watch has served it. */
  wasServed = false;
  /** Whether it was last placed while the proxy had idle feeds, which may be what fills a quota. */
  isBesideIdleFeeds = false;
  /** True until it has been sent the events that its feed had when it began. */
  #isResuming = true;

  constructor(stream: WatcherStream, question: WatchSpec) {
    this.stream = stream;
    this.id = question.id;
    this.span = question.span;
    this.noPut = question.noPut;
    this.noDelete = question.noDelete;
    this.prevKv = question.prevKv;
    this.progressNotify = question.progressNotify;
    this.#bytesMax = question.bytesMax;
    this.next = question.from;
  }

  /** Advances to `revision`. The caller knows that no earlier events are due. */
  skipTo(revision: number): void {
    this.next = Math.max(this.next, revision);
  }

  #fallBehind(): void {
    this.isBehind = true;
    this.stream.fellBehind(this);
  }

  send(batch: EventBatch): void {
    for (const response of batch.responsesFor(this, this.next, this.#bytesMax)) {
      this.isQuiet = false;
      this.stream.send(response);
    }
    this.skipTo(batch.last + 1);
  }

  /** Sends the events in `batches` that the watcher has not received yet. */
  catchUp(batches: readonly EventBatch[]): void {
    this.isBehind = false;
    for (let at = 0; at < batches.length; ) {
      if (!this.stream.writable) return this.#fallBehind();
      const batch = batches[at] as EventBatch;
      const joined = this.#isResuming ? this.#sendJoined(batches, at) : 0;
      if (joined === 0) this.send(batch);
      this.feed?.window.sent(batch);
      at += Math.max(1, joined);
    }
    this.#isResuming = false;
  }

  /** Sends as many batches from `first` on as fit into one response, and returns their number. */
  #sendJoined(batches: readonly EventBatch[], first: number): number {
    const parts: Bytes[] = [];
    let [count, revisions, bytes] = [0, 0, 0];
    for (let batch = batches[first]; batch !== undefined; batch = batches[first + ++count]) {
      const [part] = batch.responsesFor(this, this.next, Number.POSITIVE_INFINITY, true);
      this.feed?.window.sent(batch);
      if (part === undefined) continue;
      revisions += batch.revisions;
      bytes += part.length;
      if (revisions > resumed.revisionsMax || bytes > Math.min(resumed.bytesMax, this.#bytesMax)) break;
      parts.push(part);
    }
    const last = batches[first + count - 1];
    if (count === 0 || last === undefined) return 0;
    const head = encode(WatchAnswer, { header: last.header, watchId: this.id });
    if (parts.length > 0) this.stream.sendParts([head, ...parts]);
    this.next = last.last + 1;
    return count;
  }

  /** Whether the watcher has been sent everything up to this revision, and nothing later. */
  isAt(revision: number): boolean {
    return this.next === revision + 1;
  }

  /** Sends a progress notification, if the watcher wants one and it is true. */
  notify(revision: number): void {
    if (!this.progressNotify || !this.isAt(revision) || !this.stream.writable) return;
    this.isQuiet = false;
    this.stream.reached(this, revision);
  }
}

export const filtersOf = ({ noPut, noDelete }: Pick<EventFilter, 'noPut' | 'noDelete'>) => [
  ...(noPut ? [WatchCreateRequestFilterType.NOPUT] : []),
  ...(noDelete ? [WatchCreateRequestFilterType.NODELETE] : []),
];
