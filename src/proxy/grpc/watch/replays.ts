/**
 * The watchers of one client that no feed can serve, because they need older events.
 *
 * They have an upstream stream of their own, which is paused while the client does not read. So they are served as at a
 * member: they delay nobody else, and fetch their history about once. Each moves to a feed as soon as one has
 * its next revision.
 *
 * A member's response can have 32 MiB, and each client has its own. So once one with large events has come, the replays
 * ask for fragments, and pass on the whole revisions of each before they take the next. They do not ask from the start,
 * because etcd's work for a fragment grows with the square of its events.
 */
import type { Init } from '../../../base/message-table.js';
import type { Caller } from '../../../client/caller.js';
import type { EtcdError } from '../../../client/errors.js';
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { Event, WatchCreateRequest, WatchResponse } from '../../../gen/api.js';
import { type ClientWatcher, filtersOf } from './client-watcher.js';
import { EventBatch } from './event-batch.js';
import { type ProgressListener, type ProgressRequests, progressEveryMs } from './progress-requests.js';
import { ResumingStream } from './resuming-stream.js';

/** What replays need from the feeds of their token. */
export interface ReplayHost {
  readonly progress: ProgressRequests;
  readonly wantsFragments: boolean;
  /** Restarts all replays, with fragments. */
  useFragments(): void;
  /** The one client whose replays may collect a revision of many fragments, and since when. */
  collector: { readonly replays: Replays; readonly sinceMs: number } | undefined;
  /** Adds the watcher to a live feed that has its next revision. `leave` is called first. Returns false if there is none. */
  adopt(watcher: ClientWatcher, leave: () => void): boolean;
  /** Opens a feed for the watcher's keys, unless there is one, or a quota needs the room. */
  prepareFor(watcher: ClientWatcher): void;
  invalidate(response: WatchResponse): void;
  refusedReplay(watcher: ClientWatcher, cause: EtcdError): void;
}

export interface ReplayClient extends ProgressListener {
  readonly writable: boolean;
  lostLeader(): void;
}

const checkMsMin = 50;
const fragmentBytes = 2 << 20;
/** A fragment has at most 4,096 of these. */
const largeEventBytes = 512;
/** Others wait for a client's large revision no longer than this. */
const collectingMsMax = 10_000;
/** A replay that hears nothing for this long may be waiting for room on the connection. */
const starvedMs = 500;
/**
 * How long a paused stream is kept. Closing it loses the rest of a response and the member's protection from compactions,
 * so a slow reader gets as long as at a member, unless another replay starves.
 */
const pausedMsMax = { usually: 30_000, besideStarved: 1_000 };

function hasLargeEvents(events: readonly Event[]): boolean {
  const bytes = events.reduce((sum, { kv, prevKv }) => sum + (kv?.value.length ?? 0) + (prevKv?.value.length ?? 0), 0);
  return bytes > Math.max(fragmentBytes, largeEventBytes * events.length);
}

class Replay implements StreamWatch {
  readonly watcher: ClientWatcher;
  readonly #replays: Replays;
  readonly waitsForRoom = false;
  /** The member's revision when it confirmed the watch. Infinite until then. */
  createdAt = Number.POSITIVE_INFINITY;
  /** Whether a progress request preceded the watch on its stream. */
  isLate = false;
  hasCaughtUp = false;
  /** The events of a revision that the next fragment may continue. */
  #unfinished: Event[] = [];
  /** How many fragments in a row have completed no revision. */
  #fragments = 0;

  constructor(watcher: ClientWatcher, replays: Replays) {
    this.watcher = watcher;
    this.#replays = replays;
  }

  get resumesAt() {
    return { key: this.watcher.span.key, revision: this.watcher.next };
  }

  request(watchId: number): Init<WatchCreateRequest> {
    const { span, next, prevKv, progressNotify } = this.watcher;
    this.createdAt = Number.POSITIVE_INFINITY;
    this.isLate = this.#replays.hasAskedProgress;
    this.#unfinished = [];
    this.#fragments = 0;
    const { key, rangeEnd } = span;
    const filters = filtersOf(this.watcher);
    return {
      key,
      rangeEnd,
      startRevision: next,
      prevKv,
      progressNotify,
      filters,
      fragment: this.#replays.wantsFragments,
      watchId,
    };
  }

  created({ header }: WatchResponse): void {
    this.createdAt = header?.revision ?? 0;
    this.watcher.wasServed = true;
  }

  receive(response: WatchResponse): void {
    const events = this.#unfinished.concat(response.events);
    const last = events.at(-1)?.kv?.modRevision;
    this.#unfinished = response.fragment ? events.splice(events.findIndex(({ kv }) => kv?.modRevision === last)) : [];
    const isWhole = events.length > 0 || !response.fragment;
    this.#fragments = isWhole ? 0 : this.#fragments + 1;
    if (isWhole) this.#replays.received(this, { ...response, events });
    else if (this.#fragments > 1 && !this.#replays.mayCollect()) this.#unfinished = [];
  }
}

export class Replays {
  readonly #host: ReplayHost;
  readonly #client: ReplayClient;
  readonly #stream: ResumingStream<Replay>;
  readonly #replays = new Map<ClientWatcher, Replay>();
  /** The pause between two checks of whether the watchers have caught up. */
  #pauseMs = checkMsMin;
  #checkedMs = 0;
  /** When it last heard from the member, or began to wait for it. */
  #heardMs = 0;
  /** Its stream is closed until another client has its large revision. */
  #awaitsTurn = false;

  constructor(caller: Caller, host: ReplayHost, client: ReplayClient) {
    this.#host = host;
    this.#client = client;
    this.#stream = new ResumingStream(caller, {
      refused: ({ watcher }, cause) => {
        this.#replays.delete(watcher);
        host.refusedReplay(watcher, cause);
      },
      leaderless: () => client.lostLeader(),
      progressed: (revision) => this.#progressed(revision),
    });
  }

  get size(): number {
    return this.#replays.size;
  }

  /** Whether history has yet to be fetched, or to be read by the client. */
  get isBusy(): boolean {
    return !this.#client.writable || [...this.#replays.values()].some(({ hasCaughtUp }) => !hasCaughtUp);
  }

  get wantsFragments(): boolean {
    return this.#host.wantsFragments;
  }

  restart(): void {
    this.#stream.restart();
  }

  /** A revision is passed on whole, so clients take turns with those of many fragments. Otherwise this closes the stream. */
  mayCollect(): boolean {
    this.#host.collector ??= { replays: this, sinceMs: performance.now() };
    this.#awaitsTurn = this.#host.collector.replays !== this;
    if (this.#awaitsTurn) this.#stream.release();
    return !this.#awaitsTurn;
  }

  get hasAskedProgress(): boolean {
    return this.#stream.hasAskedProgress;
  }

  add(watcher: ClientWatcher): void {
    const replay = new Replay(watcher, this);
    watcher.within = undefined;
    this.#replays.set(watcher, replay);
    this.#pauseMs = checkMsMin;
    this.#heardMs = performance.now();
    this.#stream.add(replay);
  }

  delete(watcher: ClientWatcher): void {
    const replay = this.#replays.get(watcher);
    this.#replays.delete(watcher);
    if (replay !== undefined) this.#stream.delete(replay);
  }

  received(replay: Replay, response: WatchResponse): void {
    const { watcher } = replay;
    const { events, header } = response;
    this.#heardMs = performance.now();
    if (this.#host.collector?.replays === this) this.#host.collector = undefined;
    this.#host.invalidate(response);
    if (events.length > 0) watcher.send(new EventBatch(events, header));
    else {
      watcher.skipTo((header?.revision ?? 0) + 1);
      watcher.notify(header?.revision ?? 0);
    }
    if (!this.#client.writable) this.#stream.pause();
    this.#advanced(replay);
    if (!this.wantsFragments && hasLargeEvents(events)) this.#host.useFragments();
  }

  /**
   * etcd can confirm a watch before it sends the answer to an earlier request, which says nothing about that watch. Such an
   * answer has at most the revision of the confirmation. On a new stream, no request is earlier.
   */
  #progressed(revision: number): void {
    const confirmed = [...this.#replays.values()].filter(({ createdAt }) => Number.isFinite(createdAt));
    const covered = confirmed.filter(({ isLate, createdAt }) => !isLate || revision > createdAt);
    for (const { watcher } of covered) watcher.skipTo(revision + 1);
    this.#host.progress.answeredApart(this.#client, revision);
    for (const replay of covered) this.#advanced(replay);
    if (covered.length < confirmed.length) this.#stream.restart();
  }

  #advanced(replay: Replay): void {
    const { watcher, createdAt, hasCaughtUp } = replay;
    if (this.#handOver(watcher) || hasCaughtUp || watcher.next <= createdAt) return;
    replay.hasCaughtUp = true;
    this.#pauseMs = checkMsMin;
    this.#host.prepareFor(watcher);
  }

  #handOver(watcher: ClientWatcher): boolean {
    return !this.#replays.has(watcher) || this.#host.adopt(watcher, () => this.delete(watcher));
  }

  askProgress(): void {
    if (this.size > 0) this.#stream.askProgress();
  }

  /** Called when the client resumes reading. */
  resume(): void {
    this.#heardMs = performance.now();
    this.#stream.resume();
  }

  isStarved(nowMs: number): boolean {
    if (!this.#client.writable || this.#awaitsTurn || nowMs - this.#heardMs < starvedMs) return false;
    return this.isBusy;
  }

  releaseIfStalled(nowMs: number, isAnyStarved: boolean): void {
    this.#stream.releaseIfPausedBefore(nowMs - pausedMsMax[isAnyStarved ? 'besideStarved' : 'usually']);
  }

  /** Only a progress answer shows that a quiet watcher has caught up. And its feed may have been refused or closed. */
  tick(nowMs: number): void {
    const { collector } = this.#host;
    if (collector !== undefined && (collector.replays.size === 0 || nowMs - collector.sinceMs >= collectingMsMax))
      this.#host.collector = undefined;
    if (this.#awaitsTurn && this.#client.writable && this.mayCollect()) this.restart();
    if (nowMs - this.#checkedMs < this.#pauseMs || !this.#client.writable) return;
    this.#checkedMs = nowMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, progressEveryMs);
    for (const { watcher, hasCaughtUp } of this.#replays.values())
      if (!this.#handOver(watcher) && hasCaughtUp) this.#host.prepareFor(watcher);
    this.askProgress();
  }
}
