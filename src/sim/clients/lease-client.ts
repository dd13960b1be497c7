/** Grants, renews, queries and revokes leases, and checks the answers. */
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
import { type Checker, rule, same } from '../checkers/checker.js';
import { type Answered, type AskOptions, type Exchange, keepAlive } from './exchange.js';
import { at, revisionOf } from './kv-client.js';

export class LeaseClient {
  /** The last lease whose revocation a member has acknowledged. */
  revoked: bigint | undefined;
  readonly #exchange: Exchange;
  readonly #checker: Checker;
  readonly #nowMs: () => number;

  constructor(exchange: Exchange, checker: Checker, nowMs: () => number) {
    this.#exchange = exchange;
    this.#checker = checker;
    this.#nowMs = nowMs;
  }

  grant(ID: bigint, seconds: number, options?: AskOptions): void {
    this.#checker.leaseEndsMs.set(ID, this.#nowMs() + this.#checker.leaseMs(seconds));
    const schemas = [LeaseGrantRequestSchema, LeaseGrantResponseSchema] as const;
    const line = (answer: LeaseGrantResponse) => `granted ${answer.ID} ${answer.TTL} ${at(answer)}`;
    this.#exchange.write('Lease/LeaseGrant', { schemas, request: { ID, TTL: BigInt(seconds) }, line }, options);
  }

  revoke(ID: bigint): void {
    this.#exchange.write('Lease/LeaseRevoke', {
      schemas: [LeaseRevokeRequestSchema, LeaseRevokeResponseSchema],
      request: { ID },
      line: (answer) => {
        this.revoked = ID;
        return `revoked ${at(answer)}`;
      },
    });
  }

  keepAlive(ID: bigint, options?: AskOptions): void {
    const sentMs = this.#nowMs();
    const { leases } = this.#checker.model;
    const alive = leases.get(ID);
    const dead = this.#checker.model.ended.has(ID);
    const { term } = this.#checker;
    const request = toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID }));
    const verify: Answered = (call, asked) => {
      if (call.sent.length === 0) return;
      const { TTL, header } = fromBinary(LeaseKeepAliveResponseSchema, call.sent[0] ?? noBytes);
      if (TTL === 0n) rule(alive === undefined || !leases.has(ID), () => `lease ${ID} lives and is not renewed`);
      else {
        rule(!dead, () => `lease ${ID} had ended and is renewed`);
        same(`time to live of ${ID}`, String(TTL), String(alive ?? leases.get(ID) ?? TTL));
        const promised = this.#checker.leads(Number(header?.raftTerm ?? 0n), term);
        if (promised) this.#checker.leaseEndsMs.set(ID, sentMs + this.#checker.leaseMs(Number(TTL)));
      }
      this.#checker.saw(revisionOf({ header }), asked.revision);
      call.cancel();
    };
    this.#exchange.ask(keepAlive, request, verify, options);
  }

  timeToLive(ID: bigint, options?: AskOptions): void {
    const { leases, ended } = this.#checker.model;
    const [alive, dead] = [leases.get(ID), ended.has(ID)];
    const schema = LeaseTimeToLiveRequestSchema;
    const request = toBinary(schema, create(schema, { ID, keys: true }));
    this.#exchange.ask(
      'Lease/LeaseTimeToLive',
      request,
      (call, asked) => {
        const answer = this.#exchange.answerOf(call, LeaseTimeToLiveResponseSchema);
        if (answer === undefined || typeof answer === 'string') return;
        const { TTL, grantedTTL } = answer;
        this.#checker.saw(revisionOf(answer), asked.revision);
        // An overdue lease that has not been revoked yet has a negative time to live.
        if (grantedTTL === 0n) rule(alive === undefined || !leases.has(ID), () => `lease ${ID} lives and is not known`);
        else {
          rule(!dead, () => `lease ${ID} had ended, and has ${TTL} seconds left`);
          rule(TTL <= grantedTTL + 1n, () => `lease ${ID} has ${TTL} of ${grantedTTL} seconds left`);
          same(`seconds granted to ${ID}`, String(grantedTTL), String(alive ?? leases.get(ID) ?? grantedTTL));
        }
      },
      options,
    );
  }
}
