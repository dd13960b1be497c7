/** Read-modify-write of one key: a conditional put that is retried on conflict. */
import type { Init } from '../../base/message-table.js';
import { kvService, type PutResponse, type TxnRequest } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import type { ClientParts } from '../parts.js';
import { perClient } from '../per-client.js';
import { sharedDeadline, signalOf } from '../time-limit.js';
import { modRevisionAt } from './comparison.js';
import { type PendingPut, sendTxn } from './expiring-put.js';
import type { Key } from './keys.js';
import { KeyRef } from './operation.js';
import type { Pair } from './pair.js';
import { type PutOptions, type PutResult, putRequest, putResult, type TtlOptions } from './requests.js';
import type { Space } from './space.js';
import { Turns } from './turns.js';

/** The options that choose the lease of a key that is rewritten. */
export type LeaseOptions = Pick<PutOptions, 'lease' | 'ignoreLease'> & TtlOptions;

/** Returns the options of the next request, which shares a deadline with the earlier ones. */
export type Remaining = () => CallOptions;

/** Keeps only the options that apply to every request of a call. */
export const remainingOf = ({ signal, timeoutMs, endpoint, requireLeader, token, headers }: CallOptions): Remaining =>
  sharedDeadline({ signal, timeoutMs, endpoint, requireLeader, token, headers });

/** Returns the put that replaces `old`, or undefined to write nothing. It is called again after each conflict. */
export type Planner<Read> = (old: Pair<Read> | undefined) => PendingPut | undefined | Promise<PendingPut | undefined>;

/** Returns more conditions for a put, and more operations to commit with it. */
export type Companion<Read> = (
  old: Pair<Read> | undefined,
  put: PendingPut,
  remaining: Remaining,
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

/** Whether a rewrite keeps the key's lease. It does unless the options say otherwise. */
export const keepsLease = (exists: boolean, options: LeaseOptions): boolean =>
  exists && (options.ignoreLease ?? (options.lease === undefined && options.ttlSeconds === undefined));

export function plannedPut<Written>(
  space: Space<Written, unknown>,
  key: Key,
  value: Written,
  options: PutOptions & TtlOptions,
): PendingPut {
  return { ...putRequest(space, space.span(key), value, options), ttlSeconds: options.ttlSeconds };
}

const conflict = Symbol('conflict');
const turnsOf = perClient(() => new Turns());

/** Resolves to undefined if `plan` chose to write nothing. */
export async function rewrite<Read>(
  target: RewriteTarget<Read>,
  plan: Planner<Read>,
  options: CallOptions,
): Promise<PutResult<Read> | undefined> {
  const { parts, space, key } = target;
  const remaining = remainingOf(options);
  const attempt = async () => {
    const { kvs } = await parts.caller.call(kvService.range, space.span(key), remaining());
    const old = kvs[0] && space.pair(kvs[0]);
    const put = await plan(old);
    if (put === undefined) return undefined;
    const also = await target.companion?.(old, put, remaining);
    return (await putIfUnchanged(target, old?.modRevision ?? 0, put, remaining(), also)) ?? conflict;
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

/** Resolves to undefined if the key's `modRevision` differs, or a condition in `also` fails. */
export async function putIfUnchanged<Read>(
  { parts, space, key }: RewriteTarget<Read>,
  modRevision: number,
  put: PendingPut,
  options: CallOptions,
  also: Awaited<ReturnType<Companion<Read>>> = {},
): Promise<PutResult<Read> | undefined> {
  const { compare = [], success = [] } = also;
  const unchanged = modRevisionAt(space.span(key)).equals(modRevision).compare;
  const txn = { compare: [unchanged, ...compare], success: [{ requestPut: put }, ...success] };
  const { succeeded, responses, header } = await sendTxn(parts.caller, txn, options);
  return succeeded ? putResult(space, responses[0]?.responsePut as PutResponse, header?.revision ?? 0) : undefined;
}
