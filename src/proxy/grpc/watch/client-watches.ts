/** One client's watch stream. It owns the client's watchers, responds to requests in order, and paces their events. */
import type { Glob } from '../../../base/keys/glob.js';
import { EtcdError } from '../../../client/errors.js';
import { isTransient } from '../../../client/retry.js';
import type { ResponseHeader } from '../../../gen/api.js';
import { errors, statusText } from '../../../wire/errors.js';
import { type Call, type GrpcCode, grpcCode } from '../../../wire/grpc/service.js';
import { needsLastProgress } from '../../../wire/last-progress.js';
import { globOf, type WatchCreateRequest } from '../../../wire/messages/watch-request.js';
import type { Int64 } from '../../../wire/proto/int64.js';
import { requiresLeader } from '../identity.js';
import { Span } from '../span.js';
import { ClientWatcher, type WatchSpec } from './client-watcher.js';
import { type EventBatch, fragmentBytes } from './event-batch.js';
import { Fifo } from './fifo.js';
import { Outbox } from './outbox.js';
import { Replay } from './replay-stream.js';
import { stalledMs } from './scheduler.js';
import type { WatchGroup } from './watch-group.js';

/** Size limits of one catch-up response, the same as a member's. */
const responseLimits = { bytes: 32 << 20, revisions: 1000 };
/** A client is paused when it has more queued requests than this. */
const queuedRequestsMax = 1_000;
/** The watch ID in responses that concern no watcher, or the whole stream. */
const noWatch = -1;

/** The memory of a stream and of a watcher, each with its upstream counterpart. That includes a replay's window. */
export const streamBytes = 8192;
export const watcherBytesOf = ({ key, rangeEnd }: Pick<Span, 'key' | 'rangeEnd'>, glob?: Glob): number =>
  1024 + 4 * (key.length + rangeEnd.length) + 2 * (glob?.sizeBytes ?? 0);

/** A queued request. `respond` is set once it is ready, and called after those of all earlier requests. */
interface QueuedRequest {
  respond: (() => void) | undefined;
  /** The memory of the watcher that it creates. */
  readonly bytes: number;
}

export class ClientWatches {
  readonly watchers = new Map<Int64, ClientWatcher>();
  readonly outbox: Outbox;
  isClosed = false;
  /** Whether it is in the scheduler's queue. */
  isScheduled = false;
  /** Fetches events that are older than the cache. Created on first use. */
  replay: Replay | undefined;
  /** The watchers that are behind, longest waiting first. Some may have changed their state since. */
  readonly #behind = new Fifo<ClientWatcher>();
  /** The watchers that `skipped` was called for, until their clients have been told. */
  readonly #skipped = new Set<ClientWatcher>();
  #requests: QueuedRequest[] = [];
  #nextId = 0;
  #isPumping = false;
  #needsPump = false;

  constructor(
    readonly call: Call,
    readonly group: WatchGroup,
  ) {
    this.outbox = new Outbox(call, group.scheduler.budget);
    group.clients.add(this);
  }

  get memoryBytes(): number {
    let bytes = streamBytes;
    for (const queued of this.#requests) bytes += queued.bytes;
    for (const { spec } of this.watchers.values()) bytes += watcherBytesOf(spec.span, spec.glob);
    return bytes;
  }

  get isBehind(): boolean {
    for (const { state } of this.watchers.values()) if (state !== 'live') return true;
    return this.outbox.isHolding;
  }

  // Requests

  /** `admitMemory` returns false if the proxy has too little memory for the watcher. */
  create(request: WatchCreateRequest, admitMemory = (_bytes: number) => true): void {
    const glob = globOf(request);
    if (typeof glob === 'string') return this.#markReady(this.#enqueue(), () => this.#reject(errors[glob].text));
    const bytes = watcherBytesOf(request, glob);
    if (!admitMemory(bytes)) return this.#markReady(this.#enqueue(), () => this.#reject(errors.tooManyWatchers.text));
    const queued = this.#enqueue(bytes);
    const { watchId: id, startRevision, noPut, noDelete, prevKv, progressNotify, fragment } = request;
    if (startRevision < 0) return this.#markReady(queued, () => this.#reject(errors.compacted.text));
    const span = new Span(request.key.slice(), request.rangeEnd.slice());
    const spec = { id, span, glob, startRevision, noPut, noDelete, prevKv, progressNotify, fragment };
    const admitted = (header: ResponseHeader | undefined) => {
      const ready = () => this.#markReady(queued, () => this.#startWatcher(spec, header));
      // A watch "from now" waits until its feed has started. Otherwise a write could come between the permission check
      // and the feed's first revision, and the watch would need a replay for it.
      const needsFeed = startRevision === 0 && !span.isEmpty;
      if (needsFeed && !this.isClosed) this.group.afterStart(spec, ready);
      else ready();
    };
    const denied = (cause: unknown) => this.#markReady(queued, () => this.#denied(cause));
    this.group.admission.check(span, startRevision === 0).then(admitted, denied);
  }

  /** Starts a watcher that has passed the permission check. `admitted` has the revision of that check. */
  #startWatcher(spec: WatchSpec, admitted: ResponseHeader | undefined): void {
    // "Now" may be any revision since the request arrived. Choose one that the feed's cache covers.
    const cachedFrom = spec.startRevision === 0 ? (this.group.feedOf(spec)?.from ?? 0) : 0;
    const revision = Math.max(admitted?.revision ?? 0, cachedFrom - 1);
    const header = admitted && { ...admitted, revision };
    this.group.header = header;
    if (spec.span.isEmpty) return this.#reject(errors.watchRangeEmpty.text);
    const id = this.#idFor(spec.id);
    if (id === undefined) return this.#reject(errors.watchIdDuplicate.text);
    const watcher = new ClientWatcher(this, { ...spec, id }, spec.startRevision || revision + 1);
    this.watchers.set(id, watcher);
    this.outbox.sendControl({ header, watchId: id, created: true, filtered: spec.glob !== undefined });
    this.group.assignUpstream(watcher);
  }

  #denied(cause: unknown): void {
    if (!(cause instanceof EtcdError)) throw cause;
    // The client will retry, possibly through another proxy.
    if (isTransient(cause)) this.interrupt(cause.text);
    else this.#reject(statusText(cause));
  }

  /** Assigns a watch ID. Returns undefined if the requested ID is in use. */
  #idFor(requested: Int64): Int64 | undefined {
    if (requested !== 0) return this.watchers.has(requested) ? undefined : requested;
    while (this.watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #reject(cancelReason: string): void {
    const header = this.group.header ?? {};
    this.outbox.sendControl({ header, watchId: noWatch, created: true, canceled: true, cancelReason });
  }

  cancel(id: Int64): void {
    this.#markReady(this.#enqueue(), () => {
      const watcher = this.watchers.get(id);
      if (watcher !== undefined) this.canceled(watcher, {});
    });
  }

  requestProgress(): void {
    this.#markReady(this.#enqueue(), () => {
      if (this.watchers.size > 0) this.group.progress.add(this);
      if (this.replay?.isEmpty === false) this.replay.stream.requestProgress();
    });
  }

  #enqueue(bytes = 0): QueuedRequest {
    const queued = { respond: undefined, bytes };
    if (this.#requests.push(queued) >= queuedRequestsMax) this.call.pause();
    return queued;
  }

  #markReady(queued: QueuedRequest, respond: () => void): void {
    queued.respond = respond;
    this.pump();
  }

  // Responses

  /** Sends pending responses and events until the client's stream is no longer writable. */
  pump(): void {
    this.#needsPump = true;
    // Sending and resuming can call back into this method.
    if (this.#isPumping) return;
    this.#isPumping = true;
    while (this.#needsPump && !this.isClosed) {
      this.#needsPump = false;
      this.#sendDue();
    }
    this.#isPumping = false;
    this.group.scheduler.updateBlocked(this);
  }

  #sendDue(): void {
    const { outbox } = this;
    outbox.flush();
    // Read `isDrained` before the loops below fill the stream again. Otherwise, while the client's other watchers are
    // busy, the replay would always find the stream full, and never be resumed.
    const { isDrained } = outbox;
    while (outbox.isIdle && this.#requests[0]?.respond !== undefined) this.#requests.shift()?.respond?.();
    while (this.#behind.size > 0 && outbox.isIdle) {
      const watcher = this.#behind.shift();
      if (watcher?.state === 'behind') this.#catchUp(watcher);
      outbox.flush();
    }
    if (this.#skipped.size > 0) this.#reportSkipped();
    this.replay?.updateFlow(isDrained);
    if (this.#requests.length < queuedRequestsMax && !this.isClosed) this.call.resume();
  }

  /** Queues the watcher's next response from its feed's cache. */
  #catchUp(watcher: ClientWatcher): void {
    const { feed, next, spec } = watcher;
    if (feed === undefined || next < feed.from) return this.#missedCache(watcher);
    const bytesMax = spec.fragment ? fragmentBytes : responseLimits.bytes;
    const cached = feed.since(next, watcher.isResuming ? responseLimits.revisions : 1);
    const batches = batchesThatFit(cached, next, bytesMax);
    const parts = spec.fragment && batches.length === 1 ? batches[0]?.fragments(bytesMax) : undefined;
    if (parts !== undefined) for (const part of parts) this.outbox.add(watcher, [part], part !== parts.at(-1));
    else if (batches.length > 0) this.outbox.add(watcher, batches, false);
    if (watcher.next <= feed.lastCached) return this.#behind.push(watcher);
    watcher.state = 'live';
    watcher.isResuming = false;
  }

  /**
   * Starts a replay for a watcher whose next events have left the cache. If the cached events are large, the missed
   * ones probably are too, so the replay asks for fragments at once instead of first fetching 32 MiB.
   */
  #missedCache(watcher: ClientWatcher): void {
    const [oldest] = watcher.feed?.since(watcher.next, 1) ?? [];
    this.replay ??= new Replay(this);
    if (oldest?.hasLargeEvents) this.replay.wantsFragments = true;
    this.group.replay(watcher);
  }

  /** Called when a watcher's feed has events for it. */
  fellBehind(watcher: ClientWatcher): void {
    watcher.state = 'behind';
    this.#behind.push(watcher);
    this.group.scheduler.wake(this);
  }

  startReplay(watcher: ClientWatcher): void {
    this.replay ??= new Replay(this);
    this.replay.add(watcher);
    this.group.scheduler.replays.add(this.replay);
    this.pump();
  }

  /** Called when a watcher has passed changes that did not match its pattern. Its client must be able to resume there. */
  skipped(watcher: ClientWatcher): void {
    const { scheduler } = this.group;
    this.#skipped.add(watcher);
    scheduler.wake(this);
    scheduler.deliver(0);
  }

  /** Sends the positions of those watchers, once all their events have been sent. */
  #reportSkipped(): void {
    const { outbox, group } = this;
    for (const watcher of this.#skipped) {
      if (!outbox.isIdle || outbox.blockingWatcher !== undefined) return;
      this.#skipped.delete(watcher);
      const revision = watcher.next - 1;
      if (group.header !== undefined && watcher.position.events === 0 && revision >= watcher.resumeRevision)
        outbox.sendControl({ header: { ...group.header, revision }, watchId: watcher.spec.id, filtered: true });
    }
  }

  /** Sends a progress notification, if the watcher wants one and is at this revision. */
  notifyProgress({ spec, next }: ClientWatcher, revision: number): void {
    if (!spec.progressNotify) return;
    const hasSentAllEvents = next === revision + 1 && this.outbox.isIdle;
    if (hasSentAllEvents) this.outbox.sendControl({ header: { ...this.group.header, revision }, watchId: spec.id });
  }

  /** Responds to a progress request if all watchers are at this revision. Returns false if it has to wait. */
  progressed(revision: number): boolean {
    this.pump();
    if (this.watchers.size === 0) return true;
    if (!this.outbox.isIdle) return false;
    for (const { next } of this.watchers.values()) if (next !== revision + 1) return false;
    this.outbox.sendControl({ header: { ...this.group.header, revision }, watchId: noWatch });
    return true;
  }

  canceled(
    watcher: ClientWatcher,
    details: { readonly cancelReason?: string; readonly compactRevision?: number },
  ): void {
    // The client has part of a response, and nothing else may be sent until it has the rest. A canceled watcher can no
    // longer fetch the rest, so end the stream. The client learns the reason when it resumes the watch.
    if (this.outbox.blockingWatcher === watcher)
      return this.interrupt('a watch has ended while its events were being sent');
    this.watchers.delete(watcher.spec.id);
    this.#skipped.delete(watcher);
    this.group.detach(watcher, 'ended');
    this.outbox.sendControl({ header: this.group.header ?? {}, watchId: watcher.spec.id, canceled: true, ...details });
  }

  /** Frees this client's memory: closes its replay and discards its unsent events, which are fetched again later. */
  release(): void {
    // Delay reopening the replay. Otherwise a client that is still reading would fetch its events again at once, exceed
    // the budget, and evict another client, which would do the same, as fast as the member can respond.
    if (this.replay?.close()) this.replay.stream.delay(stalledMs);
    const movedBack = this.outbox.discard();
    const { blockingWatcher } = this.outbox;
    if (blockingWatcher?.state === 'ended') this.interrupt('the client does not read, and memory is short');
    for (const watcher of movedBack) {
      if (watcher.state !== 'live' && watcher.state !== 'behind') continue;
      this.fellBehind(watcher);
      if (watcher === blockingWatcher) this.group.replay(watcher);
    }
    this.group.scheduler.updateBlocked(this);
  }

  // Shutdown

  /**
   * Tells the client where to resume its watches, before its stream ends.
   *
   * A client resumes after the last event that it received. If a quiet watch had its last event at revision 10, and the
   * cluster has since been compacted at 500, resuming would fail although the watch has missed nothing. The proxy does
   * not know what is compacted, so it assumes that everything is.
   */
  sendPositions(): void {
    const { header } = this.group;
    // There is no header after a restore, when the positions are those of the old history.
    if (header === undefined) return;
    // A position includes queued events, so progress would tell the client to skip events that it never received.
    const hasUnsentEvents = this.outbox.isHolding || this.outbox.blockingWatcher !== undefined;
    if (hasUnsentEvents) return;
    for (const { spec, next, resumeRevision, position } of this.watchers.values()) {
      const watcher = { resumeRevision, resumesTooEarly: false, progressNotify: spec.progressNotify };
      if (position.events === 0 && needsLastProgress(watcher, next - 1, Number.POSITIVE_INFINITY))
        this.outbox.sendControl({ header: { ...header, revision: next - 1 }, watchId: spec.id });
    }
  }

  /** Ends the stream like a member that is shutting down, so that the client resumes its watches on a new one. */
  interrupt(reason: string): void {
    this.fail({ code: grpcCode.unavailable, text: reason });
  }

  lostLeader(): void {
    if (requiresLeader(this.call)) this.fail(errors.noLeader);
  }

  fail({ code, text }: { readonly code: GrpcCode; readonly text: string }): void {
    if (code === grpcCode.unavailable) this.sendPositions();
    const { isInMessage } = this.outbox;
    this.close();
    // Clients report a status in the middle of a message as "unexpected EOF". After a reset, they resume.
    if (isInMessage) this.call.refuseStream?.();
    if (!this.call.ended) this.call.fail(code, text);
  }

  close(): void {
    this.isClosed = true;
    this.#requests = [];
    this.outbox.discard();
    this.replay?.close();
    for (const watcher of this.watchers.values()) this.group.detach(watcher, 'ended');
    this.watchers.clear();
    this.group.removeClient(this);
  }
}

/** Takes as many batches as fit into one response, but at least one, without their events before revision `next`. */
function batchesThatFit(batches: readonly EventBatch[], next: number, bytesMax: number): EventBatch[] {
  const taken: EventBatch[] = [];
  let revisions = 0;
  let bytes = 0;
  for (const batch of batches) {
    revisions += batch.revisions;
    bytes += batch.bytes.length;
    const exceedsLimits = revisions > responseLimits.revisions || bytes > bytesMax;
    if (exceedsLimits && taken.length > 0) break;
    taken.push(batch.since(next));
  }
  return taken;
}
