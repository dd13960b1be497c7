/**
 * Clients that compete for a lock, or in an election, through the server's Lock and Election services. Each takes a new
 * lease, calls until it holds the name, and releases it. Some give up on a call, and repeat it with the same lease.
 *
 *     a caller that is told that it holds the name     had the oldest key at some time during its call
 *     from then on                                     keeps it, until it releases the name or its lease ends
 *
 * That holds although a member may learn of a cancellation late, when the retry at another member has already won.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { noBytes, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import {
  CampaignRequestSchema,
  CampaignResponseSchema,
  ResignRequestSchema,
} from '../../gen/v3electionpb/v3election_pb.js';
import { LockRequestSchema, UnlockRequestSchema } from '../../gen/v3lockpb/v3lock_pb.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { assert } from '../checkers/checker.js';
import type { LockQueue } from '../checkers/lock-queue.js';
import type { Wait } from '../checkers/waits.js';
import { checkIdentified } from '../clients/exchange.js';
import type { SimHost } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import type { Workload } from './workload.js';

/** How a name is acquired and released. Each function returns a path and a request. */
interface Service {
  acquire(name: string, lease: bigint, attempt: number): [string, Uint8Array];
  release(key: string, acquireResponse: Uint8Array): [string, Uint8Array];
}

export const lockService: Service = {
  acquire: (name, lease) => [
    '/v3lockpb.Lock/Lock',
    toBinary(LockRequestSchema, create(LockRequestSchema, { name: utf8(name), lease })),
  ],
  release: (key) => [
    '/v3lockpb.Lock/Unlock',
    toBinary(UnlockRequestSchema, create(UnlockRequestSchema, { key: utf8(key) })),
  ],
};

export const electionService: Service = {
  acquire: (name, lease, attempt) => [
    '/v3electionpb.Election/Campaign',
    toBinary(
      CampaignRequestSchema,
      create(CampaignRequestSchema, { name: utf8(name), lease, value: utf8(`${attempt}`) }),
    ),
  ],
  release(_key, acquireResponse) {
    const { leader } = fromBinary(CampaignResponseSchema, acquireResponse);
    const request = create(ResignRequestSchema, leader && { leader });
    return ['/v3electionpb.Election/Resign', toBinary(ResignRequestSchema, request)];
  },
};

const leaseSeconds = 5;

/** One client, from the grant of its lease until it releases the name. */
interface Contender {
  readonly lease: bigint;
  readonly key: string;
  attempt: Attempt | undefined;
  isHolder: boolean;
}

interface Attempt {
  readonly host: SimHost;
  readonly floor: number;
  readonly sinceMs: number;
  /** Undefined until the member receives the call. */
  call?: RecordingCall;
}

export class Contenders implements Workload {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #queue: LockQueue;
  readonly #service: Service;
  readonly #contenders = new Set<Contender>();
  #attempts = 0;

  constructor(cluster: SimCluster, queue: LockQueue, service: Service) {
    const random = cluster.random.fork();
    this.#cluster = cluster;
    this.#random = random;
    this.#queue = queue;
    this.#service = service;
    // Clients often come in a group, as after the start of a deployment.
    const contendersMax = random.pick([0, 0, 2]);
    cluster.every(random.pick([100, 300]), () => {
      if (this.#contenders.size > contendersMax) return;
      for (let count = 1 + random.below(4); count > 0; count--) this.#addContender();
    });
  }

  poll(host: SimHost): void {
    for (const contender of this.#contenders) {
      const { attempt } = contender;
      if (attempt?.host === host && attempt.call?.ended === true) this.#onResponse(contender, attempt, attempt.call);
      if (!contender.isHolder || !this.#hasLease(contender)) continue;
      const { key } = this.#queue.current;
      assert(key === contender.key, () => `${contender.key} was granted and not released, but the holder is ${key}`);
    }
  }

  leave(host: SimHost): void {
    for (const contender of this.#contenders) if (contender.attempt?.host === host) this.#retry(contender);
  }

  *waits(): Iterable<Wait> {
    const { checker, nowMs } = this.#cluster;
    const { key, revision } = this.#queue.current;
    for (const { attempt, ...contender } of this.#contenders) {
      if (attempt === undefined) continue;
      const dueMs = contender.key === key ? Math.max(attempt.sinceMs, checker.appliedMsOf(revision)) : nowMs;
      yield { what: `the next holder of ${this.#queue.name}`, sinceMs: dueMs };
    }
  }

  #hasLease({ lease }: Contender): boolean {
    return this.#cluster.checker.model.leases.has(lease);
  }

  #addContender(): void {
    const { clients, schedule } = this.#cluster;
    const host = this.#cluster.randomHost(this.#random);
    if (host === undefined) return;
    // Randomize the high bits, so that keys do not sort in creation order.
    const lease = (BigInt(1 + this.#random.below(255)) << 32n) + BigInt(clients.exchange.number);
    const key = `${this.#queue.name}/${lease.toString(16)}`;
    const contender = { lease, key, attempt: undefined, isHolder: false };
    this.#contenders.add(contender);
    clients.leases.grant(lease, leaseSeconds, { host, ended: () => schedule.after(0, () => this.#acquire(contender)) });
  }

  #acquire(contender: Contender): void {
    const cluster = this.#cluster;
    const random = this.#random;
    const host = cluster.randomHost(random);
    if (host === undefined || cluster.healing || !this.#hasLease(contender))
      return void this.#contenders.delete(contender);
    const attempt: Attempt = { host, floor: cluster.checker.revisionMin, sinceMs: cluster.nowMs };
    const [path, request] = this.#service.acquire(this.#queue.name, contender.lease, ++this.#attempts >> 2);
    contender.attempt = attempt;
    cluster.enter(host, () => {
      attempt.call = host.call(path);
      attempt.call.write(request);
    });
    // Some clients cancel early, to race with the commit of their entry.
    const isHasty = cluster.plan.givesUpEarly && random.oneIn(3);
    const timeoutMs = isHasty ? random.below(5 + 4 * cluster.plan.turnMs) : cluster.clients.exchange.randomTimeoutMs();
    if (Number.isFinite(timeoutMs)) cluster.schedule.after(timeoutMs, () => this.#giveUp(contender, attempt));
  }

  #giveUp(contender: Contender, attempt: Attempt): void {
    if (contender.attempt !== attempt) return;
    const { host } = attempt;
    this.#retry(contender);
    const cancel = () => this.#cluster.enter(host, () => attempt.call?.ended === false && attempt.call.cancel());
    // A paused member or a lost packet delays the cancellation.
    const isLate = this.#cluster.plan.givesUpEarly && this.#random.oneIn(2);
    if (isLate) this.#cluster.schedule.after(this.#random.below(this.#random.pick([20, 300, 1000])), cancel);
    else cancel();
  }

  #retry(contender: Contender): void {
    contender.attempt = undefined;
    this.#cluster.schedule.after(this.#random.below(this.#random.pick([1, 1, 50])), () => this.#acquire(contender));
  }

  #onResponse(contender: Contender, { floor }: Attempt, call: RecordingCall): void {
    const { clients, schedule, counts } = this.#cluster;
    const { key } = contender;
    checkIdentified(call);
    if (call.status?.code !== grpcCode.ok) return this.#retry(contender);
    assert(this.#queue.heldSince(key, floor), () => `${key} is granted, but was never the oldest key since ${floor}`);
    counts.locksGranted++;
    contender.attempt = undefined;
    contender.isHolder = true;
    schedule.after(this.#random.below(this.#random.pick([20, 100, 300])), () => {
      this.#contenders.delete(contender);
      const [path, request] = this.#service.release(key, call.sent[0] ?? noBytes);
      clients.exchange.send(path, request, checkIdentified, { host: this.#cluster.randomHost(this.#random) });
    });
  }
}
