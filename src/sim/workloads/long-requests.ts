/**
 * Requests that take many turns, from clients that may stop reading for a while: large ranges and transactions,
 * streams, lists of leases, snapshots, hashes and defragmentation. Each response must show one consistent state.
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
import { assert } from '../checkers/checker.js';
import { checkLeaseList, isInternalLease } from '../checkers/lease-list.js';
import { responseLine } from '../checkers/model.js';
import { checkSavedSnapshot } from '../checkers/saved-snapshot.js';
import type { SimCall } from '../clients/calls.js';
import type { OnResponse } from '../clients/exchange.js';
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
  readonly #maintenance = [this.#snapshot, this.#defragment, this.#hash];
  /** The processes that have a snapshot from their leader, and have yet to install it. */
  readonly #receiving = new WeakSet<SimHost>();

  constructor(cluster: SimCluster) {
    const random = cluster.random.fork();
    this.#cluster = cluster;
    this.#random = random;
    const sendAny = (requests: readonly ((host: SimHost) => void)[]) => {
      const host = cluster.randomHost(random);
      if (host !== undefined) random.pick(requests).call(this, host);
    };
    cluster.every(random.pick([100, 300]), () => sendAny(this.#reads));
    cluster.every(random.pick([700, 2000]), () => sendAny(this.#maintenance));
    cluster.every(1000, () => this.#stall(random.pick(cluster.clients.watches.all)?.call));
  }

  /** Sends every kind of request just before a member installs a snapshot. Requests sent later would just block. */
  poll(host: SimHost): void {
    const cluster = this.#cluster;
    if (!host.assembled.logWriter.isReceiving) return void this.#receiving.delete(host);
    if (this.#receiving.has(host) || cluster.healing) return;
    this.#receiving.add(host);
    for (const request of [...this.#reads, ...this.#reads, ...this.#maintenance])
      cluster.schedule.after(
        this.#random.below(4000) / 1000,
        () => cluster.serving.includes(host) && request.call(this, host),
      );
  }

  #request(host: SimHost, name: string, request: Bytes, onResponse: OnResponse): void {
    const call = this.#cluster.clients.exchange.send(name, request, onResponse, { host });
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

  /** Returns a range request for all keys, and a function that verifies its response. */
  #allKeysRequest() {
    const { checker, clients } = this.#cluster;
    const serializable = this.#random.oneIn(2);
    const limit = this.#random.pick([0, 0, 3]);
    const floor = serializable ? 0 : checker.revisionMin;
    const verify = (reply: RangeResponse | string | undefined, memberRevision: number) => {
      if (typeof reply === 'string') return clients.kv.checkReadError(0, serializable, reply);
      if (reply === undefined) return;
      checker.checkRevision(revisionOf(reply), Math.max(floor, memberRevision));
      checker.checkRange({ key: '', end: '', limit, revision: revisionOf(reply) }, responseLine(reply));
    };
    return { request: create(RangeRequestSchema, { ...everyKey, serializable, limit: BigInt(limit) }), verify };
  }

  #range(host: SimHost): void {
    const { exchange } = this.#cluster.clients;
    const { request, verify } = this.#allKeysRequest();
    this.#request(host, 'KV/Range', toBinary(RangeRequestSchema, request), (call, { revision }) =>
      verify(exchange.responseOf(call, RangeResponseSchema), revision),
    );
  }

  #txn(host: SimHost): void {
    const { exchange } = this.#cluster.clients;
    const { request, verify } = this.#allKeysRequest();
    const txn = create(TxnRequestSchema, { success: [op('requestRange', request), op('requestRange', request)] });
    this.#request(host, 'KV/Txn', toBinary(TxnRequestSchema, txn), (call, { revision }) => {
      const reply = exchange.responseOf(call, TxnResponseSchema);
      if (typeof reply !== 'object') return verify(reply, revision);
      for (const { response } of reply.responses)
        if (response.case === 'responseRange') verify({ ...response.value, header: reply.header }, revision);
    });
  }

  #stream(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    const { request, verify } = this.#allKeysRequest();
    this.#request(host, 'KV/RangeStream', toBinary(RangeRequestSchema, request), (call, { revision }) => {
      const first = clients.exchange.responseOf(call, RangeStreamResponseSchema);
      // As in etcd, each chunk is a separate read, so a compaction can fail the stream midway.
      if (call.status?.text === errors.compacted.text && checker.model.store.compacted > revision) return;
      if (typeof first !== 'object') return verify(first, revision);
      const chunks = call.sent.flatMap((bytes) => fromBinary(RangeStreamResponseSchema, bytes).rangeResponse ?? []);
      const kvs = chunks.flatMap((chunk) => chunk.kvs);
      verify({ ...(chunks.at(-1) ?? create(RangeResponseSchema)), kvs }, revision);
    });
  }

  #leases(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    this.#request(host, 'Lease/LeaseLeases', noBytes, (call, { applied, revision }) => {
      const reply = clients.exchange.responseOf(call, LeaseLeasesResponseSchema);
      if (typeof reply !== 'object') return;
      checker.checkRevision(revisionOf(reply), revision);
      checkLeaseList(checker.model, applied, reply);
    });
  }

  #timeToLive(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    const granted = [...checker.model.leases.keys()].filter((id) => !isInternalLease(id));
    clients.leases.timeToLive(this.#random.pick(granted) ?? 0n, { host });
  }

  #status(host: SimHost): void {
    const { clients, checker } = this.#cluster;
    this.#request(host, 'Maintenance/Status', noBytes, (call, { revision }) => {
      const reply = clients.exchange.responseOf(call, StatusResponseSchema);
      if (typeof reply === 'object') checker.checkRevision(revisionOf(reply), revision);
    });
  }

  #snapshot(host: SimHost): void {
    const { checker, counts } = this.#cluster;
    this.#request(host, 'Maintenance/Snapshot', noBytes, (call, { applied }) => {
      if (!this.#hasSucceeded('a snapshot', call)) return;
      checkSavedSnapshot(checker.model, applied, call.sent);
      counts.snapshotsSaved++;
    });
  }

  #defragment(host: SimHost): void {
    this.#request(host, 'Maintenance/Defragment', noBytes, (call) => {
      if (this.#hasSucceeded('a defragmentation', call)) this.#cluster.counts.defragmentations++;
    });
  }

  #hash(host: SimHost): void {
    this.#request(host, 'Maintenance/Hash', noBytes, (call) => this.#hasSucceeded('a hash', call));
  }

  #hasSucceeded(what: string, { status }: SimCall): boolean {
    const isOk = status?.code === grpcCode.ok;
    const isLearnerError = status?.text === errors.notSupportedForLearner.text;
    assert(
      isOk || isLearnerError || !this.#cluster.plan.isHealthy,
      () => `on a healthy cluster, ${what} fails: ${status?.text}`,
    );
    return isOk;
  }
}
