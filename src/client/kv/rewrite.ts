/** Read-modify-write of one key: a conditional put that is retried on conflict. */
import type { Init } from '../../base/message-table.js';
import { kvService, leaseService, type PutRequest, type PutResponse, type TxnRequest } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { EtcdError } from '../errors.js';
import { disposalMsMax } from '../lease/lease.js';
import type { ClientParts } from '../parts.js';
import { perClient } from '../per-client.js';
import { sharedDeadline, signalOf } from '../time-limit.js';
import { modRevisionAt } from './comparison.js';
import type { Key } from './keys.js';
import { KeyRef } from './operation.js';
import type { Pair } from './pair.js';
import { type PutOptions, type PutResult, putResult, type TtlOptions } from './requests.js';
import type { Space } from './space.js';
import { Turns } from './turns.js';

/** The options that choose the lease of a key that is rewritten. */
export type LeaseOptions = Pick<PutOptions, 'lease' | 'ignoreLease'> & TtlOptions;

/** A put to attempt. With `ttlSeconds`, the attempt grants a lease for it. */
export interface PlannedPut extends TtlOptions {
  readonly request: Init<PutRequest>;
}

/** Returns the put that replaces `old`, or undefined to write nothing. It is called again after each conflict. */
export type Planner<Read> = (old: Pair<Read> | undefined) => PlannedPut | undefined | Promise<PlannedPut | undefined>;

/** Returns more conditions for a put, and more operations to commit with it. */
export type Companion<Read> = (
  old: Pair<Read> | undefined,
  request: Init<PutRequest>,
  remaining: () => CallOptions,
) => Promise<Pick<Init<TxnRequest>, 'compare' | 'success'>>;

export interface RewriteTarget<Read> {
  readonly parts: ClientParts;
  readonly space: Space<never, Read>;
  readonly key: Key;
  readonly companion?: Companion<Read>;
}

export function checkLeaseOptions({ ttlSeconds, lease, ignoreLease }: LeaseOptions): void {
  if (ttlSeconds !== undefined && !(Number.isFinite(ttlSeconds) && ttlSeconds > 0))
    throw new TypeError(`ttlSeconds must be a positive number, not ${ttlSeconds}`);
  if (Number(ttlSeconds !== undefined) + Number(lease !== undefined) + Number(ignoreLease === true) > 1)
    throw new TypeError('only one of ttlSeconds, lease and ignoreLease can be set');
}

/** Whether a rewrite keeps the lease of `old`. It does unless the options say otherwise. */
export const keepsLease = (old: Pair<unknown> | undefined, options: LeaseOptions): boolean =>
  old !== undefined && (options.ignoreLease ?? (options.lease === undefined && options.ttlSeconds === undefined));

const conflict = Symbol('conflict');
const turnsOf = perClient(() => new Turns());

/** Resolves to undefined if `plan` chose to write nothing. */
export async function rewrite<Read>(
  target: RewriteTarget<Read>,
  plan: Planner<Read>,
  options: CallOptions,
): Promise<PutResult<Read> | undefined> {
  const { parts, space, key } = target;
  const remaining = sharedDeadline(options);
  const attempt = async () => {
    const { kvs } = await parts.caller.call(kvService.range, space.span(key), remaining());
    const old = kvs[0] && space.pair(kvs[0]);
    const planned = await plan(old);
    if (planned === undefined) return undefined;
    const { request, ttlSeconds } = planned;
    if (ttlSeconds === undefined) return putIfUnchanged(target, old, request, remaining);
    // Each attempt has its own lease, so that the time spent on conflicts does not shorten the TTL.
    const { ID } = await parts.caller.call(leaseService.leaseGrant, { TTL: Math.ceil(ttlSeconds) }, remaining());
    return revokingIfUnused(
      parts.caller,
      ID,
      options,
      putIfUnchanged(target, old, { ...request, lease: ID }, remaining),
    );
  };
  const first = await attempt();
  if (first !== conflict) return first;
  return turnsOf(parts).take(new KeyRef(space, key).id, signalOf(remaining()), async () => {
    for (;;) {
      const result = await attempt();
      if (result !== conflict) return result;
    }
  });
}

async function putIfUnchanged<Read>(
  { parts, space, key, companion }: RewriteTarget<Read>,
  old: Pair<Read> | undefined,
  request: Init<PutRequest>,
  remaining: () => CallOptions,
): Promise<PutResult<Read> | typeof conflict> {
  const { compare = [], success = [] } = (await companion?.(old, request, remaining)) ?? {};
  const unchanged = modRevisionAt(space.span(key)).equals(old?.modRevision ?? 0).compare;
  const txn = { compare: [unchanged, ...compare], success: [{ requestPut: request }, ...success] };
  const { succeeded, responses, header } = await parts.caller.call(kvService.txn, txn, remaining());
  return succeeded ? putResult(space, responses[0]?.responsePut as PutResponse, header?.revision ?? 0) : conflict;
}

/** Revokes the lease if `put` was certainly not applied. Revoking it otherwise would delete the key. */
async function revokingIfUnused<Result>(caller: Caller, ID: bigint, options: CallOptions, put: Promise<Result>) {
  const revoke = () =>
    void caller.call(leaseService.leaseRevoke, { ID }, { ...options, timeoutMs: disposalMsMax }).catch(() => {});
  try {
    const result = await put;
    if (result === conflict) revoke();
    return result;
  } catch (cause) {
    const mayBeApplied = cause instanceof EtcdError && cause.is('outcomeUnknown', 'responseExceedsMemory');
    if (!mayBeApplied && !options.signal?.aborted) revoke();
    throw cause;
  }
}
