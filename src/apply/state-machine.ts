/**
 * The replicated state machine: it takes a committed request and returns its outcome. The outcome is the same on every
 * member, because it depends only on the request and the state. The quota is the exception, but it changes only the
 * response: see `quota.ts`.
 *
 * An expensive request is applied in slices. Each slice ends when its budget is spent. Readers see nothing of the
 * request before its end, and no other request is applied in between.
 *
 * The order of checks is etcd's: CORRUPT and NOSPACE alarms, permissions, quota, then the request's own.
 */
import type { Identity } from '../auth/caller.js';
import { check } from '../base/check.js';
import { Unservable } from '../base/storage/unservable.js';
import type { Budget, Work } from '../base/tasks/work.js';
import type { ErrorName } from '../wire/errors.js';
import { withRawText } from '../wire/messages/generated.js';
import { PutRequest } from '../wire/messages/kv-requests.js';
import type { InternalRaftRequest } from '../wire/messages/raft-request.js';
import { decodeFailure } from '../wire/proto/failure.js';
import type { ApplyDeps } from './apply-deps.js';
import { type Outcome, rejected } from './outcome.js';
import { authorizePutWithoutLease } from './permissions.js';
import { kindOf, type RequestKind, requests } from './request-table.js';

const putField = requests.put.field;
/** `member/peers/incoming.ts` keeps undecodable requests out of the log. */
const decodeInvariant = 'the request of a committed entry can be decoded';

export class StateMachine {
  readonly #deps: ApplyDeps;
  /** Most requests are puts, so they share one object and skip the table. */
  readonly #put = new PutRequest();
  /** The request that is being applied in slices. */
  #work: Work<Outcome> | undefined;

  constructor(deps: ApplyDeps) {
    this.#deps = deps;
  }

  /** The number of compaction slices run so far. Lets callers detect that the store changed between entries. */
  get compactionSlices(): number {
    return this.#deps.store.compactor.slices;
  }

  /** Writes the state that is only in memory to the value store. */
  record(): void {
    this.#deps.v2.flush();
  }

  /** The budget for the next slice. */
  get budget(): Budget {
    return this.#deps.kv.budget;
  }

  get revision(): number {
    return this.#deps.store.revision;
  }

  /**
   * Applies a request. Returns undefined if it needs more slices: the caller must then call `resume` until it returns
   * an outcome, and must not change the request's bytes before that. Without a waiter on this member, expensive
   * responses are not built. `index` is the index of the request's entry.
   */
  apply(request: InternalRaftRequest, hasWaiter = true, index = 0): Outcome | undefined {
    const { field, bytes, start, end } = request;
    const { guard, kv } = this.#deps;
    if (field === putField) {
      const put = this.#put;
      check(put.decode(bytes, start, end) === decodeFailure.none, decodeInvariant);
      if (guard.allowsAll) return this.#checkAlarms(requests.put, put) ?? kv.put(put);
      if (!put.hasLease) return this.#checkAlarms(requests.put, put) ?? this.#putWithAuth(request, put);
    }
    const kind = kindOf(field);
    if (kind === undefined) return this.#skip(request);
    const decoded = kind.decode(bytes, start, end) ?? decodeRaw(kind, request);
    check(decoded !== undefined, decodeInvariant);
    const skipsChecks = kind.skipsChecks?.(decoded) === true;
    const rejection = skipsChecks ? undefined : this.#checkAlarms(kind, decoded);
    if (rejection !== undefined) return rejection;
    const outcome =
      guard.allowsAll || skipsChecks
        ? kind.apply(decoded, this.#deps, hasWaiter, index)
        : this.#applyWithAuth(request, kind, decoded, { hasWaiter, index });
    return isWork(outcome) ? this.#start(outcome) : outcome;
  }

  #putWithAuth(caller: Identity, put: PutRequest): Outcome {
    const { guard, kv } = this.#deps;
    const error = authorizePutWithoutLease(guard, caller, put);
    return error === undefined ? kv.put(put) : rejected(error, this.revision);
  }

  /** Applies a request if the user recorded in its entry has permission. */
  *#applyWithAuth<Request>(
    caller: Identity,
    kind: RequestKind<Request>,
    request: Request,
    { hasWaiter, index }: { readonly hasWaiter: boolean; readonly index: number },
  ): Work<Outcome> {
    const { guard, leases, kv } = this.#deps;
    if (kind.authorize !== undefined) {
      const result = kind.authorize({ guard, caller, leases, budget: kv.budget }, request);
      const error = typeof result === 'object' ? yield* result : result;
      if (error !== undefined) return rejected(error, this.revision);
    }
    const outcome = kind.apply(request, this.#deps, hasWaiter, index);
    return isWork(outcome) ? yield* outcome : outcome;
  }

  /**
   * Skips etcd requests that have no effect here. Throws on an unknown request, because skipping it would make this
   * member diverge.
   */
  #skip({ field, unknownField }: InternalRaftRequest): Outcome {
    if (field === 0) throw unknownRequest(unknownField);
    return { kind: 'done', revision: this.revision };
  }

  /** Runs one more slice of the request that is being applied. */
  resume(): Outcome | undefined {
    check(this.#work !== undefined, 'a request continues only until it has an outcome');
    const step = this.#work.next();
    if (step.done !== true) {
      this.#deps.store.suspend();
      return undefined;
    }
    this.#work = undefined;
    return step.value;
  }

  #start(work: Work<Outcome>): Outcome | undefined {
    this.#work = work;
    return this.resume();
  }

  /** Returns a rejection if an active alarm of any member forbids the request. */
  #checkAlarms<Request>(kind: RequestKind<Request>, request: Request): Outcome | undefined {
    const { noSpace, corrupt } = this.#deps.alarms;
    if (!noSpace && !corrupt) return undefined;
    const error = alarmError({ noSpace, corrupt }, kind, request);
    return error === undefined ? undefined : rejected(error, this.revision);
  }
}

/** Decodes without UTF-8 validation. etcd before 3.7 proposes names with invalid UTF-8, even in requests that fail. */
function decodeRaw(kind: RequestKind, { bytes, start, end }: InternalRaftRequest): unknown {
  return withRawText(() => kind.decode(bytes, start, end));
}

function unknownRequest(field: number): Unservable {
  const description =
    field === 0 ? 'an entry without a request' : `a request that this version does not know (field ${field})`;
  return new Unservable(
    `the log contains ${description}`,
    'upgrade this member to the version of the others; its data is intact',
  );
}

/** Returns the error that the active alarms cause. CORRUPT comes first. NOSPACE rejects only requests with a cost. */
function alarmError<Request>(
  alarms: { readonly noSpace: boolean; readonly corrupt: boolean },
  kind: RequestKind<Request>,
  request: Request,
): ErrorName | undefined {
  if (alarms.corrupt && kind.failsWhenCorrupt === true) return 'corrupt';
  return alarms.noSpace && (kind.cost?.(request) ?? 0) > 0 ? 'noSpace' : undefined;
}

function isWork(outcome: Outcome | Work<Outcome>): outcome is Work<Outcome> {
  return !('kind' in outcome);
}
