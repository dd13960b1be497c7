/**
 * `etcdserverpb.Watch`: each call is one stream for any number of watchers, which the client's messages create and
 * cancel.
 *
 * The client's half-close does not end the stream: it gets events until it cancels. While the client reads too slowly,
 * the hub holds its events back and catches up later.
 */

import { type Caller, callerOf } from '../auth/caller.js';
import { type AuthError, type Guard, needsLogin } from '../auth/guard.js';
import type { Bytes } from '../base/bytes.js';
import { compareBytes, text } from '../base/bytes.js';
import { endOfKey } from '../base/keys/range-ends.js';
import type { ServerCounters } from '../base/metrics/counters.js';
import type { Usage } from '../base/metrics/usage.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { MemberApi } from '../member/ports/member-api.js';
import type { EventBatch } from '../mvcc/watch/event-batch.js';
import type { WatchHub } from '../mvcc/watch/hub.js';
import { endOfGroup } from '../mvcc/watch/ranges.js';
import { variantBit, type Watcher, type WatchSink, type WatchStream } from '../mvcc/watch/watcher.js';
import { type ErrorName, errors, statusText } from '../wire/errors.js';
import { type Call, grpcCode, type Method } from '../wire/grpc/service.js';
import { needsLastProgress, recordProgress } from '../wire/last-progress.js';
import { globOf, type WatchCreateRequest, WatchRequest } from '../wire/messages/watch-request.js';
import { decodeFailure, streamDecodeError } from '../wire/proto/failure.js';
import type { Int64 } from '../wire/proto/int64.js';
import type { Attributes, Span } from '../wire/traces/span.js';
import type { TransitBudget } from '../wire/transit/budget.js';
import { type UserLimits, WatchCount } from './clients/user-limits.js';
import { type Responder, reject } from './responder.js';
import { SkipNotifier } from './skip-notifier.js';
import { type OutboxDeps, WatchOutbox } from './watch-outbox.js';
import { invalidWatchId, WatchResponder } from './watch-responder.js';

/** etcd adds this to `max-request-bytes` wherever it limits a message. */
const overheadBytes = 512 * 1024;
export const progressNotifyMinMs = 100;
const unreadResponsesMax = 100;
const smallClientBytesMax = 256 << 10;
const smallestKey = Uint8Array.of(0);

export interface WatchDeps {
  readonly answers: Responder;
  readonly hub: WatchHub;
  readonly taskQueue: TaskQueue;
  readonly transit: TransitBudget;
  readonly counters?: ServerCounters;
  readonly userLimits?: UserLimits | undefined;
  /** Returns true if it has rejected a new stream. */
  readonly rejectIfUnwanted?: (call: Call) => boolean;
  /** Returns an integer in [0, below). */
  random(below: number): number;
}

export interface WatchOptions {
  readonly maxRequestBytes: number;
  readonly progressNotifyMs: number;
  /** The memory limit for all watchers and their streams. By default, there is no limit. */
  readonly watcherBytesMax?: () => number;
}

export interface OpenStream {
  readonly call: Call;
  readonly stream: WatchStream;
}

/** One client's stream. */
class ClientWatch implements WatchSink, OpenStream {
  readonly call: Call;
  readonly stream: WatchStream;
  readonly usage: Usage | undefined;
  count: WatchCount | undefined = undefined;
  /** Counts the requests, except cancels, received since the client stopped reading their responses. */
  unreadResponses = 0;
  /** The caller that last passed the permission check when it created a watcher. */
  caller: Caller | undefined;
  #checkedRevision = 0;
  /** The spans of watchers by their ids, if the call is traced. They end with their watchers, or with the call. */
  readonly spans = new Map<Int64, Span>();
  /** Watchers of keys that the caller may no longer read. */
  readonly #forbidden = new Map<Watcher, ErrorName>();

  constructor(
    readonly outbox: WatchOutbox,
    readonly responder: WatchResponder,
    readonly hub: WatchHub,
    readonly guard: Guard,
    /** When the next progress notifications are due. */
    public progressDueMs: number,
  ) {
    this.call = outbox.call;
    this.usage = this.call.usage;
    this.stream = hub.open(this);
  }

  get writable(): boolean {
    return this.outbox.isEmpty && this.call.writable;
  }

  get queuedBytes(): number {
    return this.outbox.queuedBytes + this.call.queuedBytes;
  }

  events(watcher: Watcher, batch: EventBatch): void {
    const error = this.guard.allowsAll ? undefined : this.#checkPermission(watcher);
    if (error === undefined) this.responder.events(this.outbox, watcher, batch);
    else this.#deny(watcher, error);
  }

  /** Reports progress past changes that did not match. That reveals that they happened, so it needs permission too. */
  skipped(watcher: Watcher): void {
    const error = this.guard.allowsAll ? undefined : this.#checkPermission(watcher);
    if (error !== undefined) return this.#deny(watcher, error);
    const { revision } = this.hub.history;
    recordProgress(watcher, revision);
    this.responder.control(this.outbox, revision, watcher.id, { filtered: true });
  }

  #deny(watcher: Watcher, error: ErrorName): void {
    // Fail the stream if a new login would help. Clients resume a failed stream, but never a canceled watcher.
    if (needsLogin(error)) this.call.fail(grpcCode.unavailable, 'authentication has changed; open the watch again');
    else this.responder.control(this.outbox, 0, watcher.id, { canceled: true, cancelReason: reasonOf(error) });
    this.#forbidden.delete(watcher);
    this.hub.cancel(this.stream, watcher.id);
  }

  /**
   * Checks that the caller may still read what it watches. After a change of users, roles or permissions, all watchers
   * are checked again before the next event is sent. Those that have lost their permission end with their next event.
   */
  #checkPermission(watcher: Watcher): AuthError {
    const { revision } = this.guard;
    if (revision !== this.#checkedRevision) {
      this.#checkedRevision = revision;
      this.#forbidden.clear();
      const caller = this.guard.refresh(this.caller ?? callerOf(this.call, '', 0));
      for (const each of this.stream.watchers.values()) {
        const error =
          typeof caller === 'string' ? caller : this.guard.checkRead(caller, each.group.key, rangeEndOf(each));
        if (error !== undefined) this.#forbidden.set(each, error);
      }
    }
    return this.#forbidden.get(watcher);
  }

  compacted(watcher: Watcher, compactRevision: number, cancelReason?: string): void {
    this.responder.control(this.outbox, 0, watcher.id, {
      canceled: true,
      compactRevision,
      ...(cancelReason && { cancelReason }),
    });
  }
}

export class WatchMethod implements Method {
  readonly kind = 'bidi';
  readonly isLongLived = true;
  readonly #member: MemberApi;
  readonly #hub: WatchHub;
  readonly #deps: WatchDeps;
  readonly #outboxDeps: OutboxDeps;
  readonly #watcherBytesMax: () => number;
  readonly #progressNotifyMs: number;
  readonly #responder: WatchResponder;
  readonly #clients = new Set<ClientWatch>();
  /** The streams whose progress request waits until their watchers have caught up. */
  readonly #awaitingProgress = new Set<ClientWatch>();
  readonly #request = new WatchRequest();

  constructor(deps: WatchDeps, options: WatchOptions) {
    this.#member = deps.answers.member;
    this.#hub = deps.hub;
    this.#deps = deps;
    this.#outboxDeps = { history: deps.hub.history, taskQueue: deps.taskQueue, transit: deps.transit };
    deps.hub.unreadMemory = deps.transit.events;
    this.#watcherBytesMax = options.watcherBytesMax ?? (() => Number.POSITIVE_INFINITY);
    this.#progressNotifyMs = Math.max(options.progressNotifyMs, progressNotifyMinMs);
    this.#responder = new WatchResponder(this.#member, options.maxRequestBytes + overheadBytes, deps.counters);
    const notifier = new SkipNotifier(deps.hub, deps.taskQueue, (watcher) => {
      const { sink } = watcher.stream;
      if (sink instanceof ClientWatch && !sink.call.ended) sink.skipped(watcher);
    });
    deps.hub.onSkipped = () => notifier.wake();
  }

  get streams(): WatchStream[] {
    return Array.from(this.#clients, ({ stream }) => stream);
  }

  /** Oldest first. */
  get openStreams(): Iterable<OpenStream> {
    return this.#clients;
  }

  open(call: Call): void {
    if (this.#deps.rejectIfUnwanted?.(call) === true) return;
    if (this.#isOutOfMemoryFor(call)) return reject(call, 'tooManyWatchers');
    const outbox = new WatchOutbox(call, this.#outboxDeps, {
      emptied: () => this.drained(call),
      lost: () => this.#endAsLost(call),
    });
    const client = new ClientWatch(
      outbox,
      this.#responder,
      this.#hub,
      this.#deps.answers.guard,
      this.#nextProgressMs(this.#member.nowMs()),
    );
    call.state = client;
    this.#clients.add(client);
    const caller = this.#deps.userLimits && this.#deps.answers.guard.identify(call);
    if (typeof caller === 'object') this.#checkQuota(client, caller);
  }

  /** Returns an error text if the caller is at its watch limit. If so, also closes the stream if it has no watchers. */
  #checkQuota(client: ClientWatch, caller: Caller): string | undefined {
    const { userLimits } = this.#deps;
    if (userLimits === undefined) return undefined;
    client.count ??= new WatchCount();
    const error = userLimits.checkWatchLimit(client.call, caller, client.count);
    if (error !== undefined && client.stream.watchers.size === 0) {
      this.#close(client);
      client.call.fail(errors.quotaExceeded.code, error);
    }
    return error;
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const client = call.state;
    if (!(client instanceof ClientWatch)) return;
    const failure = this.#request.decode(bytes, start, end);
    if (failure !== decodeFailure.none) {
      this.#close(client);
      const { code, text } = streamDecodeError(failure);
      call.fail(code, text);
      return;
    }
    const { union } = this.#request;
    switch (union.kind) {
      case 'create':
        this.#create(client, union);
        break;
      case 'cancel':
        if (this.#hub.cancel(client.stream, union.watchId)) {
          client.spans.get(union.watchId)?.end();
          client.spans.delete(union.watchId);
          this.#responder.control(client.outbox, this.#member.revision, union.watchId, { canceled: true });
        }
        break;
      case 'progress':
        if (!this.#sendProgress(client) && this.#hub.wouldBeSyncedInEtcd(client.stream))
          this.#awaitingProgress.add(client);
        break;
      case 'none':
        break;
    }
    // Apply backpressure by pausing requests, because control responses are always sent. Cancels are exempt: the
    // watcher count bounds them, and etcd's client does not read while it sends them.
    if (!client.writable && union.kind !== 'cancel' && ++client.unreadResponses > unreadResponsesMax) call.pause();
  }

  /** Responds to deferred progress requests. Called after watchers have caught up. */
  caughtUp(): void {
    for (const client of this.#awaitingProgress) if (client.writable) this.#sendProgress(client);
  }

  #sendProgress(client: ClientWatch): boolean {
    if (!this.#hub.areAllCurrent(client.stream)) return false;
    this.#awaitingProgress.delete(client);
    for (const watcher of client.stream.watchers.values()) recordProgress(watcher, this.#member.revision);
    this.#responder.control(client.outbox, this.#member.revision, invalidWatchId, {});
    return true;
  }

  isBehind({ state: client }: Call): boolean {
    if (!(client instanceof ClientWatch)) return false;
    for (const { state } of client.stream.watchers.values())
      if (state !== 'synced' && state !== 'compacted') return true;
    return !client.outbox.isEmpty;
  }

  /** Notifies each watcher by its own ID, because the ID -1 would crash npm's etcd3. */
  beforeEnd({ state: client }: Call): void {
    if (!(client instanceof ClientWatch) || !client.outbox.isEmpty) return;
    const { compactedRevision } = this.#hub.history;
    for (const watcher of client.stream.watchers.values())
      if (this.#hub.isCurrent(watcher) && needsLastProgress(watcher, this.#member.revision, compactedRevision))
        this.#notifyProgress(client, watcher);
  }

  #notifyProgress(client: ClientWatch, watcher: Watcher): void {
    recordProgress(watcher, this.#member.revision);
    this.#responder.control(client.outbox, this.#member.revision, watcher.id, {});
  }

  /** True if watchers exceed their memory limit. The limit is 12.5% higher for a client with few watchers. */
  #isOutOfMemoryFor({ usage }: Call): boolean {
    const isSmall = usage !== undefined && usage.watchBytes < smallClientBytesMax;
    return this.#hub.memoryBytes > this.#watcherBytesMax() * (isSmall ? 1.125 : 1);
  }

  canceled(call: Call): void {
    if (call.state instanceof ClientWatch) this.#close(call.state);
  }

  drained(call: Call): void {
    if (!(call.state instanceof ClientWatch)) return;
    const client = call.state;
    client.outbox.flush();
    if (!client.outbox.isEmpty) return;
    client.unreadResponses = 0;
    call.resume();
    if (call.state instanceof ClientWatch) this.#hub.drained(call.state.stream);
  }

  /** A compaction has removed events that had to give way. The client finds out whether it can still resume. */
  #endAsLost(call: Call): void {
    this.canceled(call);
    reject(call, 'transitFull');
  }

  /** Notifies idle watchers that asked for progress. Must be called several times per progress interval. */
  tick(nowMs: number): void {
    this.caughtUp();
    for (const client of this.#clients) {
      // A stream that ended while the hub was sending to it could not be closed then.
      if (client.call.ended) this.#close(client);
      if (nowMs < client.progressDueMs) continue;
      client.progressDueMs = this.#nextProgressMs(nowMs);
      for (const watcher of client.stream.watchers.values()) {
        if (!watcher.progressNotify) continue;
        const isDue = watcher.isIdle && this.#hub.isCurrent(watcher) && client.writable;
        if (isDue) this.#notifyProgress(client, watcher);
        watcher.isIdle = true;
      }
    }
  }

  /** Returns the next notification time, with jitter so that streams opened together are not notified together. */
  #nextProgressMs(nowMs: number): number {
    const spreadMs = Math.floor(this.#progressNotifyMs / 10);
    return nowMs + this.#progressNotifyMs + this.#deps.random(spreadMs);
  }

  #close(client: ClientWatch): void {
    client.call.state = undefined;
    this.#clients.delete(client);
    this.#awaitingProgress.delete(client);
    client.outbox.close();
    client.count?.moveTo(undefined);
    this.#hub.close(client.stream);
  }

  #create(client: ClientWatch, request: WatchCreateRequest): void {
    const key = request.keyStart === request.keyEnd ? smallestKey : request.key;
    const { rangeEnd, startRevision } = request;
    const reason = this.#validateCreate(client, key, request);
    if (reason !== undefined) {
      if (!client.call.ended) this.#rejectCreate(client, reason);
      return;
    }
    const glob = globOf(request);
    if (typeof glob === 'string') return this.#rejectCreate(client, errors[glob].text);
    const result = this.#hub.watch(client.stream, {
      id: request.watchId,
      key,
      end: rangeEnd.length === 0 ? endOfKey(key) : isOpenEnd(rangeEnd) ? undefined : rangeEnd,
      glob,
      startRevision,
      variant:
        (request.noPut ? variantBit.noPut : 0) |
        (request.noDelete ? variantBit.noDelete : 0) |
        (request.prevKv ? variantBit.prevKv : 0),
      progressNotify: request.progressNotify,
      fragment: request.fragment,
    });
    if (result.ok) {
      const { id } = result.watcher;
      const { span } = client.call;
      if (span !== undefined) client.spans.set(id, span.child('watch', watchAttributes(key, request)));
      this.#responder.control(client.outbox, this.#member.revision, id, {
        created: true,
        filtered: glob !== undefined,
      });
    } else {
      this.#rejectCreate(client, errors[result.error].text);
    }
  }

  #validateCreate(client: ClientWatch, key: Bytes, request: WatchCreateRequest): string | undefined {
    const { startRevision, rangeEnd } = request;
    if (startRevision < 0) return errors.compacted.text;
    const { guard } = this.#deps.answers;
    const caller = guard.identify(client.call);
    const authError = typeof caller === 'string' ? caller : guard.checkRead(caller, key, rangeEnd);
    if (authError !== undefined) return reasonOf(authError);
    client.caller = typeof caller === 'string' ? undefined : caller;
    const overQuota = client.caller && this.#checkQuota(client, client.caller);
    if (overQuota !== undefined) return overQuota;
    if (this.#isOutOfMemoryFor(client.call)) return errors.tooManyWatchers.text;
    const isEmpty = rangeEnd.length > 0 && !isOpenEnd(rangeEnd) && compareBytes(key, rangeEnd) >= 0;
    return isEmpty ? errors.watchRangeEmpty.text : undefined;
  }

  #rejectCreate(client: ClientWatch, cancelReason: string): void {
    const flags = { created: true, canceled: true, cancelReason };
    this.#responder.control(client.outbox, this.#member.revision, invalidWatchId, flags);
  }
}

/** Returns the span attributes of a watch, with etcd's names. */
function watchAttributes(key: Bytes, request: WatchCreateRequest): Attributes {
  const { rangeEnd, startRevision, progressNotify, prevKv, fragment } = request;
  return {
    key: text(key),
    range_end: isOpenEnd(rangeEnd) ? '' : text(rangeEnd),
    start_rev: startRevision,
    progress_notify: progressNotify,
    prev_kv: prevKv,
    fragment,
  };
}

/** Clients send a zero byte for an open end: all keys from the first one on. */
function isOpenEnd(rangeEnd: Bytes): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

/** The range end as clients send it, for a range that the hub stores. */
function rangeEndOf({ group }: Watcher): Bytes {
  return endOfGroup(group) ?? smallestKey;
}

/** Returns the cancel reason. As in etcd, errors that a new login cannot fix become "permission denied". */
function reasonOf(error: ErrorName): string {
  return statusText(errors[needsLogin(error) ? error : 'permissionDenied']);
}

export function watchMethods(watch: WatchMethod): [string, Method][] {
  return [['/etcdserverpb.Watch/Watch', watch]];
}
