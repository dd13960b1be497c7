/**
 * Checks whether a received database can be imported. It reads everything as an import would, but stores nothing.
 *
 * A member must not begin its log at a snapshot whose database it cannot read, because it could never start again.
 */
import { decodeAlarm } from '../../apply/alarm-store.js';
import { type Bytes, equalBytes, text } from '../../base/bytes.js';
import { MembershipStore } from '../../cluster/store.js';
import { decodeLease } from '../../lease/record.js';
import {
  appliedKey,
  buckets,
  confStateKey,
  finishedCompactionKey,
  scheduledCompactionKey,
} from '../../mvcc/buckets.js';
import { decodeRevision } from '../../mvcc/revision-bytes.js';
import { KeyValue } from '../../wire/messages/key-value.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import type { ConfState } from '../../wire/raftpb/types.js';
import { decodeConfState } from '../records/conf-state-record.js';
import { validateConfState } from '../records/etcd-membership.js';
import type { DatabaseSink } from './database-import.js';

const isMembershipBucket = (bucket: string) =>
  bucket === buckets.members || bucket === buckets.membersRemoved || bucket === buckets.cluster;

export class DatabaseChecker implements DatabaseSink {
  /** The first error that was found. */
  error: string | undefined;
  readonly #index: number;
  readonly #kv = new KeyValue();
  readonly #members = new MembershipStore(0);
  #confState: ConfState | undefined;

  /** `index` is the index of the snapshot that the database belongs to. */
  constructor(index: number) {
    this.#index = index;
  }

  /** How raft's voters and learners differ from the members, once all records were read. */
  get membershipError(): string | undefined {
    const members = this.#members.list();
    return this.#confState && members.length > 0 ? validateConfState(members, this.#confState) : undefined;
  }

  append(main: number, _sub: number, tombstone: boolean, value: Bytes): void {
    const kv = this.#kv;
    // A restore with a revision bump leaves an entry without a value, in etcd as well as here.
    const isPut = !tombstone && value.length > 0;
    if (kv.decode(value, 0, value.length) !== decodeFailure.none) this.error ??= `revision ${main} is no KeyValue`;
    else if (isPut && kv.modRevision !== main) this.error ??= `revision ${main} says that it is ${kv.modRevision}`;
  }

  setRecord(bucket: string, key: Bytes, value: Bytes): void {
    if (bucket === buckets.meta && equalBytes(key, appliedKey)) this.#checkAppliedIndex(value);
    try {
      this.#read(bucket, key, value);
    } catch (cause) {
      this.error ??= `a record of ${bucket} cannot be read: ${cause instanceof Error ? cause.message : String(cause)}`;
    }
  }

  #checkAppliedIndex(value: Bytes): void {
    const applied = value.length === 8 ? new DataView(value.buffer, value.byteOffset, 8).getBigUint64(0) : -1n;
    if (applied < 0n || applied > BigInt(this.#index)) {
      this.error ??= `its applied index is ${applied}, and that of its snapshot ${this.#index}`;
    }
  }

  /** Parses a record with its bucket's decoder, which throws if the record is invalid. */
  #read(bucket: string, key: Bytes, value: Bytes): void {
    if (bucket === buckets.lease) decodeLease(value);
    else if (bucket === buckets.alarm) decodeAlarm(key);
    else if (isMembershipBucket(bucket)) this.#members.load(bucket, text(key), value);
    else if (bucket === buckets.meta) {
      if (equalBytes(key, confStateKey)) this.#confState = decodeConfState(value);
      else if (equalBytes(key, scheduledCompactionKey) || equalBytes(key, finishedCompactionKey)) decodeRevision(value);
    }
  }
}
