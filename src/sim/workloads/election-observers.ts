/** Clients that query or observe an election. Any leader that they see must have led since their request. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import { LeaderRequestSchema, LeaderResponseSchema } from '../../gen/v3electionpb/v3election_pb.js';
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { assert } from '../checkers/checker.js';
import type { LockQueue } from '../checkers/lock-queue.js';
import type { SimCall } from '../clients/calls.js';
import { revisionOf } from '../clients/kv-client.js';
import type { SimHost } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import type { Workload } from './workload.js';

interface Observer {
  readonly host: SimHost;
  readonly call: SimCall;
  readonly floor: number;
  read: number;
}

export class ElectionObservers implements Workload {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #queue: LockQueue;
  readonly #request: Bytes;
  readonly #observers = new Set<Observer>();

  constructor(cluster: SimCluster, queue: LockQueue) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    this.#queue = queue;
    this.#request = toBinary(LeaderRequestSchema, create(LeaderRequestSchema, { name: utf8(queue.name) }));
    cluster.every(400, () => this.#observe());
    for (let pollers = 2; pollers > 0; pollers--) this.#query();
  }

  poll(host: SimHost): void {
    for (const observer of this.#observers) {
      const { call, floor } = observer;
      if (observer.host !== host) continue;
      while (observer.read < call.sent.length) this.#check(call.sent[observer.read++], floor);
      if (call.ended) this.#observers.delete(observer);
    }
  }

  leave(host: SimHost): void {
    for (const observer of this.#observers) if (observer.host === host) this.#observers.delete(observer);
  }

  /** Repeats the query a few turns after each response. */
  #query(): void {
    const { clients, checker, schedule, plan, healing } = this.#cluster;
    const { revisionMin } = checker;
    const host = this.#cluster.randomHost(this.#random);
    const scheduleNext = () =>
      schedule.after(this.#random.below(plan.turnMs > 0 ? 2 * plan.turnMs : 200), () => this.#query());
    if (healing) return;
    if (host === undefined) return schedule.after(100, scheduleNext);
    const onResponse = ({ status, sent }: SimCall) => {
      if (status?.code === grpcCode.ok) this.#check(sent[0], revisionMin);
      else if (status?.text === errors.electionNoLeader.text) this.#checkLeader(undefined, revisionMin);
    };
    clients.exchange.send('/v3electionpb.Election/Leader', this.#request, onResponse, { host, ended: scheduleNext });
  }

  #observe(): void {
    const { clients, checker, schedule } = this.#cluster;
    const host = this.#cluster.randomHost(this.#random);
    if (host === undefined) return;
    const call = clients.exchange.open(host, '/v3electionpb.Election/Observe', {});
    const observer = { host, call, floor: checker.revisionMin, read: 0 };
    this.#observers.add(observer);
    call.write(this.#request);
    schedule.after(this.#random.below(2000), () => this.#observers.delete(observer) && call.cancel());
  }

  #check(response: Bytes | undefined, floor: number): void {
    const reply = fromBinary(LeaderResponseSchema, response ?? noBytes);
    this.#cluster.checker.checkRevision(revisionOf(reply), floor);
    this.#checkLeader(text(reply.kv?.key ?? noBytes), floor);
  }

  #checkLeader(key: string | undefined, floor: number): void {
    this.#cluster.counts.leadersNamed++;
    assert(
      this.#queue.heldSince(key, floor),
      () => `an election names ${key ?? 'nobody'}, who has not led since ${floor}`,
    );
  }
}
