/**
 * Checks a restarted member: reads everything that it holds through its services, at every uncompacted revision. The
 * checker compares the responses with the model.
 */

import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { noBytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import {
  HashKVRequestSchema,
  HashKVResponseSchema,
  LeaseLeasesRequestSchema,
  LeaseLeasesResponseSchema,
  LeaseTimeToLiveRequestSchema,
  LeaseTimeToLiveResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { checkIndex } from '../../mvcc/fixtures/check-index.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { keyText } from '../../server/fixtures/key-text.js';
import { errors } from '../../wire/errors.js';
import { WatchClient } from '../clients/watch-client.js';
import type { SimHost } from '../machine/host.js';
import { assert, assertEq, type Checker } from './checker.js';
import { checkLeaseList, isInternalLease } from './lease-list.js';
import { responseLine } from './model.js';
import { checkQuotaUsage, checkUserCounts } from './quota-usage.js';

/** The default for `InspectionDriver.revisionsMax`. */
const revisionsMax = 24;
/** Limits the total number of keys read, by sampling fewer revisions when there are many keys. */
const keysReadMax = 8000;
const everyKey = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** Advances time while the inspection waits for a response. */
export interface InspectionDriver {
  /** If there are more uncompacted revisions than this, only a random sample is read. */
  readonly revisionsMax?: number;
  until(holds: () => boolean, what: string): Promise<void>;
  settle(): Promise<void>;
  enter(fn: () => void): void;
}

export class Inspection {
  readonly #host: SimHost;
  readonly #driver: InspectionDriver;
  readonly #checker: Checker;
  readonly #random: Random;
  readonly #revisionsMax: number;

  constructor(host: SimHost, checker: Checker, random: Random, driver: InspectionDriver = host) {
    this.#revisionsMax = driver.revisionsMax ?? revisionsMax;
    this.#host = host;
    this.#driver = driver;
    this.#checker = checker;
    this.#random = random;
  }

  /** Runs the inspection. The member must be idle, with its entire log applied. */
  async run(): Promise<void> {
    const checker = this.#checker;
    checker.catchUp(this.#host);
    assertEq('applied', String(checker.model.applied), String(checker.lastIndex));
    assert(
      checker.revision >= checker.seenRevision,
      () => `revision ${checker.revision} is below ${checker.seenRevision}`,
    );
    const { index } = this.#host.assembled.store;
    if (index instanceof PagedKeyIndex) checkIndex(index);
    await this.#checkLeases();
    for (const revision of this.#pickRevisions()) {
      await this.#checkRange(revision);
      await this.#checkHash(revision);
    }
    await this.#checkHash(0);
    await this.#checkWatch();
    await this.#checkQuotas();
  }

  async #checkQuotas(): Promise<void> {
    const { quotas } = this.#host.server.services;
    if (quotas === undefined) return;
    const { store } = this.#host.assembled;
    await this.#driver.until(() => !quotas.isCounting && !store.isChanging, 'the count of the quotas');
    this.#checker.catchUp(this.#host);
    checkUserCounts(this.#host.server.services, this.#checker.model.leases.keys());
    checkQuotaUsage(quotas, this.#checker.model.store.keysOf('', '', store.revision));
  }

  /** Returns the revisions to read: the newest, the uncompacted ones or a sample of them, and a compacted one. */
  #pickRevisions(): number[] {
    const { compacted } = this.#checker.model.store;
    const { revision } = this.#checker;
    const oldest = Math.max(1, compacted);
    const retained = Array.from({ length: revision - oldest + 1 }, (_, i) => oldest + i);
    const keys = this.#checker.model.store.keysOf('', '', revision).length;
    const limit = Math.min(this.#revisionsMax, Math.ceil(keysReadMax / (keys + 1)));
    if (retained.length > limit)
      retained.splice(1, retained.length - 2, ...this.#random.shuffle(retained.slice(1, -1)).slice(0, limit));
    return compacted > 1 ? [compacted - 1, ...retained, 0] : [...retained, 0];
  }

  async #checkRange(revision: number): Promise<void> {
    const checker = this.#checker;
    const serializable = this.#random.oneIn(4);
    const revisionMin = serializable ? 0 : checker.seenRevision;
    const request = { ...everyKey, revision: BigInt(revision), serializable };
    const { member, store } = this.#host.assembled;
    // A serializable read does not wait for an automatic compaction that this member has yet to apply.
    const lags = serializable && member.applied < checker.model.applied;
    const compactedBefore = lags ? store.compactedRevision : checker.model.store.compacted;
    const reply = await this.#call('KV/Range', RangeRequestSchema, request, RangeResponseSchema);
    // An automatic compaction may come during the call, before or after the read.
    if (revision > 0 && revision < (typeof reply === 'string' ? checker.model.store.compacted : compactedBefore)) {
      assertEq(`range at ${revision}`, typeof reply === 'string' ? reply : 'an answer', errors.compacted.text);
      return;
    }
    assert(typeof reply !== 'string', () => `range at ${revision}: ${reply}`);
    if (typeof reply === 'string') return;
    const headerRevision = Number(reply.header?.revision ?? 0n);
    checker.checkRevision(headerRevision, revisionMin);
    checker.checkRange({ key: '', end: '', revision: revision || headerRevision, limit: 0 }, responseLine(reply));
  }

  async #checkHash(revision: number): Promise<void> {
    const reply = await this.#call(
      'Maintenance/HashKV',
      HashKVRequestSchema,
      { revision: BigInt(revision) },
      HashKVResponseSchema,
    );
    if (typeof reply === 'string') {
      const { compacted } = this.#checker.model.store;
      assert(revision > 0 && revision < compacted, () => `hash at ${revision} of ${compacted}: ${reply}`);
    } else this.#checker.checkHash(Number(reply.hashRevision), Number(reply.compactRevision), reply.hash);
  }

  async #checkLeases(): Promise<void> {
    const { model } = this.#checker;
    const { applied } = this.#host.assembled.member;
    const listed = await this.#call('Lease/LeaseLeases', LeaseLeasesRequestSchema, {}, LeaseLeasesResponseSchema);
    if (typeof listed === 'string') return assert(false, () => listed);
    checkLeaseList(model, applied, listed);
    const ofClients = [...model.leases].filter(([ID]) => !isInternalLease(ID));
    for (const [ID, seconds] of ofClients) await this.#checkLease(ID, seconds);
  }

  async #checkLease(ID: bigint, seconds: number): Promise<void> {
    const schema = LeaseTimeToLiveRequestSchema;
    const { revision } = this.#checker;
    const reply = await this.#call('Lease/LeaseTimeToLive', schema, { ID, keys: true }, LeaseTimeToLiveResponseSchema);
    if (typeof reply === 'string') return assert(false, () => reply);
    const { model } = this.#checker;
    if (!model.leases.has(ID)) return;
    // Retry if keys have changed during the call, such as by the release of a lock.
    if (this.#checker.revision !== revision) return this.#checkLease(ID, seconds);
    assertEq(`seconds granted to ${ID}`, String(reply.grantedTTL), String(seconds));
    const keys = reply.keys.map(keyText);
    // The member sorts only short key lists.
    if (keys.length > workSizes.leaseChainKeys) keys.sort();
    assertEq(`keys of ${ID}`, keys.join(' '), model.leaseKeysOf(ID).join(' '));
  }

  /** Watches from the oldest uncompacted revision, and checks that every event since then arrives. */
  async #checkWatch(): Promise<void> {
    const checker = this.#checker;
    const watch = new WatchClient(checker, { key: '', end: '' }, Math.max(1, checker.model.store.compacted));
    this.#driver.enter(() => watch.open(this.#host, this.#host.call('/etcdserverpb.Watch/Watch')));
    await this.#driver.settle();
    checker.catchUp(this.#host);
    watch.poll();
    // Retry if an automatic compaction has canceled the watch.
    if (watch.compactions > 0) return this.#checkWatch();
    assert(watch.caughtUp, () => 'a watch from the oldest revision is not told of all');
    watch.close();
  }

  /** Returns the response, or the error text. */
  async #call<Q extends DescMessage, A extends DescMessage>(
    name: string,
    schema: Q,
    request: MessageInitShape<Q>,
    responseSchema: A,
  ): Promise<MessageShape<A> | string> {
    const host = this.#host;
    const { term } = host.assembled.member;
    const call = host.call(`/etcdserverpb.${name}`);
    this.#driver.enter(() => call.write(toBinary(schema, create(schema, request))));
    await this.#driver.until(() => call.ended, `an answer to ${name}`);
    this.#checker.catchUp(host);
    const { status, sent } = call;
    // Retry after a leader change, which leader priorities can cause even in a healthy cluster.
    if (status?.text === errors.leaderChanged.text && host.assembled.member.term > term) {
      await this.#driver.settle();
      return this.#call(name, schema, request, responseSchema);
    }
    return status?.code === 0 ? fromBinary(responseSchema, sent[0] ?? noBytes) : (status?.text ?? '');
  }
}
