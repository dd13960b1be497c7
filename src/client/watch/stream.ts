/**
 * One watch stream. It routes responses and rejections to their watchers.
 *
 * When a quota rejects a watch, a new watch fails and a resumed one waits for capacity. A watch that other clients may
 * depend on, such as a lock's, never waits: it fails, and its owner polls the keys instead.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Init } from '../../base/message-table.js';
import { kvService, type WatchCreateRequest, type WatchRequest, WatchResponse, watchService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { decode, encode } from '../../wire/proto/table-codec.js';
import type { Caller, Stream, StreamEvents } from '../caller.js';
import { backoffMs } from '../channel/backoff.js';
import { EtcdError, errorOf, isClientClosed } from '../errors.js';
import { type Backoff, isTransient } from '../retry.js';
import { WatchCompactedError } from './compacted.js';

/** The watch ID in responses to `requestProgress`. */
const allWatches = -1;
const cancelDelayMs = 1_000;
/** How long to stay on a stalled member when a watch's position is compacted, so that it cannot resume elsewhere. */
const compactedWaitMs = 30_000;
/** How long to wait for a late rejection. A proxy accepts a watch before it forwards it to a member. */
const rejectionWaitMs = 50;

/** One of the watches that a stream serves. */
export interface StreamWatch {
  /** Whether the watch waits for capacity when a quota rejects it. By default, only resumed watches do. */
  readonly waitsForQuota?: boolean | undefined;
  request(watchId: number): Init<WatchCreateRequest>;
  /** A key of the watch, and the revision at which it would resume. */
  readonly resumesAt: { readonly key: Bytes; readonly revision: number };
  created(response: WatchResponse): void;
  receive(response: WatchResponse): void;
}

export interface WatchStreamEvents<Watcher extends StreamWatch> {
  /** True if the owner cannot recover from a compaction, and so would rather wait for a member that may be dead. */
  readonly endsOnCompaction?: boolean;
  /** Called when the server accepts a watch. */
  accepted(): void;
  /** Called when the server rejects a watch permanently. */
  rejected(watcher: Watcher, cause: EtcdError, response: WatchResponse): void;
  /** Called when a quota rejects a watch. `delayMs` is set if this rejection starts a backoff. */
  overQuota?(cause: EtcdError, delayMs: number | undefined): void;
  /** Called when the stream ends unexpectedly. */
  lost(cause: EtcdError | undefined): void;
  /**
   * Receives the response to `requestProgress`: all watches have been sent everything up to this revision. Without this
   * listener, each watch receives the response.
   */
  progressed?(revision: number): void;
}

/** The watches that a server has accepted, on any stream. */
const acceptedWatches = new WeakSet<StreamWatch>();
/** Accepted watches that were resumed. Acceptance proves little, because a proxy accepts before a member does. */
const resumedWatches = new WeakSet<StreamWatch>();

export class WatchStream<Watcher extends StreamWatch> implements StreamEvents<WatchResponse> {
  readonly #caller: Caller;
  readonly #stream: Stream<WatchRequest>;
  readonly #events: WatchStreamEvents<Watcher>;
  readonly #watchers = new Map<number, Watcher>();
  readonly #ids = new Map<Watcher, number>();
  /** The IDs of pending create requests. The server responds to them in order. */
  readonly #pendingCreates = new Set<number>();
  /** The watches that wait for quota. The member may still be counting the watches of a dead connection. */
  readonly #overQuota = new Set<Watcher>();
  /** A stack of the over-quota watches not yet retried since the last backoff. A rejection empties it. */
  #untried: Watcher[] = [];
  #quotaRetry: NodeJS.Timeout | undefined;
  #quotaRetries = 0;
  #nextId = 0;
  /** True once the server has accepted a watch. */
  #hasAccepted = false;
  /** Whether the server's progress notifications are reliable. */
  #trustsProgress = true;
  #memberId: bigint | undefined;
  /**
   * The revision at which each watch was created, recorded once `advanceIfCompacted` requests progress. etcd may
   * confirm a watch before it responds to an earlier progress request, so only later progress counts for the watch.
   */
  #createRevisions: WeakMap<Watcher, number> | undefined;
  #isClosed = false;
  /** When `silent` was last called, and when the stream is abandoned if the stall continues. */
  #stall = { reportedMs: Number.NEGATIVE_INFINITY, endMs: 0 };

  constructor(caller: Caller, events: WatchStreamEvents<Watcher>) {
    this.#caller = caller;
    this.#events = events;
    this.#stream = caller.open(watchService.watch, this);
  }

  create(watcher: Watcher): void {
    if (acceptedWatches.has(watcher)) resumedWatches.add(watcher);
    const id = this.#nextId++;
    this.#watchers.set(id, watcher);
    this.#ids.set(watcher, id);
    this.#pendingCreates.add(id);
    this.#stream.send({ createRequest: { ...watcher.request(id), watchId: id } });
  }

  /**
   * Tests the server by requesting progress before any watch exists. Only etcd before 3.4.25 or 3.5.8 responds, and its
   * notifications are unreliable because they can overtake events.
   */
  probeProgress(): void {
    this.#stream.send({ progressRequest: {} });
  }

  /**
   * Requests a progress notification. Callers must retry, because a server responds only if all watches on the stream
   * have caught up. Proxies never respond.
   */
  requestProgress(): void {
    if (this.#hasAccepted) this.#stream.send({ progressRequest: {} });
  }

  /** If the watch's position is compacted, requests progress to advance it, and resolves to true. */
  async advanceIfCompacted(watcher: Watcher): Promise<boolean> {
    if (!this.#ids.has(watcher) || !(await this.#isCompacted(watcher.resumesAt))) return false;
    if (this.#createRevisions === undefined) {
      const memberId = await probeProgress(this.#caller, watcher.resumesAt.key);
      if (memberId === undefined || memberId !== this.#memberId) return true;
      this.#createRevisions ??= new WeakMap();
    }
    this.requestProgress();
    return true;
  }

  #isCompacted(position: StreamWatch['resumesAt']): Promise<boolean> {
    return this.#caller.call(kvService.range, { ...position, countOnly: true, limit: 1 }).then(
      () => false,
      (cause: unknown) => cause instanceof EtcdError && cause.is('compacted'),
    );
  }

  #progressed(response: WatchResponse): void {
    if (!this.#hasAccepted) this.#trustsProgress = false;
    if (!this.#trustsProgress) return;
    // Drop the notification, because it does not cover over-quota watches, which the server does not have.
    if (this.#events.progressed !== undefined && this.#overQuota.size > 0) return;
    const revision = response.header?.revision ?? 0;
    if (this.#events.progressed !== undefined) return this.#events.progressed(revision);
    // Skip watches that are still being created, because their events may arrive after this notification.
    for (const [id, watcher] of this.#watchers)
      if (!this.#pendingCreates.has(id) && revision > (this.#createRevisions?.get(watcher) ?? -1))
        watcher.receive(response);
  }

  /** Cancels a watch. Any further responses for it are ignored. */
  cancel(watcher: Watcher): void {
    this.#overQuota.delete(watcher);
    const watchId = this.#ids.get(watcher);
    if (watchId === undefined) return;
    this.#forget(watchId, watcher);
    this.#stream.send({ cancelRequest: { watchId } });
  }

  #forget(id: number, watcher: Watcher): void {
    this.#watchers.delete(id);
    this.#ids.delete(watcher);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#quotaRetry);
    this.#stream.cancel();
  }

  message(response: WatchResponse): void {
    if (this.#isClosed) return;
    if (response.watchId === allWatches && !response.created && !response.canceled) return this.#progressed(response);
    // A rejected create request has no watch ID, so match it to the oldest pending request.
    const [oldest = response.watchId] = this.#pendingCreates;
    const id = response.created && response.canceled ? oldest : response.watchId;
    const watcher = this.#watchers.get(id);
    if (response.created) this.#pendingCreates.delete(id);
    if (watcher === undefined) return;
    if (response.canceled) this.#canceled(id, watcher, response);
    else if (response.created) {
      this.#hasAccepted = true;
      this.#memberId = response.header?.memberId;
      this.#createRevisions?.set(watcher, response.header?.revision ?? 0);
      acceptedWatches.add(watcher);
      if (this.#overQuota.delete(watcher)) setTimeout(() => this.#retryOverQuota(2), rejectionWaitMs).unref();
      watcher.created(response);
      this.#events.accepted();
    } else watcher.receive(response);
  }

  /** Starts a backoff, after which one over-quota watch is retried, and two more for each that is accepted. */
  #scheduleQuotaRetry(): number | undefined {
    if (this.#quotaRetry !== undefined) return undefined;
    const delayMs = backoffMs(this.#quotaRetries++);
    this.#quotaRetry = setTimeout(() => {
      this.#quotaRetry = undefined;
      this.#untried = [...this.#overQuota].reverse();
      if (this.#overQuota.size > 0) this.#scheduleQuotaRetry();
      this.#retryOverQuota(1);
    }, delayMs);
    return delayMs;
  }

  #retryOverQuota(count: number): void {
    for (let remaining = count; remaining > 0 && !this.#isClosed;) {
      const watcher = this.#untried.pop();
      if (watcher === undefined) return;
      if (this.#ids.has(watcher) || !this.#overQuota.has(watcher)) continue;
      this.create(watcher);
      remaining--;
    }
  }

  #canceled(id: number, watcher: Watcher, response: WatchResponse): void {
    const { compactRevision, cancelReason } = response;
    // etcd keeps a compacted watch until it is canceled, and meanwhile ignores progress requests on its stream.
    if (compactRevision > 0) this.cancel(watcher);
    this.#forget(id, watcher);
    this.#overQuota.delete(watcher);
    const cause = cancelErrorOf(cancelReason);
    if (cause?.is('quotaExceeded')) {
      const waits = watcher.waitsForQuota ?? resumedWatches.has(watcher);
      this.#untried = [];
      if (waits) this.#overQuota.add(watcher);
      const delayMs = waits ? this.#scheduleQuotaRetry() : undefined;
      this.#events.overQuota?.(cause, delayMs);
      if (waits) return;
    }
    if (compactRevision > 0) return this.#events.rejected(watcher, new WatchCompactedError(compactRevision), response);
    if (cause !== undefined) return this.#events.rejected(watcher, cause, response);
    // Proxies cancel a watch without a reason when they lose their upstream watch.
    this.close();
    this.#events.lost(EtcdError.of('watchCanceled'));
  }

  /** Called while the member is stalled. Abandons the stream, so that the watches resume at another member. */
  silent(isAlive = false): void {
    const nowMs = performance.now();
    const isNewStall = nowMs - this.#stall.reportedMs > 2_000;
    this.#stall = { reportedMs: nowMs, endMs: isNewStall ? nowMs + compactedWaitMs : this.#stall.endMs };
    if ((!isAlive && this.#events.endsOnCompaction !== true) || nowMs >= this.#stall.endMs) this.#abandon();
    else if (isNewStall) void this.#abandonIfResumable();
  }

  /** Abandons the stream unless a position is compacted. Otherwise a brief defragmentation would end idle watches. */
  async #abandonIfResumable(): Promise<void> {
    const [oldest] = Array.from(this.#ids.keys(), ({ resumesAt }) => resumesAt).sort((a, b) => a.revision - b.revision);
    if (oldest === undefined || !(await this.#isCompacted(oldest))) this.#abandon();
  }

  #abandon(): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.lost(new EtcdError(grpcCode.unavailable, 'the server is not responding'));
  }

  ended(error: EtcdError | undefined): void {
    if (this.#isClosed) return;
    if (error?.is('quotaExceeded')) return this.#streamOverQuota(error);
    this.#isClosed = true;
    clearTimeout(this.#quotaRetry);
    this.#events.lost(error);
  }

  /** Handles a quota's rejection of the entire stream. The error is transient for watches that wait for quota. */
  #streamOverQuota(cause: EtcdError): void {
    const rejection = { header: {}, watchId: allWatches, created: true, canceled: true, cancelReason: cause.text };
    const response = decode(WatchResponse, encode(WatchResponse, rejection));
    for (const [id, watcher] of [...this.#watchers]) if (!this.#isClosed) this.#canceled(id, watcher, response);
    this.ended(new EtcdError(cause.code, `no room: ${cause.text}`, { cause }));
  }
}

/** Returns the pause before the watches of a lost stream resume on a new one, or undefined if they cannot. */
export function resumeDelayMs(cause: EtcdError | undefined, backoff: Backoff): number | undefined {
  // A server that stops may cancel its streams.
  const isRetryable = cause === undefined || cause.code === grpcCode.canceled || isTransient(cause);
  if (!isRetryable || isClientClosed(cause)) return undefined;
  // Always pause after a cancellation, to avoid a busy loop with a server that cancels every watch.
  return cause?.is('watchCanceled') === true ? cancelDelayMs : backoff.delayMs();
}

const statusPattern = /^rpc error: code = \w+ desc = /;

/** Converts a watch's cancel reason to an error. Returns undefined if the reason is empty. */
export function cancelErrorOf(cancelReason: string): EtcdError | undefined {
  const text = cancelReason.replace(statusPattern, '');
  if (text === '') return undefined;
  const error = new EtcdError(grpcCode.unknown, text);
  if (error.is('quotaExceeded')) return errorOf(grpcCode.resourceExhausted, text);
  return error.error === undefined ? error : EtcdError.of(error.error);
}

/** Resolves to the ID of the member that responds, or to undefined if its progress notifications may be unreliable. */
function probeProgress(caller: Caller, key: Bytes): Promise<bigint | undefined> {
  return new Promise((resolve) => {
    const stream = caller.open(watchService.watch, {
      message: ({ created, header }) => {
        resolve(created ? header?.memberId : undefined);
        stream.cancel();
      },
      silent: () => stream.cancel(),
      ended: () => resolve(undefined),
    });
    stream.send({ progressRequest: {} });
    stream.send({ createRequest: { key } });
  });
}
