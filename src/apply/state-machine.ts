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
import { Unservable } from '../base/unservable.js';
import type { Budget, Work } from '../base/work.js';
import type { ErrorName } from '../wire/errors.js';
import { withRawText } from '../wire/messages/generated.js';
import { PutRequest } from '../wire/messages/kv-requests.js';
import type { InternalRaftRequest } from '../wire/messages/raft-request.js';
import { decodeFailure } from '../wire/proto/failure.js';
import type { MachineParts } from './machine-parts.js';
import { type Outcome, refused } from './outcome.js';
import { plainPutRefusal } from './permissions.js';
import { kindOf, type RequestKind, requests } from './request-table.js';

const putField = requests.put.field;
/** `member/peers/incoming.ts` keeps others out of the log. */
const readable = 'the request of a committed entry can be decoded';

export class StateMachine {
  readonly #parts: MachineParts;
  /** Most requests are puts, so they share one object and skip the table. */
  readonly #put = new PutRequest();
  /** The request that is being applied in slices. */
  #work: Work<Outcome> | undefined;

  constructor(parts: MachineParts) {
    this.#parts = parts;
  }

  /** Increases while history is being compacted, because that changes the store between entries. */
  get compactionSlices(): number {
    return this.#parts.store.compactor.slices;
  }

  /** Writes to the value store what is only in memory. */
  record(): void {
    this.#parts.v2.record();
  }

  /** The budget for the next slice. */
  get budget(): Budget {
    return this.#parts.kv.budget;
  }

  get revision(): number {
    return this.#parts.store.revision;
  }

  /**
   * Returns undefined if the request needs more slices. Then the caller must call `resume` until it returns an outcome,
   * and must not change the request's bytes before that. `wanted` is false if nothing on this member waits for the
   * outcome. Then expensive responses are not built. `index` is that of the request's entry.
   */
  apply(request: InternalRaftRequest, wanted = true, index = 0): Outcome | undefined {
    const { field, bytes, start, end } = request;
    const { guard, kv } = this.#parts;
    if (field === putField) {
      const put = this.#put;
      check(put.decode(bytes, start, end) === decodeFailure.none, readable);
      if (guard.isOpen) return this.#refusal(requests.put, put) ?? kv.put(put);
      if (!put.hasLease) return this.#refusal(requests.put, put) ?? this.#guardedPut(request, put);
    }
    const kind = kindOf(field);
    if (kind === undefined) return this.#passOver(request);
    const decoded = kind.decode(bytes, start, end) ?? decodeRaw(kind, request);
    check(decoded !== undefined, readable);
    const isUnconditional = kind.isUnconditional?.(decoded) === true;
    const refusal = isUnconditional ? undefined : this.#refusal(kind, decoded);
    if (refusal !== undefined) return refusal;
    const outcome =
      guard.isOpen || isUnconditional
        ? kind.apply(decoded, this.#parts, wanted, index)
        : this.#guarded(request, kind, decoded, { wanted, index });
    return isWork(outcome) ? this.#begin(outcome) : outcome;
  }

  #guardedPut(caller: Identity, put: PutRequest): Outcome {
    const { guard, kv } = this.#parts;
    const error = plainPutRefusal(guard, caller, put);
    return error === undefined ? kv.put(put) : refused(error, this.revision);
  }

  /** Applies a request if its caller, whose user is in the entry, has permission. */
  *#guarded<Request>(
    caller: Identity,
    kind: RequestKind<Request>,
    request: Request,
    { wanted, index }: { readonly wanted: boolean; readonly index: number },
  ): Work<Outcome> {
    const { guard, leases, kv } = this.#parts;
    if (kind.refusal !== undefined) {
      const asked = kind.refusal({ guard, caller, leases, budget: kv.budget }, request);
      const error = typeof asked === 'object' ? yield* asked : asked;
      if (error !== undefined) return refused(error, this.revision);
    }
    const outcome = kind.apply(request, this.#parts, wanted, index);
    return isWork(outcome) ? yield* outcome : outcome;
  }

  /**
   * Ignores requests of etcd that change nothing here. A request that this version does not know must not be ignored,
   * because this member would then differ from the others.
   */
  #passOver({ field, unknownField }: InternalRaftRequest): Outcome {
    if (field === 0) throw unknownRequest(unknownField);
    return { kind: 'done', revision: this.revision };
  }

  /** Runs one more slice of the request that is being applied. */
  resume(): Outcome | undefined {
    check(this.#work !== undefined, 'a request continues only until it has an outcome');
    const step = this.#work.next();
    if (step.done !== true) {
      this.#parts.store.suspend();
      return undefined;
    }
    this.#work = undefined;
    return step.value;
  }

  #begin(work: Work<Outcome>): Outcome | undefined {
    this.#work = work;
    return this.resume();
  }

  /** The refusal if an active alarm of any member forbids the request. */
  #refusal<Request>(kind: RequestKind<Request>, request: Request): Outcome | undefined {
    const { noSpace, corrupt } = this.#parts.alarms;
    if (!noSpace && !corrupt) return undefined;
    const error = refusalUnderAlarms({ noSpace, corrupt }, kind, request);
    return error === undefined ? undefined : refused(error, this.revision);
  }
}

/** An etcd before 3.7 logs names that are not UTF-8, even in requests that it then refuses. */
function decodeRaw(kind: RequestKind, { bytes, start, end }: InternalRaftRequest): unknown {
  return withRawText(() => kind.decode(bytes, start, end));
}

function unknownRequest(field: number): Unservable {
  const what =
    field === 0 ? 'an entry without a request' : `a request that this version does not know (field ${field})`;
  return new Unservable(
    `the log contains ${what}`,
    'upgrade this member to the version of the others; its data is intact',
  );
}

/** Corruption is the more serious alarm. Without space, requests that need none are still applied. */
function refusalUnderAlarms<Request>(
  alarms: { readonly noSpace: boolean; readonly corrupt: boolean },
  kind: RequestKind<Request>,
  request: Request,
): ErrorName | undefined {
  if (alarms.corrupt && kind.refusedWhenCorrupt === true) return 'corrupt';
  return alarms.noSpace && (kind.cost?.(request) ?? 0) > 0 ? 'noSpace' : undefined;
}

function isWork(outcome: Outcome | Work<Outcome>): outcome is Work<Outcome> {
  return !('kind' in outcome);
}
