/**
 * Lease requests on a member that does not lead. It asks the leader over its peer port, and retries until the leader
 * answers or the request times out. Renewals do not go through raft, so this is the only way.
 *
 * Renewals go in batches if the leader has announced that it takes them. A batch is whatever has gathered while the
 * previous ones were in flight. Otherwise each question is a request of etcd's `leasehttp`.
 *
 * A question is asked again when its latest request fails, when that request is overdue, and when the leader changes.
 * The first answer from the current leader counts, however late, so a slow leader gets as long as in etcd.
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
/** Unlike etcd, we reuse connections, and one that has lost packets stays silent for seconds after the network is back. */
const overdueMs = 2000;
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
abstract class LeaderRequest<Waiter extends RenewWaiter | TimeToLiveWaiter = RenewWaiter | TimeToLiveWaiter> {
  abstract readonly path: string;
  abstract readonly body: Bytes;
  askAtMs = 0;
  isSettled = false;
  readonly #waiter: Waiter;

  constructor(
    readonly id: LeaseId,
    readonly untilMs: number,
    waiter: Waiter,
  ) {
    this.#waiter = waiter;
  }

  /** Returns the waiter, who must then get its result. */
  settle(): Waiter {
    this.isSettled = true;
    return this.#waiter;
  }

  abstract askHere(lessor: LeaderLessor): void;
  /** Delivers the answer. Returns false if the body does not answer this question. */
  abstract deliver(body: Bytes): boolean;
  abstract noSuchLease(): void;
}

class Renewal extends LeaderRequest<RenewWaiter> {
  readonly path = leasesPath;
  /** The leader could not answer it in a batch. */
  isAlone = false;

  get body(): Bytes {
    return toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: this.id }));
  }

  askHere(lessor: LeaderLessor): void {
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

  askHere(lessor: LeaderLessor): void {
    lessor.timeToLive(this.id, this.withKeys, this.settle());
  }

  deliver(body: Bytes): boolean {
    const answer = readInternalTimeToLive(body);
    if (answer?.id !== this.id) return false;
    const { ttlSeconds, grantedSeconds, keys } = answer;
    this.settle().answered({ ttlSeconds, grantedSeconds, keys });
    return true;
  }

  noSuchLease(): void {
    this.settle().answered(noSuchLease);
  }
}

/** One HTTP request. */
interface Attempt {
  readonly to: MemberId;
  readonly sentMs: number;
  readonly questions: readonly LeaderRequest[];
}

export class PeerLessor implements LeaderLessor {
  readonly #parts: PeerLessorParts;
  readonly #retries: Task;
  #own: LeaderLessor | undefined;
  /** Questions that pause before their next attempt. */
  #waiting: LeaderRequest[] = [];
  /** The requests in flight that have not been repeated. */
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

  /** Called once per heartbeat interval. It retries too, because long tasks are paused while a snapshot is installed. */
  tick(): void {
    const { member } = this.#parts;
    this.#askDue(member.nowMs());
    const isObsolete = ({ to, sentMs }: Attempt) => to !== member.leader || member.nowMs() - sentMs >= overdueMs;
    const obsolete = [...this.#asking, ...this.#batches].filter(isObsolete);
    if (obsolete.length === 0 || member.leader === noMember) return;
    for (const attempt of obsolete) if (!this.#asking.delete(attempt)) this.#batches.delete(attempt);
    this.#askAll([...obsolete.flatMap(({ questions }) => questions), ...this.#gathered.splice(0)]);
    this.#askQueued();
  }

  /** Retries the questions whose pause is over. */
  #askDue(nowMs: number): void {
    const due = this.#waiting.filter(({ askAtMs }) => askAtMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ askAtMs }) => askAtMs > nowMs);
    this.#askAll(due);
    this.#expireQueued(nowMs);
  }

  *#retry(): Slices {
    for (let restMs = untilWoken; ; ) {
      const nowMs: number = yield restMs;
      this.#askDue(nowMs);
      restMs = (this.#queued[0]?.untilMs ?? untilWoken) - nowMs;
      for (const { askAtMs } of this.#waiting) restMs = Math.min(restMs, askAtMs - nowMs);
    }
  }

  #untilMs(): number {
    return this.#parts.member.nowMs() + this.#parts.requestTimeoutMs;
  }

  #ask(question: LeaderRequest): void {
    if (question.isSettled) return;
    const { member, peers, leadsHere } = this.#parts;
    const { leader, memberId } = member;
    const leftMs = question.untilMs - member.nowMs();
    if (leftMs <= 0) return question.settle().failed(leader === noMember ? 'noLeader' : 'timeout');
    if (leader === memberId && this.#own !== undefined && leadsHere()) return question.askHere(this.#own);
    if (leader === noMember || leader === memberId) return this.#askLater(question);
    if (question instanceof Renewal && !question.isAlone && peers.supports(leader, 'lease-batches')) {
      this.#gathered.push(question);
      return this.#sendBatches();
    }
    if (this.#asking.size === askingMax) return this.#queue(question);
    this.#post(this.#asking, [question], question, (answer, isLatest) => {
      this.#askQueued();
      if (question.isSettled) return;
      if (answer?.status === notFound && text(answer.body).trim() === leaseNotFound) question.noSuchLease();
      else if ((answer?.status !== ok || !question.deliver(answer.body)) && isLatest) this.#askLater(question);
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
      this.#post(this.#batches, renewals, { path: leaseBatchPath, body }, (answer, isLatest) => {
        // Each response lets its client send another renewal.
        this.#isGathering = true;
        this.#takeBatch(renewals, answer, isLatest);
        // The leader may have changed since these were gathered.
        this.#askAll(this.#gathered.splice(0));
      });
    }
  }

  #takeBatch(renewals: readonly Renewal[], answer: PeerAnswer | undefined, isLatest: boolean): void {
    const decoded = answer?.status === ok ? decodeLeaseBatch(answer.body) : undefined;
    const seconds = decoded?.length === renewals.length ? decoded : [];
    for (const [at, renewal] of renewals.entries()) {
      const ttlSeconds = seconds[at];
      const isAnswered = ttlSeconds !== undefined && ttlSeconds >= 0n;
      if (renewal.isSettled || !(isAnswered || isLatest)) continue;
      if (isAnswered) renewal.settle().renewed(Number(ttlSeconds));
      else if (ttlSeconds === undefined && answer?.status !== notFound) this.#askLater(renewal);
      else {
        renewal.isAlone = true;
        this.#ask(renewal);
      }
    }
  }

  /** The request counts in `inFlight` until it has ended or is repeated. */
  #post(
    inFlight: Set<Attempt>,
    questions: readonly LeaderRequest[],
    { path, body }: Pick<LeaderRequest, 'path' | 'body'>,
    answered: (answer: PeerAnswer | undefined, isLatest: boolean) => void,
  ): void {
    const { member, peers } = this.#parts;
    const leftMs = questions.reduce((latest, { untilMs }) => Math.max(latest, untilMs), 0) - member.nowMs();
    const timeoutMs = Math.max(1, leftMs);
    const attempt = { to: member.leader, sentMs: member.nowMs(), questions };
    inFlight.add(attempt);
    const headers = { 'Content-Type': leaseBodyType };
    peers.ask(attempt.to, { method: 'POST', path, headers, body, timeoutMs }, (answer) => {
      const isLatest = inFlight.delete(attempt);
      if (isLatest || attempt.to === member.leader) answered(answer, isLatest);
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
