/**
 * Requests that take many turns, from clients that may stop reading for a while: large ranges and transactions, streams,
 * lists of leases, snapshots, hashes and defragmentation. Whatever happens meanwhile, an answer shows one state.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import {
  LeaseLeasesResponseSchema,
  RangeRequestSchema,
  type RangeResponse,
  RangeResponseSchema,
  RangeStreamResponseSchema,
  StatusResponseSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { rule } from '../checkers/checker.js';
import { checkLeaseList, isInternalLease } from '../checkers/lease-list.js';
import { answerLine } from '../checkers/model.js';
import { checkSavedSnapshot } from '../checkers/saved-snapshot.js';
import type { SimCall } from '../clients/calls.js';
import type { Answered } from '../clients/exchange.js';
import { revisionOf } from '../clients/kv-client.js';
import { op } from '../clients/random-client.js';
import type { SimHost } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import type { Workload } from './workload.js';

const everyKey = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export class LongRequests implements Workload {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #reads = [this.#range, this.#stream, this.#txn, this.#leases, this.#timeToLive, this.#status];
  readonly #upkeep = [this.#snapshot, this.#defragment, this.#hash];
  /** The processes that have a snapshot from their leader, and have yet to install it. */
  readonly #receiving = new WeakSet<SimHost>();

  constructor(cluster: SimCluster) {
    const random = cluster.random.fork();
    this.#cluster = cluster;
    this.#random = random;
    const askAny = (requests: readonly ((host: SimHost) => void)[]) => {
      const host = cluster.someHost(random);
      if (host !== undefined) random.pick(requests).call(this, host);
    };
    cluster.every(random.pick([100, 300]), () => askAny(this.#reads));
    cluster.every(random.pick([700, 2000]), () => askAny(this.#upkeep));
    cluster.every(1000, () => this.#stall(random.pick(cluster.clients.watches.all)?.call));
  }

  /** Sends every kind of request just before a member replaces its state. Later ones would simply wait. */
  listen(host: SimHost): void {
    const cluster = this.#cluster;
    if (!host.assembled.logWriter.isReceiving) return void this.#receiving.delete(host);
    if (this.#receiving.has(host) || cluster.healing) return;
    this.#receiving.add(host);
    for (const request of [...this.#reads, ...this.#reads, ...this.#upkeep])
      cluster.schedule.after(
        this.#random.below(4000) / 1000,
        () => cluster.serving.includes(host) && request.call(this, host),
      );
  }

  #ask(host: SimHost, name: string, request: Bytes, answered: Answered): void {
    const call = this.#cluster.clients.exchange.ask(name, request, answered, { host });
    if (this.#random.oneIn(2)) this.#stall(call);
  }

  #stall(call: SimCall | undefined): void {
    const { schedule, plan } = this.#cluster;
    const random = this.#random;
    if (call === undefined || plan.isHealthy) return;
    schedule.after(random.below(random.pick([1, 10])), () => {
      call.stall?.();
      schedule.after(random.below(random.pick([300, 4000])), () => call.drain?.());
    });
  }

  /** Returns a request for all keys, and the check of its outcome. */
  #allKeys() {
    const { checker, clients } = this.#cluster;
    const serializable = this.#random.oneIn(2);
    const limit = this.#random.pick([0, 0, 3]);
    const floor = serializable ? 0 : checker.floor;
    const verify = (answer: RangeResponse | string | undefined, memberRevision: number) => {
      if (typeof answer === 'string') return clients.kv.checkRefusal(0, serializable, answer);
      if (answer === undefined) return;
      checker.saw(revisionOf(answer), Math.max(floor, memberRevision));
      checker.read({ key: '', end: '', limit, revision: revisionOf(answer) }, answerLine(answer));
    };
    return { request: create(RangeRequestSchema, { ...everyKey, serializable, limit: BigInt(limit) }), verify };
  }

  #range(host: SimHost): void {
    const { exchange } = this.#cluster.clients;
    const { request, verify } = this.#allKeys();
    this.#ask(host, 'KV/Range', toBinary(RangeRequestSchema, request), (call, { revision }) =>
      verify(exchange.answerOf(call, RangeResponseSchema), revision),
    );
  }

  #txn(host: SimHost): void {
    const { exchange } = this.#cluster.clients;
    const { request, verify } = this.#allKeys();
    const txn = create(TxnRequestSchema, { success: [op('requestRange', request), op('requestRange', request)] });
    this.#ask(host, 'KV/Txn', toBinary(TxnRequestSchema, txn), (call, { revision }) => {
      const answer = exchange.answerOf(call, TxnResponseSchema);
      if (typeof answer !== 'object') return verify(answer, revision);
      for (const { response } of answer.responses)
        if (response.case === 'responseRange') verify({ ...response.value, header: answer.header }, revision);
    });
  }

  #stream(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    const { request, verify } = this.#allKeys();
    this.#ask(host, 'KV/RangeStream', toBinary(RangeRequestSchema, request), (call, { revision }) => {
      const first = clients.exchange.answerOf(call, RangeStreamResponseSchema);
      // As in etcd, each chunk is a read of its own, which a compaction refuses.
      if (call.status?.text === errors.compacted.text && checker.model.store.compacted > revision) return;
      if (typeof first !== 'object') return verify(first, revision);
      const chunks = call.sent.flatMap((bytes) => fromBinary(RangeStreamResponseSchema, bytes).rangeResponse ?? []);
      const kvs = chunks.flatMap((chunk) => chunk.kvs);
      verify({ ...(chunks.at(-1) ?? create(RangeResponseSchema)), kvs }, revision);
    });
  }

  #leases(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    this.#ask(host, 'Lease/LeaseLeases', noBytes, (call, { applied, revision }) => {
      const answer = clients.exchange.answerOf(call, LeaseLeasesResponseSchema);
      if (typeof answer !== 'object') return;
      checker.saw(revisionOf(answer), revision);
      checkLeaseList(checker.model, applied, answer);
    });
  }

  #timeToLive(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    const granted = [...checker.model.leases.keys()].filter((id) => !isInternalLease(id));
    clients.leases.timeToLive(this.#random.pick(granted) ?? 0n, { host });
  }

  #status(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    this.#ask(host, 'Maintenance/Status', noBytes, (call, { revision }) => {
      const answer = clients.exchange.answerOf(call, StatusResponseSchema);
      if (typeof answer === 'object') checker.saw(revisionOf(answer), revision);
    });
  }

  #snapshot(host: SimHost): void {
    const { checker, counts } = this.#cluster;
    this.#ask(host, 'Maintenance/Snapshot', noBytes, (call, { applied }) => {
      if (!this.#hasSucceeded('a snapshot', call)) return;
      checkSavedSnapshot(checker.model, applied, call.sent);
      counts.snapshotsSaved++;
    });
  }

  #defragment(host: SimHost): void {
    this.#ask(host, 'Maintenance/Defragment', noBytes, (call) => {
      if (this.#hasSucceeded('a defragmentation', call)) this.#cluster.counts.defragmentations++;
    });
  }

  #hash(host: SimHost): void {
    this.#ask(host, 'Maintenance/Hash', noBytes, (call) => this.#hasSucceeded('a hash', call));
  }

  #hasSucceeded(what: string, { status }: SimCall): boolean {
    const isOk = status?.code === grpcCode.ok;
    const isOfLearner = status?.text === errors.notSupportedForLearner.text;
    rule(
      isOk || isOfLearner || !this.#cluster.plan.isHealthy,
      () => `on a healthy cluster, ${what} fails: ${status?.text}`,
    );
    return isOk;
  }
}
