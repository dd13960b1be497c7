/**
 * The state that a member must have after each entry of its log, computed in the simplest way. Generated code decodes
 * every request, and a `NaiveStore` and a map of leases execute it. The model keeps the full history, so it can
 * distinguish compacted revisions from lost ones.
 *
 * Each outcome is a line of text. Clients format responses in the same way, so that the two can be compared.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { text } from '../../base/bytes.js';
import type { InternalRaftRequest } from '../../gen/etcdserverpb/raft_internal_pb.js';
import { InternalRaftRequestSchema } from '../../gen/etcdserverpb/raft_internal_pb.js';
import type {
  AlarmRequest,
  CompactionRequest,
  Compare,
  DeleteRangeRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  PutRequest,
  RangeResponse,
  RequestOp,
  TxnRequest,
} from '../../gen/etcdserverpb/rpc_pb.js';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  Compare_CompareResult as CompareResult,
} from '../../gen/etcdserverpb/rpc_pb.js';
import type { KeyValue } from '../../gen/mvccpb/kv_pb.js';
import { keyText } from '../../server/fixtures/key-text.js';
import { type Fact, NaiveStore } from '../../server/fixtures/naive-store.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import { V2Model } from '../v2/model.js';
import { AuthModel, authChangeOf, type Caller } from './auth-model.js';
import { MembersModel } from './members-model.js';
import { Timeline } from './timeline.js';

/** The minimum TTL of etcd with an election timeout of one second. */
export const ttlSecondsMin = 2;

export function decodeRequest(entry: Entry): InternalRaftRequest | undefined {
  if (entry.type !== entryType.normal || entry.data.length === 0) return undefined;
  return fromBinary(InternalRaftRequestSchema, entry.data);
}

/** The options of a range that omits nothing and sorts by key. */
export const fullRange = {
  order: 0,
  target: 0,
  keysOnly: false,
  countOnly: false,
  minMod: 0,
  maxMod: 0,
  minCreate: 0,
  maxCreate: 0,
};

export interface ModelLease {
  readonly ttlSeconds: number;
  /** The last checkpoint, or 0. Undefined if members may differ: before version 3.6, they need not store it. */
  readonly remainingSeconds: number | undefined;
  /** The entry that granted the lease or set that checkpoint. */
  readonly index: number;
}

/** The field of an alarm request which says that members may disarm the alarm. */
const autoDisarmField = 1000;

export class Model {
  readonly store = new NaiveStore();
  readonly compactions = new Timeline(-1);
  readonly members = new MembersModel();
  readonly v2 = new V2Model(this.members);
  readonly auth = new AuthModel();
  readonly leases = new Map<bigint, number>();
  /** Leases that were granted, and then revoked or expired. */
  readonly revoked = new Set<bigint>();
  /** For each lease, the index of the last entry that granted or revoked it. */
  readonly leaseChanges = new Map<bigint, number>();
  /** The members with a NOSPACE alarm, and whether it is disarmed automatically once they have space. */
  readonly spaceAlarms = new Timeline<ReadonlyMap<bigint, boolean>>(new Map());
  /** How often an alarm was raised, and how many checkpoints of leases were set or cleared. */
  alarmCount = 0;
  leaseCheckpoints = 0;
  applied = 0;
  /** The revisions that forced starts have jumped to. A member stores each as an empty row, with the empty key. */
  readonly raisedTo: number[] = [];
  /** The outcome of each request, by index. */
  readonly outcomes: string[] = [];
  /** The revision after each entry, by index. */
  readonly #revisions = [1];
  readonly #leaseTimelines = new Map<bigint, Timeline<ModelLease | undefined>>();

  apply(entry: Entry): void {
    const request = decodeRequest(entry);
    this.applied = entry.index;
    this.outcomes[entry.index] = request === undefined ? '' : this.#execute(request);
    this.members.apply(entry, request);
    this.v2.apply(entry, request, this.leases, this.hasSpaceAlarm);
    this.#revisions[entry.index] = this.store.revision;
  }

  /** Raises the revision at the last entry, and compacts everything before it, as a forced start may. */
  raiseRevision(amount: number): void {
    const { store, applied } = this;
    store.revision += amount;
    store.compact(store.revision);
    this.compactions.set(applied, store.compacted);
    this.#revisions[applied] = store.revision;
    this.raisedTo.push(store.revision);
  }

  /** The revision after the entry at `index`, or the newest one if the model has not applied that yet. */
  revisionAt(index: number): number {
    return this.#revisions[index] ?? this.store.revision;
  }

  get hasSpaceAlarm(): boolean {
    return this.spaceAlarms.now.size > 0;
  }

  leaseAt(id: bigint, index: number): ModelLease | undefined {
    return this.#leaseTimelines.get(id)?.at(index);
  }

  leasesAt(index: number): Map<bigint, ModelLease> {
    const leases = new Map<bigint, ModelLease>();
    for (const [id, timeline] of this.#leaseTimelines) {
      const lease = timeline.at(index);
      if (lease !== undefined) leases.set(id, lease);
    }
    return leases;
  }

  #setLease(id: bigint, lease: Omit<ModelLease, 'index'> | undefined): void {
    const timeline = this.#leaseTimelines.get(id) ?? new Timeline<ModelLease | undefined>(undefined);
    this.#leaseTimelines.set(id, timeline);
    timeline.set(this.applied, lease && { ...lease, index: this.applied });
  }

  leaseKeysOf(lease: bigint): string[] {
    return this.store
      .keysOf('', '', this.store.revision)
      .filter((kv) => kv.lease === lease)
      .map(({ key }) => key);
  }

  #execute(request: InternalRaftRequest): string {
    if (this.hasSpaceAlarm && addsData(request)) return errorLine('noSpace');
    if (authChangeOf(request) !== undefined) {
      const error = this.auth.apply(this.applied, request);
      return error === undefined ? 'done' : errorLine(error);
    }
    const forbidden = this.auth.now.isEnabled ? this.#checkPermission(request) : undefined;
    if (forbidden !== undefined) return errorLine(forbidden);
    if (request.alarm !== undefined) return this.#alarm(request.alarm);
    if (request.put !== undefined) return this.#put(request.put);
    if (request.deleteRange !== undefined) return this.#delete(request.deleteRange);
    if (request.txn !== undefined) return this.#txn(request.txn);
    if (request.compaction !== undefined) return this.#compact(request.compaction);
    if (request.leaseGrant !== undefined) return this.#grant(request.leaseGrant);
    if (request.leaseRevoke !== undefined) return this.#revoke(request.leaseRevoke.ID);
    if (request.leaseCheckpoint !== undefined) this.#checkpoint(request.leaseCheckpoint);
    return '';
  }

  /** Checks only the request's first key. That is enough, because users without the root role send only simple puts. */
  #checkPermission({ header, put, deleteRange, txn, leaseRevoke }: InternalRaftRequest): ErrorName | undefined {
    const caller: Caller = header ?? { username: '', authRevision: 0n };
    const { now } = this.auth;
    if (leaseRevoke === undefined)
      return (put ?? deleteRange ?? txn) && now.checkKey(caller, 'write', put === undefined ? '' : keyText(put.key));
    const [attached] = now.checkRoot(caller.username) === undefined ? [] : this.leaseKeysOf(leaseRevoke.ID);
    return attached === undefined ? undefined : now.checkKey(caller, 'write', attached);
  }

  #alarm({ action, alarm, memberID, $unknown = [] }: AlarmRequest): string {
    if (alarm !== AlarmType.NOSPACE) return '';
    const alarms = new Map(this.spaceAlarms.now);
    if (action === AlarmAction.DEACTIVATE) alarms.delete(memberID);
    else if (action === AlarmAction.ACTIVATE) {
      alarms.set(memberID, alarms.get(memberID) !== false && $unknown.some(({ no }) => no === autoDisarmField));
      this.alarmCount++;
    }
    this.spaceAlarms.set(this.applied, alarms);
    return '';
  }

  #put(request: PutRequest): string {
    const error = this.#putError(request);
    if (error !== undefined) return errorLine(error);
    const line = this.#putOp(request);
    this.store.end();
    return `${line} @${this.store.revision}`;
  }

  #putError({ key, lease, ignoreValue, ignoreLease }: PutRequest): ErrorName | undefined {
    if (!this.#isValidLease(lease)) return 'leaseNotFound';
    const needsKey = ignoreValue || ignoreLease;
    return needsKey && this.store.at(keyText(key), this.store.revision) === undefined ? 'keyNotFound' : undefined;
  }

  #putOp({ key, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest): string {
    const old = this.store.at(keyText(key), this.store.inner);
    this.store.put(
      keyText(key),
      (ignoreValue ? old?.value : undefined) ?? text(value),
      (ignoreLease ? old?.lease : undefined) ?? lease,
    );
    return prevKv && old !== undefined ? `put over ${factLine(old)}` : 'put';
  }

  #delete(request: DeleteRangeRequest): string {
    const line = this.#deleteOp(request);
    this.store.end();
    return `${line} @${this.store.revision}`;
  }

  #deleteOp({ key, rangeEnd }: DeleteRangeRequest): string {
    return `deleted ${this.store.delete(keyText(key), endOf(rangeEnd))}`;
  }

  #txn(request: TxnRequest): string {
    const { store } = this;
    const succeeded = this.#succeeds(request);
    const ops = this.#chosenOps(request);
    for (const op of ops) {
      const error = this.#errorOf(op);
      if (error !== undefined) return errorLine(error);
    }
    const lines = ops.map((op) => this.#op(op));
    store.end();
    return `${succeeded} [${lines.join('; ')}] @${store.revision}`;
  }

  #succeeds({ compare }: TxnRequest): boolean {
    return compare.every((each) => this.#evaluate(each));
  }

  /** Returns the chosen branch's operations, flattened. Nested conditions are evaluated before any operation runs. */
  #chosenOps(txn: TxnRequest): RequestOp[] {
    const ops = this.#succeeds(txn) ? txn.success : txn.failure;
    return ops.flatMap((op) => (op.request.case === 'requestTxn' ? this.#chosenOps(op.request.value) : op));
  }

  /** Returns the error with which an operation fails its entire transaction, if any. */
  #errorOf({ request }: RequestOp): ErrorName | undefined {
    if (request.case === 'requestPut') return this.#putError(request.value);
    const revision = request.case === 'requestRange' ? Number(request.value.revision) : 0;
    if (revision > this.store.revision) return 'futureRevision';
    return revision !== 0 && revision < this.store.compacted ? 'compacted' : undefined;
  }

  #op({ request }: RequestOp): string {
    if (request.case === 'requestPut') return this.#putOp(request.value);
    if (request.case === 'requestDeleteRange') return this.#deleteOp(request.value);
    if (request.case !== 'requestRange') return '';
    const { key, rangeEnd, revision } = request.value;
    return rangeLine(this.store.keysOf(keyText(key), endOf(rangeEnd), Number(revision) || this.store.inner));
  }

  /** A comparison must hold for each key of its range. An empty range is like a key that does not exist. */
  #evaluate(compare: Compare): boolean {
    const kvs = this.store.keysOf(keyText(compare.key), endOf(compare.rangeEnd), this.store.revision);
    return (kvs.length === 0 ? [undefined] : kvs).every((kv) => this.#holdsFor(kv, compare));
  }

  #holdsFor(kv: Fact | undefined, { result, targetUnion: target }: Compare): boolean {
    if (target.case === undefined) return false;
    if (target.case === 'value') return kv?.value !== undefined && compares(kv.value, result, text(target.value));
    const found = { version: kv?.version, createRevision: kv?.create, modRevision: kv?.main, lease: kv?.lease };
    return compares(BigInt(found[target.case] ?? 0), result, target.value);
  }

  #compact({ revision }: CompactionRequest): string {
    const error = this.store.compact(Number(revision));
    this.compactions.set(this.applied, this.store.compacted);
    return error === undefined ? `compacted @${this.store.revision}` : errorLine(error);
  }

  #grant({ ID, TTL }: LeaseGrantRequest): string {
    if (this.leases.has(ID)) return errorLine('leaseExists');
    const seconds = Math.max(Number(TTL), ttlSecondsMin);
    this.leases.set(ID, seconds);
    this.#setLease(ID, { ttlSeconds: seconds, remainingSeconds: 0 });
    this.revoked.delete(ID);
    this.leaseChanges.set(ID, this.applied);
    return `granted ${ID} ${seconds} @${this.store.revision}`;
  }

  #revoke(id: bigint): string {
    if (!this.leases.has(id)) return errorLine('leaseNotFound');
    for (const key of this.leaseKeysOf(id)) this.store.delete(key, undefined);
    this.store.end();
    this.leases.delete(id);
    this.#setLease(id, undefined);
    this.revoked.add(id);
    this.leaseChanges.set(id, this.applied);
    return `revoked @${this.store.revision}`;
  }

  #checkpoint({ checkpoints }: LeaseCheckpointRequest): void {
    const isStored = (this.members.now.version ?? '') >= '3.6';
    for (const { ID, remainingTTL } of checkpoints) {
      const ttlSeconds = this.leases.get(ID);
      if (ttlSeconds === undefined) continue;
      this.#setLease(ID, { ttlSeconds, remainingSeconds: isStored ? Number(remainingTTL) : undefined });
      this.leaseCheckpoints++;
    }
  }

  #isValidLease(lease: bigint): boolean {
    return lease === 0n || this.leases.has(lease);
  }
}

function compares<T extends string | bigint>(found: T, result: CompareResult, expected: T): boolean {
  if (result === CompareResult.GREATER) return found > expected;
  if (result === CompareResult.LESS) return found < expected;
  return (found === expected) === (result === CompareResult.EQUAL);
}

/** Whether a NOSPACE alarm blocks the request. A transaction counts if either branch has a put. */
function addsData({ put, txn, leaseGrant }: InternalRaftRequest): boolean {
  const ops = txn === undefined ? [] : [...txn.success, ...txn.failure];
  return (put ?? leaseGrant) !== undefined || ops.some(({ request }) => request.case === 'requestPut');
}

function errorLine(name: ErrorName): string {
  return `refused: ${errors[name].text}`;
}

/** Converts a request's range end: undefined for a single key, and an empty string for an open end. */
export function endOf(rangeEnd: Uint8Array): string | undefined {
  if (rangeEnd.length === 0) return undefined;
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? '' : keyText(rangeEnd);
}

export function factLine({ key, main, value, create, version, lease }: Fact): string {
  return value === undefined ? `${key} gone ${main}` : `${key}=${value} ${create}/${main}/${version}/${lease}`;
}

export function kvLine(kv: KeyValue): string {
  const { createRevision, modRevision, version, lease } = kv;
  return `${keyText(kv.key)}=${text(kv.value)} ${createRevision}/${modRevision}/${version}/${lease}`;
}

/** `count` includes the keys that a limit has left out. */
export function rangeLine(kvs: readonly Fact[], count = kvs.length): string {
  return `range of ${count}: ${kvs.map(factLine).join(', ')}`;
}

export function responseLine({ kvs, count }: RangeResponse): string {
  return `range of ${count}: ${kvs.map(kvLine).join(', ')}`;
}
