/**
 * Lease requests on a member that does not lead. It asks the leader over its peer port, and retries until the leader
 * answers or the request times out. Renewals do not go through raft, so this is the only way.
 *
 * Renewals go in batches if the leader has announced that it takes them. A batch is whatever has gathered while the
 * previous ones were in flight. Otherwise each question is a request of etcd's `leasehttp`. After any result but an
 * answer or "lease not found", and as soon as the leader changes, the member that leads by then is asked.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { type Bytes, text } from '../../base/bytes.js';
import { type LeaseId, type MemberId, noMember } from '../../base/ids.js';
import { type Slices, type Task, type TaskQueue, untilWoken } from '../../base/task-queue.js';
import {
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  LeaseTimeToLiveRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalRequestSchema } from '../../gen/leasepb/lease_pb.js';
import { type LeaderLessor, noSuchLease, type RenewWaiter, type TimeToLiveWaiter } from '../../lease/lessor.js';
import type { ErrorName } from '../../wire/errors.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { readInternalTimeToLive } from '../../wire/messages/lease-time-to-live.js';
import { decodeLeaseBatch, encodeLeaseBatch, leaseBatchMax, leaseBatchPath } from '../../wire/peer/lease-batch.js';
import type { MemberApi } from '../ports/member-api.js';
import type { PeerAnswer, Peers } from '../ports/peers.js';

/** Paths on the peer port, and the content type of their bodies. */
export const leasesPath = '/leases';
export const leasesInternalPath = '/leases/internal';
export const leaseBodyType = 'application/protobuf';
/** The body of status 404 for a missing lease. An unknown route, or a proxy, responds with that status too. */
export const leaseNotFound = 'lease not found';

const pauseMs = 50;
/** Limit on the questions in flight, because each is an HTTP request of its own. The others are queued. */
const askingMax = 256;
const batchesMax = 4;
const ok = 200;
const notFound = 404;

export interface PeerLessorParts {
  readonly member: Pick<MemberApi, 'leader' | 'memberId' | 'nowMs'>;
  readonly peers: Pick<Peers, 'ask' | 'supports'>;
  readonly taskQueue: TaskQueue;
  readonly requestTimeoutMs: number;
  /** Whether this member leads, and therefore tracks when leases expire. */
  leadsHere(): boolean;
}

/** A question for the leader. */
abstract class LeaderRequest {
  abstract readonly path: string;
  abstract readonly body: Bytes;
  askAtMs = 0;

  constructor(
    readonly id: LeaseId,
    readonly untilMs: number,
  ) {}

  abstract askHere(lessor: LeaderLessor): void;
  /** Delivers the answer. Returns false if the body does not answer this question. */
  abstract deliver(body: Bytes): boolean;
  abstract noSuchLease(): void;
  abstract failed(error: ErrorName): void;
}

class Renewal extends LeaderRequest {
  readonly path = leasesPath;
  /** The leader could not answer it in a batch. */
  isAlone = false;

  constructor(
    id: LeaseId,
    untilMs: number,
    readonly waiter: RenewWaiter,
  ) {
    super(id, untilMs);
  }

  get body(): Bytes {
    return toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: this.id }));
  }

  askHere(lessor: LeaderLessor): void {
    lessor.renew(this.id, this.waiter);
  }

  deliver(body: Bytes): boolean {
    const decoded = decodeGenerated(LeaseKeepAliveResponseSchema, body, 0, body.length);
    if (!decoded.ok || decoded.message.ID !== this.id) return false;
    this.waiter.renewed(Number(decoded.message.TTL));
    return true;
  }

  noSuchLease(): void {
    this.waiter.renewed(0);
  }

  failed(error: ErrorName): void {
    this.waiter.failed(error);
  }
}

class TimeToLiveRequest extends LeaderRequest {
  readonly path = leasesInternalPath;
  readonly body: Bytes;

  constructor(
    id: LeaseId,
    untilMs: number,
    readonly withKeys: boolean,
    readonly waiter: TimeToLiveWaiter,
  ) {
    super(id, untilMs);
    const LeaseTimeToLiveRequest = create(LeaseTimeToLiveRequestSchema, { ID: id, keys: withKeys });
    this.body = toBinary(LeaseInternalRequestSchema, create(LeaseInternalRequestSchema, { LeaseTimeToLiveRequest }));
  }

  askHere(lessor: LeaderLessor): void {
    lessor.timeToLive(this.id, this.withKeys, this.waiter);
  }

  deliver(body: Bytes): boolean {
    const answer = readInternalTimeToLive(body);
    if (answer?.id !== this.id) return false;
    const { ttlSeconds, grantedSeconds, keys } = answer;
    this.waiter.answered({ ttlSeconds, grantedSeconds, keys });
    return true;
  }

  noSuchLease(): void {
    this.waiter.answered(noSuchLease);
  }

  failed(error: ErrorName): void {
    this.waiter.failed(error);
  }
}

/** One HTTP request. */
interface Attempt {
  readonly to: MemberId;
  readonly questions: readonly LeaderRequest[];
}

export class PeerLessor implements LeaderLessor {
  readonly #parts: PeerLessorParts;
  readonly #retries: Task;
  #own: LeaderLessor | undefined;
  /** Questions that pause before their next attempt. */
  #waiting: LeaderRequest[] = [];
  /** The requests in flight. */
  readonly #asking = new Set<Attempt>();
  readonly #batches = new Set<Attempt>();
  /** Renewals for the next batch. */
  readonly #gathered: Renewal[] = [];
  /** True while more renewals are about to follow. */
  #isGathering = false;
  /** Questions that wait until fewer are in flight, in the order of their arrival. */
  #queued: LeaderRequest[] = [];

  constructor(parts: PeerLessorParts) {
    this.#parts = parts;
    this.#retries = parts.taskQueue.start(this.#retry());
  }

  /** Sets the lessor that answers the questions if this member becomes the leader. */
  answerHere(lessor: LeaderLessor): void {
    this.#own = lessor;
  }

  get renewsSingly(): boolean {
    const { member, peers } = this.#parts;
    return member.leader !== member.memberId && !peers.supports(member.leader, 'lease-batches');
  }

  renew(id: LeaseId, waiter: RenewWaiter): void {
    this.#ask(new Renewal(id, this.#untilMs(), waiter));
  }

  timeToLive(id: LeaseId, withKeys: boolean, waiter: TimeToLiveWaiter): void {
    this.#ask(new TimeToLiveRequest(id, this.#untilMs(), withKeys, waiter));
  }

  /** Called once per heartbeat interval. A former leader may hang, so its answers are not awaited. */
  tick(): void {
    const { leader } = this.#parts.member;
    const obsolete = [...this.#asking, ...this.#batches].filter(({ to }) => to !== leader);
    if (obsolete.length === 0 || leader === noMember) return;
    for (const attempt of obsolete) if (!this.#asking.delete(attempt)) this.#batches.delete(attempt);
    this.#askAll([...obsolete.flatMap(({ questions }) => questions), ...this.#gathered.splice(0)]);
    this.#askQueued();
  }

  /** Retries the questions whose pause is over. */
  *#retry(): Slices {
    for (let restMs = untilWoken; ; ) {
      const nowMs: number = yield restMs;
      const due = this.#waiting.filter(({ askAtMs }) => askAtMs <= nowMs);
      this.#waiting = this.#waiting.filter(({ askAtMs }) => askAtMs > nowMs);
      this.#askAll(due);
      this.#expireQueued(nowMs);
      restMs = (this.#queued[0]?.untilMs ?? untilWoken) - nowMs;
      for (const { askAtMs } of this.#waiting) restMs = Math.min(restMs, askAtMs - nowMs);
    }
  }

  #untilMs(): number {
    return this.#parts.member.nowMs() + this.#parts.requestTimeoutMs;
  }

  #ask(question: LeaderRequest): void {
    const { member, peers, leadsHere } = this.#parts;
    const { leader, memberId } = member;
    const leftMs = question.untilMs - member.nowMs();
    if (leftMs <= 0) return question.failed(leader === noMember ? 'noLeader' : 'timeout');
    if (leader === memberId && this.#own !== undefined && leadsHere()) return question.askHere(this.#own);
    if (leader === noMember || leader === memberId) return this.#askLater(question);
    if (question instanceof Renewal && !question.isAlone && peers.supports(leader, 'lease-batches')) {
      this.#gathered.push(question);
      return this.#sendBatches();
    }
    if (this.#asking.size === askingMax) return this.#queue(question);
    this.#post(this.#asking, [question], question, (answer) => {
      this.#askQueued();
      if (answer?.status === notFound && text(answer.body).trim() === leaseNotFound) question.noSuchLease();
      else if (answer?.status !== ok || !question.deliver(answer.body)) this.#askLater(question);
    });
  }

  #askAll(questions: readonly LeaderRequest[]): void {
    this.#isGathering = true;
    for (const question of questions) this.#ask(question);
    this.#isGathering = false;
    this.#sendBatches();
  }

  #sendBatches(): void {
    while (!this.#isGathering && this.#gathered.length > 0 && this.#batches.size < batchesMax) {
      const renewals = this.#gathered.splice(0, leaseBatchMax);
      const body = encodeLeaseBatch(renewals.map(({ id }) => id));
      this.#post(this.#batches, renewals, { path: leaseBatchPath, body }, (answer) => {
        // Each response lets its client send another renewal.
        this.#isGathering = true;
        this.#takeBatch(renewals, answer);
        // The leader may have changed since these were gathered.
        this.#askAll(this.#gathered.splice(0));
      });
    }
  }

  #takeBatch(renewals: readonly Renewal[], answer: PeerAnswer | undefined): void {
    const decoded = answer?.status === ok ? decodeLeaseBatch(answer.body) : undefined;
    const seconds = decoded?.length === renewals.length ? decoded : [];
    for (const [at, renewal] of renewals.entries()) {
      const ttlSeconds = seconds[at];
      if (ttlSeconds !== undefined && ttlSeconds >= 0n) renewal.waiter.renewed(Number(ttlSeconds));
      else if (ttlSeconds === undefined && answer?.status !== notFound) this.#askLater(renewal);
      else {
        renewal.isAlone = true;
        this.#ask(renewal);
      }
    }
  }

  /** The request counts in `inFlight` until it has ended. */
  #post(
    inFlight: Set<Attempt>,
    questions: readonly LeaderRequest[],
    { path, body }: Pick<LeaderRequest, 'path' | 'body'>,
    answered: (answer: PeerAnswer | undefined) => void,
  ): void {
    const { member, peers } = this.#parts;
    const leftMs = questions.reduce((latest, { untilMs }) => Math.max(latest, untilMs), 0) - member.nowMs();
    // As in etcd, a slow leader gets the request's whole time. `tick` turns to a new leader without waiting for that.
    const timeoutMs = Math.max(1, leftMs);
    const attempt = { to: member.leader, questions };
    inFlight.add(attempt);
    const headers = { 'Content-Type': leaseBodyType };
    peers.ask(attempt.to, { method: 'POST', path, headers, body, timeoutMs }, (answer) => {
      if (inFlight.delete(attempt)) answered(answer);
    });
  }

  #queue(question: LeaderRequest): void {
    this.#queued.push(question);
    if (this.#queued.length === 1) this.#retries.wake();
  }

  #askQueued(): void {
    while (this.#asking.size < askingMax) {
      const question = this.#queued.shift();
      if (question === undefined) return;
      this.#ask(question);
    }
  }

  /**
   * Only the head of the queue is checked, which is usually the oldest. A retried question may be older, but it fails
   * only when it reaches the head.
   */
  #expireQueued(nowMs: number): void {
    while (this.#queued[0] !== undefined && this.#queued[0].untilMs <= nowMs) {
      const question = this.#queued.shift();
      if (question !== undefined) this.#ask(question);
    }
  }

  #askLater(question: LeaderRequest): void {
    const { member } = this.#parts;
    question.askAtMs = Math.min(member.nowMs() + pauseMs, question.untilMs);
    this.#waiting.push(question);
    this.#retries.wake();
  }
}
