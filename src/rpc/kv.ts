/**
 * `etcdserverpb.KV`: decodes and validates requests, asks the member, and encodes responses.
 *
 * A write is proposed as the client's own bytes, so it is decoded here only to be checked. A read is answered within
 * the call if the member can serve it right away. Otherwise its bytes are kept until the read index is confirmed.
 */

import type { Outcome } from '../apply/outcome.js';
import { plainPutRefusal, txnRefusal } from '../apply/permissions.js';
import { putCost, txnCost } from '../apply/quota.js';
import { requestField } from '../apply/request-field.js';
import { beginRequest } from '../apply/request-span.js';
import type { CallPermission } from '../auth/call-permission.js';
import type { Caller } from '../auth/caller.js';
import type { Refusal } from '../auth/guard.js';
import type { Bytes } from '../base/bytes.js';
import type { ServerCounters } from '../base/counters.js';
import type { Histogram } from '../base/histogram.js';
import { Budget, finish } from '../base/work.js';
import type { LeaseStore } from '../lease/store.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { InternalLeases } from '../v2/internal-leases.js';
import { markBits } from '../v2/marker-leases.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { CompactionRequest, DeleteRangeRequest, PutRequest } from '../wire/messages/kv-requests.js';
import { type RequestOp, TxnRequest } from '../wire/messages/txn-request.js';
import type { DecodeFailure } from '../wire/proto/failure.js';
import { refuse } from './answers.js';
import { PendingRead } from './call-context.js';
import { RangeMethod, type RangeParts } from './range.js';
import { RangeStreamMethod } from './range-stream.js';
import { ReadTxns } from './read-txn.js';
import { isReadOnly, isSerializable, validateDeleteRange, validatePut, writesNothing } from './validate.js';
import { validateTxn } from './validate-txn.js';
import { WriteMethod, type WriteParts, WriteReply } from './write.js';

/** Upper bound on how much longer a log entry is than its request. */
const entryOverheadBytes = 64;

export interface KvParts extends WriteParts, RangeParts {
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly leases: LeaseStore;
  /** While a member's data is known to be corrupt, no writes are applied. */
  readonly alarms: { readonly corrupt: boolean };
}

export function kvMethods(parts: KvParts): [string, Method][] {
  const path = (name: string) => `/etcdserverpb.KV/${name}`;
  return [
    [path('Range'), new RangeMethod(parts)],
    [path('RangeStream'), new RangeStreamMethod(parts)],
    [path('Put'), new PutMethod(parts)],
    [path('DeleteRange'), new DeleteRangeMethod(parts)],
    [path('Txn'), new TxnMethod(parts)],
    [path('Compact'), new CompactMethod(parts)],
  ];
}

/** No key may be attached to an internal lease, in whichever branch of a transaction. */
function leaseFault(request: RequestOp, internal: InternalLeases): ErrorName | undefined {
  return namesInternalLease(request, internal) ? 'leaseNotFound' : undefined;
}

function namesInternalLease(op: RequestOp, internal: InternalLeases): boolean {
  if (op.kind === 'put') return op.leaseHi >>> 16 === markBits && internal.has(op.lease);
  if (op.kind !== 'txn') return false;
  for (const inner of op.success) if (namesInternalLease(inner, internal)) return true;
  for (const inner of op.failure) if (namesInternalLease(inner, internal)) return true;
  return false;
}

class PutMethod extends WriteMethod {
  protected readonly field = requestField.put;
  readonly #request = new PutRequest();

  protected decode(bytes: Bytes, start: number, end: number): DecodeFailure {
    return this.#request.decode(bytes, start, end);
  }

  protected validate(): ErrorName | undefined {
    return validatePut(this.#request) ?? leaseFault(this.#request, this.answers.internalLeases);
  }

  protected override cost(): number {
    return putCost(this.#request);
  }

  protected override get operation(): RequestOp {
    return this.#request;
  }

  protected override permissionRefusal(caller: Caller): Refusal {
    return plainPutRefusal(this.answers.guard, caller, this.#request);
  }
}

class DeleteRangeMethod extends WriteMethod {
  protected readonly field = requestField.deleteRange;
  readonly #request = new DeleteRangeRequest();

  protected decode(bytes: Bytes, start: number, end: number): DecodeFailure {
    return this.#request.decode(bytes, start, end);
  }

  protected validate(): ErrorName | undefined {
    return validateDeleteRange(this.#request);
  }
}

class CompactMethod extends WriteMethod {
  protected readonly field = requestField.compaction;
  readonly #request = new CompactionRequest();

  protected decode(bytes: Bytes, start: number, end: number): DecodeFailure {
    return this.#request.decode(bytes, start, end);
  }

  protected validate(): ErrorName | undefined {
    return undefined;
  }

  protected override accepted(call: Call, bytes: Bytes, start: number, end: number): void {
    if (this.answers.admitted(call) === undefined) return;
    this.propose(call, bytes, start, end, this.#request.physical);
  }
}

const isLarge = (outcome: Outcome): boolean =>
  outcome.kind === 'largeRead' || (outcome.kind === 'txn' && outcome.body.length > 1);

class TxnMethod extends WriteMethod {
  #seconds: Histogram | undefined;
  protected readonly field = requestField.txn;
  readonly #maxTxnOps: number;
  readonly #counters: ServerCounters;
  readonly #cursor = new RangeCursor(this.parts.store);
  readonly #reads: ReadTxns;
  readonly #kvParts: KvParts;
  #request = new TxnRequest();

  constructor(parts: KvParts) {
    super(parts);
    this.#maxTxnOps = parts.maxTxnOps;
    this.#counters = parts.counters;
    this.#reads = new ReadTxns(parts);
    this.#kvParts = parts;
  }

  protected decode(bytes: Bytes, start: number, end: number): DecodeFailure {
    this.#request = new TxnRequest();
    return this.#request.decode(bytes, start, end);
  }

  protected validate(): ErrorName | undefined {
    return (
      validateTxn(this.#request, this.#maxTxnOps) ??
      leaseFault(this.#request, this.answers.internalLeases) ??
      this.#memoryRefusal(this.#request)
    );
  }

  /** A range is judged before the transaction is proposed, because nothing may refuse it afterwards. */
  #memoryRefusal(op: RequestOp): ErrorName | undefined {
    const { store } = this.parts;
    if (op.kind === 'range' && op.rangeEndEnd > op.rangeEndStart) {
      this.#cursor.openAt(op, store.revision);
      return store.memoryRefusal(this.#cursor.heldBytes);
    }
    if (op.kind !== 'txn') return undefined;
    let refusal: ErrorName | undefined;
    for (const inner of op.success) refusal ??= this.#memoryRefusal(inner);
    for (const inner of op.failure) refusal ??= this.#memoryRefusal(inner);
    return refusal;
  }

  protected override cost(): number {
    return txnCost(this.#request);
  }

  protected override get operation(): RequestOp {
    return this.#request;
  }

  protected override permissionRefusal(caller: Caller): Refusal {
    return this.#refusal(caller, this.#request);
  }

  protected override accepted(call: Call, bytes: Bytes, start: number, end: number): void {
    if (!this.#isOnlyRead(end - start)) return this.propose(call, bytes, start, end, false);
    if (call.span !== undefined) beginRequest(call.span, this.field, bytes, start, end);
    const { member } = this.answers;
    const beganMs = call.receivedMs;
    const isNow = isSerializable(this.#request) || member.readsNow;
    if (isNow && this.#isForbidden(call, this.#request)) return;
    const outcome = isNow ? this.#reads.runNow(this.#request) : undefined;
    if (outcome !== undefined && !isLarge(outcome)) return this.#answer(call, outcome, beganMs);
    // The transport reuses its buffer.
    const kept = bytes.slice(start, end);
    call.state = kept;
    const request = new TxnRequest();
    request.decode(kept, 0, kept.length);
    if (outcome !== undefined) return this.#answerWithPermission(call, request, outcome, beganMs);
    if (isNow) return this.#answerLater(call, request, beganMs);
    member.readIndex(
      new PendingRead(call, () => {
        if (this.#isForbidden(call, request)) return;
        const found = this.#reads.runNow(request);
        if (found === undefined) this.#answerLater(call, request, beganMs);
        else this.#answerWithPermission(call, request, found, beganMs);
      }),
    );
  }

  /**
   * Checks permissions, and refuses the call if they are missing. This happens only when the state is recent enough to
   * read, because permissions are part of it.
   */
  #isForbidden(call: Call, request: TxnRequest): boolean {
    const { guard } = this.answers;
    if (guard.isOpen) return false;
    const caller = this.answers.callerOf(call);
    if (caller === undefined) return true;
    const refusal = this.#refusal(caller, request) ?? this.answers.outdated(caller);
    if (refusal !== undefined) refuse(call, refusal);
    return refusal !== undefined;
  }

  #refusal(caller: Caller, request: TxnRequest): Refusal {
    const { guard } = this.answers;
    if (guard.isOpen) return undefined;
    return finish(txnRefusal({ guard, caller, leases: this.#kvParts.leases, budget: new Budget() }, request));
  }

  /**
   * In etcd, a nested transaction becomes a log entry even if it only reads. A client can notice that only if the entry
   * would be refused, so only then is it proposed here.
   */
  #isOnlyRead(bytes: number): boolean {
    if (isReadOnly(this.#request)) return true;
    const { alarms, maxRequestBytes } = this.#kvParts;
    return !alarms.corrupt && bytes + entryOverheadBytes <= maxRequestBytes && writesNothing(this.#request);
  }

  #answerLater(call: Call, request: TxnRequest, beganMs: number): void {
    this.#reads.runLater(call, request, (outcome) => {
      // Permissions may have changed since the transaction began.
      if (!this.#isForbidden(call, request)) this.#answerWithPermission(call, request, outcome, beganMs);
    });
  }

  /** A large answer stops if its caller loses the permission while it is sent. */
  #answerWithPermission(call: Call, request: TxnRequest, outcome: Outcome, beganMs: number): void {
    if (!isLarge(outcome)) return this.#answer(call, outcome, beganMs);
    const permission = this.answers.callPermission(call, (caller) => this.#refusal(caller, request));
    if (permission !== undefined) this.#answer(call, outcome, beganMs, permission);
  }

  #answer(call: Call, outcome: Outcome, beganMs: number, permission?: CallPermission): void {
    new WriteReply(this.parts, call, false).applied(outcome, permission);
    this.#seconds ??= this.#counters.requestSeconds.of('ReadonlyTxn true');
    const tookMs = this.answers.member.nowMs() - beganMs;
    this.#seconds.observe(tookMs / 1000);
    this.#counters.recentReads.observe(tookMs);
  }
}
