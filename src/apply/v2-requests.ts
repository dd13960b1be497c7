/** Applies requests of the v2 API. As in etcd, the method and the preconditions select the operation. */
import { Unservable } from '../base/storage/unservable.js';
import type { Work } from '../base/tasks/work.js';
import { applyOldRequest, changesClientData } from '../cluster/old-store.js';
import { checkWritable } from '../v2/marker-leases.js';
import { isValidPath, noExpiry } from '../v2/node.js';
import type { V2Result, V2Store } from '../v2/store.js';
import type { V2Request } from '../wire/messages/v2-request.js';
import type { ApplyDeps } from './apply-deps.js';
import { recordMembership } from './cluster-requests.js';
import type { Outcome } from './outcome.js';
import { keyOverheadBytes } from './quota.js';

const nsPerMs = 1_000_000n;

const methods: ReadonlySet<string> = new Set(['PUT', 'POST', 'DELETE', 'SYNC']);

export function v2Cost({ method, path, value }: V2Request): number {
  return method === 'PUT' || method === 'POST' ? keyOverheadBytes + path.length + value.length : 0;
}

export function applyV2(request: V2Request, deps: ApplyDeps): Outcome | Work<Outcome> {
  const { v2, store } = deps;
  if (request.isFromEtcd) return applyFromEtcd(request, deps);
  const reason = v2.state === 'lost' ? lostStore : (checkWritable(deps) ?? validateRequest(request));
  if (reason !== undefined) return outcomeOf(store.revision, { error: 'raftInternal', cause: reason, index: 0 });
  return applyValid(request, deps);
}

function applyValid(request: V2Request, { v2, kv, store }: ApplyDeps): Outcome | Work<Outcome> {
  if (request.method === 'SYNC')
    return finishWith(v2.expire(millisecondsOf(request.time), kv.budget), outcomeOf(store.revision));
  const outcome = outcomeOf(store.revision, writeV2(v2, request));
  const rest = v2.sweep(kv.budget);
  return rest === undefined ? outcome : finishWith(rest, outcome);
}

const outcomeOf = (revision: number, result?: V2Result): Outcome => ({ kind: 'v2', revision, result });

/** Applies a v2 request proposed by etcd 3.5, which uses them to publish members and set the cluster version. */
function applyFromEtcd(request: V2Request, { members, store }: ApplyDeps): Outcome {
  if (changesClientData(request) && !needsExistingKey(request))
    throw new Unservable(
      'the log has keys of the v2 API, which an old etcd has written',
      'go back to etcd with `quorateutl export`, or remove this member if it is new; then see docs/reference/v2.md',
    );
  recordMembership(store.values, applyOldRequest(request, members));
  return outcomeOf(store.revision);
}

/** True if the request fails on an empty v2 store, so it cannot have created etcd's first v2 key. */
function needsExistingKey({ method, prevExist, prevValue, prevIndex, isRefresh }: V2Request): boolean {
  const compares = prevExist !== false && (prevValue !== '' || prevIndex > 0n);
  return (
    method === 'DELETE' || (method === 'PUT' && (prevExist === true || compares || (isRefresh && prevExist !== false)))
  );
}

/** No member proposes an invalid request. If one is in the log anyway, it must not crash the members. */
function validateRequest({ method, path }: V2Request): string | undefined {
  if (!methods.has(method)) return `etcdserver: the v2 store has no ${method}`;
  return isValidPath(path) ? undefined : `etcdserver: not a path of the v2 store: ${path}`;
}

export const lostStore = 'etcdserver: this member got its data from one without the v2 store, so it must be replaced';

function* finishWith(work: Work<void>, outcome: Outcome): Work<Outcome> {
  yield* work;
  return outcome;
}

const millisecondsOf = (time: bigint): number => Number(time / nsPerMs);

export function writeV2(store: V2Store, request: V2Request): V2Result {
  const { method, path, prevValue, prevIndex, prevExist, expiration } = request;
  const nowMs = millisecondsOf(request.time);
  const comparison = { prevValue, prevIndex };
  const compares = prevValue !== '' || prevIndex > 0n;
  if (method === 'DELETE') {
    if (compares) return store.compareAndDelete(path, comparison, nowMs);
    return store.delete(path, request, nowMs);
  }
  const change = {
    path,
    value: request.value,
    isDirectory: request.isDirectory,
    isRefresh: request.isRefresh,
    nowMs,
    expiresMs: expiration === 0n ? noExpiry : millisecondsOf(expiration),
  };
  if (method === 'POST') return store.createInOrder(change);
  if (prevExist === false) return store.create(change);
  if (compares) return store.compareAndSwap(change, comparison);
  return prevExist === true ? store.update(change) : store.set(change);
}
