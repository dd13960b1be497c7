/**
 * Forwards a follower's lease requests to the leader's peer port, and retries until the leader responds or the request
 * times out. Renewals do not go through raft, so they need this separate path.
 *
 * Renewals go in batches if the leader supports that. A batch is whatever has accumulated while the previous ones were
 * in flight. Otherwise each one is a separate request of etcd's `leasehttp`.
 *
 * A request is resent when its latest attempt fails or is overdue, and when the leader changes. The first response from
 * the current leader counts, however late, so a slow leader gets as long as in etcd.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { type Bytes, text } from '../../base/bytes.js';
import { type LeaseId, type MemberId, noMember } from '../../base/ids.js';
import { type Slices, type Task, type TaskQueue, untilWoken } from '../../base/tasks/task-queue.js';
import {
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  LeaseTimeToLiveRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalRequestSchema } from '../../gen/leasepb/lease_pb.js';
import { type LeaderLessor, noSuchLease, type RenewWaiter, type TimeToLiveWaiter } from '../../lease/lessor.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { readInternalTimeToLive } from '../../wire/messages/lease-time-to-live.js';
import { decodeLeaseBatch, encodeLeaseBatch, leaseBatchMax, leaseBatchPath } from '../../wire/peer/lease-batch.js';
import type { MemberApi } from '../ports/member-api.js';
import type { PeerResponse, Peers } from '../ports/peers.js';

/** Paths on the peer port, and the content type of their bodies. */
export const leasesPath = '/leases';
export const leasesInternalPath = '/leases/internal';
export const leaseBodyType = 'application/protobuf';
/** The body of status 404 for a missing lease. An unknown route, or a proxy, responds with that status too. */
export const leaseNotFound = 'lease not found';

const retryDelayMs = 50;
/**
 * Unlike etcd, we reuse connections. After a short network outage, a request on one waits for TCP's backoff, which can
 * take longer than the lease has left. So it is sent again after this long, while the first attempt stays open.
 */
const resendAfterMs = 2000;
/** Limit on the unbatched requests in flight, because each is a separate HTTP request. The others are queued. */
const inFlightMax = 256;
const batchesMax = 4;
const ok = 200;
const notFound = 404;

export interface PeerLessorDeps {
  readonly member: Pick<MemberApi, 'leader' | 'memberId' | 'nowMs'>;
  readonly peers: Pick<Peers, 'request' | 'supports'>;
  readonly taskQueue: TaskQueue;
  readonly requestTimeoutMs: number;
  /** Whether this member leads, and therefore tracks when leases expire. */
  isPrimary(): boolean;
}

/** A lease request that only the leader can serve. */
abstract class LeaderRequest<Waiter extends RenewWaiter | TimeToLiveWaiter = RenewWaiter | TimeToLiveWaiter> {
  abstract readonly path: string;
  abstract readonly body: Bytes;
  retryAtMs = 0;
  isSettled = false;
  readonly #waiter: Waiter;

  constructor(
    readonly id: LeaseId,
    readonly untilMs: number,
    waiter: Waiter,
  ) {
    this.#waiter = waiter;
  }

  /** Marks the request as settled and returns its waiter. The caller must deliver the result. */
  settle(): Waiter {
    this.isSettled = true;
    return this.#waiter;
  }

  abstract runLocally(lessor: LeaderLessor): void;
  /** Delivers the response. Returns false if `body` is not a response to this request. */
  abstract deliver(body: Bytes): boolean;
  abstract noSuchLease(): void;
}

class Renewal extends LeaderRequest<RenewWaiter> {
  readonly path = leasesPath;
  /** Send this renewal on its own, because the leader could not serve it in a batch. */
  skipsBatch = false;

  get body(): Bytes {
    return toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: this.id }));
  }

  runLocally(lessor: LeaderLessor): void {
    lessor.renew(this.id, this.settle());
  }

  deliver(body: Bytes): boolean {
    const decoded = decodeGenerated(LeaseKeepAliveResponseSchema, body, 0, body.length);
    if (!decoded.ok || decoded.message.ID !== this.id) return false;
    this.settle().renewed(Number(decoded.message.TTL));
    return true;
  }

  noSuchLease(): void {
    this.settle().renewed(0);
  }
}

class TimeToLiveRequest extends LeaderRequest<TimeToLiveWaiter> {
  readonly path = leasesInternalPath;
  readonly body: Bytes;

  constructor(
    id: LeaseId,
    untilMs: number,
    readonly withKeys: boolean,
    waiter: TimeToLiveWaiter,
  ) {
    super(id, untilMs, waiter);
    const LeaseTimeToLiveRequest = create(LeaseTimeToLiveRequestSchema, { ID: id, keys: withKeys });
    this.body = toBinary(LeaseInternalRequestSchema, create(LeaseInternalRequestSchema, { LeaseTimeToLiveRequest }));
  }

  runLocally(lessor: LeaderLessor): void {
    lessor.timeToLive(this.id, this.withKeys, this.settle());
  }

  deliver(body: Bytes): boolean {
    const response = readInternalTimeToLive(body);
    if (response?.id !== this.id) return false;
    const { ttlSeconds, grantedSeconds, keys } = response;
    this.settle().resolved({ ttlSeconds, grantedSeconds, keys });
    return true;
  }

  noSuchLease(): void {
    this.settle().resolved(noSuchLease);
  }
}

/** One HTTP request. */
interface Attempt {
  readonly to: MemberId;
  readonly sentMs: number;
  readonly requests: readonly LeaderRequest[];
}

export class PeerLessor implements LeaderLessor {
  readonly #deps: PeerLessorDeps;
  readonly #retries: Task;
  #localLessor: LeaderLessor | undefined;
  /** Requests that wait for their next attempt. */
  #delayed: LeaderRequest[] = [];
  /** The attempts in flight that have not been superseded by a retry. */
  readonly #inFlight = new Set<Attempt>();
  readonly #batches = new Set<Attempt>();
  /** Renewals for the next batch. */
  readonly #nextBatch: Renewal[] = [];
  /** True while renewals are being collected, so that no partial batch is sent yet. */
  #isBatching = false;
  /** Requests that wait until fewer are in flight, in the order of their arrival. */
  #queued: LeaderRequest[] = [];

  constructor(deps: PeerLessorDeps) {
    this.#deps = deps;
    this.#retries = deps.taskQueue.start(this.#retry());
  }

  /** Sets the lessor that serves the requests if this member becomes the leader. */
  setLocalLessor(lessor: LeaderLessor): void {
    this.#localLessor = lessor;
  }

  get lacksBatchRenewal(): boolean {
    const { member, peers } = this.#deps;
    return member.leader !== member.memberId && !peers.supports(member.leader, 'lease-batches');
  }

  renew(id: LeaseId, waiter: RenewWaiter): void {
    this.#send(new Renewal(id, this.#untilMs(), waiter));
  }

  timeToLive(id: LeaseId, withKeys: boolean, waiter: TimeToLiveWaiter): void {
    this.#send(new TimeToLiveRequest(id, this.#untilMs(), withKeys, waiter));
  }

  /** Resends overdue requests, every heartbeat. Also runs due retries, because `#retries` pauses during a restore. */
  tick(): void {
    const { member } = this.#deps;
    this.#retryDue(member.nowMs());
    const isObsolete = ({ to, sentMs }: Attempt) => to !== member.leader || member.nowMs() - sentMs >= resendAfterMs;
    const obsolete = [...this.#inFlight, ...this.#batches].filter(isObsolete);
    if (obsolete.length === 0 || member.leader === noMember) return;
    for (const attempt of obsolete) if (!this.#inFlight.delete(attempt)) this.#batches.delete(attempt);
    this.#sendAll([...obsolete.flatMap(({ requests }) => requests), ...this.#nextBatch.splice(0)]);
    this.#sendQueued();
  }

  #retryDue(nowMs: number): void {
    const due = this.#delayed.filter(({ retryAtMs }) => retryAtMs <= nowMs);
    this.#delayed = this.#delayed.filter(({ retryAtMs }) => retryAtMs > nowMs);
    this.#sendAll(due);
    this.#expireQueued(nowMs);
  }

  *#retry(): Slices {
    for (let sleepMs = untilWoken; ;) {
      const nowMs: number = yield sleepMs;
      this.#retryDue(nowMs);
      sleepMs = (this.#queued[0]?.untilMs ?? untilWoken) - nowMs;
      for (const { retryAtMs } of this.#delayed) sleepMs = Math.min(sleepMs, retryAtMs - nowMs);
    }
  }

  #untilMs(): number {
    return this.#deps.member.nowMs() + this.#deps.requestTimeoutMs;
  }

  #send(request: LeaderRequest): void {
    if (request.isSettled) return;
    const { member, peers, isPrimary } = this.#deps;
    const { leader, memberId } = member;
    const leftMs = request.untilMs - member.nowMs();
    if (leftMs <= 0) return request.settle().failed(leader === noMember ? 'noLeader' : 'timeout');
    if (leader === memberId) {
      // A new leader tracks leases only once it has applied the first entry of its term.
      if (this.#localLessor !== undefined && isPrimary()) return request.runLocally(this.#localLessor);
      return this.#retryLater(request);
    }
    if (leader === noMember) return this.#retryLater(request);
    const isBatchable = request instanceof Renewal && !request.skipsBatch;
    if (isBatchable && peers.supports(leader, 'lease-batches')) {
      this.#nextBatch.push(request);
      return this.#sendBatches();
    }
    if (this.#inFlight.size === inFlightMax) return this.#queue(request);
    this.#post(this.#inFlight, [request], request, (response, isLatest) => {
      this.#sendQueued();
      if (request.isSettled) return;
      if (response?.status === notFound && text(response.body).trim() === leaseNotFound) return request.noSuchLease();
      const isDelivered = response?.status === ok && request.deliver(response.body);
      // The failure of an attempt that has already been retried must not cause a second retry.
      if (!isDelivered && isLatest) this.#retryLater(request);
    });
  }

  #sendAll(requests: readonly LeaderRequest[]): void {
    this.#isBatching = true;
    for (const request of requests) this.#send(request);
    this.#isBatching = false;
    this.#sendBatches();
  }

  get #maySendBatch(): boolean {
    return !this.#isBatching && this.#batches.size < batchesMax;
  }

  #sendBatches(): void {
    while (this.#nextBatch.length > 0 && this.#maySendBatch) {
      const renewals = this.#nextBatch.splice(0, leaseBatchMax);
      const body = encodeLeaseBatch(renewals.map(({ id }) => id));
      this.#post(this.#batches, renewals, { path: leaseBatchPath, body }, (response, isLatest) => {
        // Delivering a result may trigger the client's next renewal, so collect those into one batch.
        this.#isBatching = true;
        this.#onBatchResponse(renewals, response, isLatest);
        // The leader may have changed since these were queued.
        this.#sendAll(this.#nextBatch.splice(0));
      });
    }
  }

  #onBatchResponse(renewals: readonly Renewal[], response: PeerResponse | undefined, isLatest: boolean): void {
    const decoded = response?.status === ok ? decodeLeaseBatch(response.body) : undefined;
    const seconds = decoded?.length === renewals.length ? decoded : [];
    for (const [at, renewal] of renewals.entries()) {
      const ttlSeconds = seconds[at];
      const hasResult = ttlSeconds !== undefined && ttlSeconds >= 0n;
      const isAlreadyRetried = !hasResult && !isLatest;
      if (renewal.isSettled || isAlreadyRetried) continue;
      if (hasResult) renewal.settle().renewed(Number(ttlSeconds));
      else if (ttlSeconds === undefined && response?.status !== notFound) this.#retryLater(renewal);
      else {
        renewal.skipsBatch = true;
        this.#send(renewal);
      }
    }
  }

  /** Sends one HTTP request, which stays in `inFlight` until it ends or is retried. */
  #post(
    inFlight: Set<Attempt>,
    requests: readonly LeaderRequest[],
    { path, body }: Pick<LeaderRequest, 'path' | 'body'>,
    onResponse: (response: PeerResponse | undefined, isLatest: boolean) => void,
  ): void {
    const { member, peers } = this.#deps;
    const leftMs = requests.reduce((latest, { untilMs }) => Math.max(latest, untilMs), 0) - member.nowMs();
    const timeoutMs = Math.max(1, leftMs);
    const attempt = { to: member.leader, sentMs: member.nowMs(), requests };
    inFlight.add(attempt);
    const headers = { 'Content-Type': leaseBodyType };
    peers.request(attempt.to, { method: 'POST', path, headers, body, timeoutMs }, (response) => {
      const isLatest = inFlight.delete(attempt);
      if (isLatest || attempt.to === member.leader) onResponse(response, isLatest);
    });
  }

  #queue(request: LeaderRequest): void {
    this.#queued.push(request);
    if (this.#queued.length === 1) this.#retries.wake();
  }

  #sendQueued(): void {
    while (this.#inFlight.size < inFlightMax) {
      const request = this.#queued.shift();
      if (request === undefined) return;
      this.#send(request);
    }
  }

  /**
   * Fails queued requests that are past their deadline. Checks only the head, which is usually the oldest, so a retried
   * request may time out late.
   */
  #expireQueued(nowMs: number): void {
    while (this.#queued[0] !== undefined && this.#queued[0].untilMs <= nowMs) {
      const request = this.#queued.shift();
      if (request !== undefined) this.#send(request);
    }
  }

  #retryLater(request: LeaderRequest): void {
    const { member } = this.#deps;
    request.retryAtMs = Math.min(member.nowMs() + retryDelayMs, request.untilMs);
    this.#delayed.push(request);
    this.#retries.wake();
  }
}
