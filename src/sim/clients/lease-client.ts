/** Grants, renews, queries and revokes leases, and checks the responses. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { noBytes } from '../../base/bytes.js';
import {
  LeaseGrantRequestSchema,
  type LeaseGrantResponse,
  LeaseGrantResponseSchema,
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  LeaseRevokeRequestSchema,
  LeaseRevokeResponseSchema,
  LeaseTimeToLiveRequestSchema,
  LeaseTimeToLiveResponseSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { assert, assertEq, type Checker } from '../checkers/checker.js';
import { type Exchange, keepAliveRpc, type OnResponse, type SendOptions } from './exchange.js';
import { revisionOf, revisionSuffix } from './kv-client.js';

export class LeaseClient {
  /** The last lease whose revocation a member has acknowledged. */
  lastRevoked: bigint | undefined;
  readonly #exchange: Exchange;
  readonly #checker: Checker;
  readonly #nowMs: () => number;

  constructor(exchange: Exchange, checker: Checker, nowMs: () => number) {
    this.#exchange = exchange;
    this.#checker = checker;
    this.#nowMs = nowMs;
  }

  grant(ID: bigint, seconds: number, options?: SendOptions): void {
    this.#checker.leaseEndsMs.set(ID, this.#nowMs() + this.#checker.leaseMs(seconds));
    const schemas = [LeaseGrantRequestSchema, LeaseGrantResponseSchema] as const;
    const format = (reply: LeaseGrantResponse) => `granted ${reply.ID} ${reply.TTL} ${revisionSuffix(reply)}`;
    this.#exchange.write('Lease/LeaseGrant', { schemas, request: { ID, TTL: BigInt(seconds) }, format }, options);
  }

  revoke(ID: bigint): void {
    this.#exchange.write('Lease/LeaseRevoke', {
      schemas: [LeaseRevokeRequestSchema, LeaseRevokeResponseSchema],
      request: { ID },
      format: (reply) => {
        this.lastRevoked = ID;
        return `revoked ${revisionSuffix(reply)}`;
      },
    });
  }

  keepAlive(ID: bigint, options?: SendOptions): void {
    const sentMs = this.#nowMs();
    const { leases } = this.#checker.model;
    const ttlAtSend = leases.get(ID);
    const wasRevoked = this.#checker.model.revoked.has(ID);
    const { term } = this.#checker;
    const request = toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID }));
    const verify: OnResponse = (call, position) => {
      if (call.sent.length === 0) return;
      const { TTL, header } = fromBinary(LeaseKeepAliveResponseSchema, call.sent[0] ?? noBytes);
      if (TTL === 0n) assert(ttlAtSend === undefined || !leases.has(ID), () => `lease ${ID} lives and is not renewed`);
      else {
        assert(!wasRevoked, () => `lease ${ID} had ended and is renewed`);
        assertEq(`time to live of ${ID}`, String(TTL), String(ttlAtSend ?? leases.get(ID) ?? TTL));
        const isAuthoritative = this.#checker.isAuthoritative(Number(header?.raftTerm ?? 0n), term);
        if (isAuthoritative) this.#checker.leaseEndsMs.set(ID, sentMs + this.#checker.leaseMs(Number(TTL)));
      }
      this.#checker.checkRevision(revisionOf({ header }), position.revision);
      call.cancel();
    };
    this.#exchange.send(keepAliveRpc, request, verify, options);
  }

  timeToLive(ID: bigint, options?: SendOptions): void {
    const { leases, revoked } = this.#checker.model;
    const [ttlAtSend, wasRevoked] = [leases.get(ID), revoked.has(ID)];
    const schema = LeaseTimeToLiveRequestSchema;
    const request = toBinary(schema, create(schema, { ID, keys: true }));
    this.#exchange.send(
      'Lease/LeaseTimeToLive',
      request,
      (call, position) => {
        const reply = this.#exchange.responseOf(call, LeaseTimeToLiveResponseSchema);
        if (reply === undefined || typeof reply === 'string') return;
        const { TTL, grantedTTL } = reply;
        this.#checker.checkRevision(revisionOf(reply), position.revision);
        // An overdue lease that has not been revoked yet has a negative time to live.
        if (grantedTTL === 0n)
          assert(ttlAtSend === undefined || !leases.has(ID), () => `lease ${ID} lives and is not known`);
        else {
          assert(!wasRevoked, () => `lease ${ID} had ended, and has ${TTL} seconds left`);
          assert(TTL <= grantedTTL + 1n, () => `lease ${ID} has ${TTL} of ${grantedTTL} seconds left`);
          assertEq(`seconds granted to ${ID}`, String(grantedTTL), String(ttlAtSend ?? leases.get(ID) ?? grantedTTL));
        }
      },
      options,
    );
  }
}
