/**
 * The active alarms of all members. The store is replicated, because it changes only as entries are applied.
 *
 * While any member has a NOSPACE alarm, writes that need space are refused. While any member has a CORRUPT alarm, all
 * writes are. An alarm stays active until it is disarmed. As in etcd, its record is in the bucket `alarm`. The key is
 * an encoded `AlarmMember`, and there is no value.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes } from '../base/bytes.js';
import type { MemberId } from '../base/ids.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmMemberSchema, AlarmType } from '../gen/etcdserverpb/rpc_pb.js';
import { buckets } from '../mvcc/buckets.js';
import type { ValueStore } from '../mvcc/value-store.js';
import type { Alarm } from './outcome.js';

export class AlarmStore {
  readonly #values: ValueStore;
  #alarms: readonly Alarm[] = [];
  /** Stored in addition to the list, because every write checks these. */
  noSpace = false;
  corrupt = false;

  constructor(values: ValueStore) {
    this.#values = values;
    this.restore();
  }

  /** Reads all alarms from the value store's records. */
  restore(): void {
    const alarms: Alarm[] = [];
    this.#values.scanRecords(buckets.alarm, (key) => {
      alarms.push(decodeAlarm(key));
    });
    this.#alarms = alarms;
    this.#note();
  }

  /** Alarms of one type, or all of them for `AlarmType.NONE`. */
  list(type: number): readonly Alarm[] {
    return type === AlarmType.NONE ? this.#alarms : this.#alarms.filter(({ alarm }) => alarm === type);
  }

  /** Executes one `AlarmRequest`. Returns the alarms that it listed, raised or disarmed. */
  act(action: AlarmAction, memberId: MemberId, type: number): readonly Alarm[] {
    switch (action) {
      case AlarmAction.GET:
        return this.list(type);
      case AlarmAction.ACTIVATE:
        return this.activate(memberId, type);
      case AlarmAction.DEACTIVATE:
        return this.deactivate(memberId, type);
    }
  }

  /** Raises an alarm and returns it, even if it was already active. `NONE` raises nothing. */
  activate(memberId: MemberId, type: number): readonly Alarm[] {
    if (type === AlarmType.NONE) return [];
    const raised = { memberId, alarm: type };
    if (this.#at(memberId, type) < 0) {
      this.#alarms = [...this.#alarms, raised];
      this.#values.setRecord(buckets.alarm, recordKey(raised), noBytes);
      this.#note();
    }
    return [raised];
  }

  /** Disarms an alarm. Returns it, or nothing if it was not active. */
  deactivate(memberId: MemberId, type: number): readonly Alarm[] {
    const at = this.#at(memberId, type);
    if (at < 0) return [];
    const ended = this.#alarms.filter((_, place) => place === at);
    this.#alarms = this.#alarms.filter((_, place) => place !== at);
    for (const alarm of ended) this.#values.deleteRecord(buckets.alarm, recordKey(alarm));
    this.#note();
    return ended;
  }

  #at(memberId: MemberId, type: number): number {
    return this.#alarms.findIndex((alarm) => alarm.memberId === memberId && alarm.alarm === type);
  }

  #note(): void {
    this.noSpace = this.#alarms.some(({ alarm }) => alarm === AlarmType.NOSPACE);
    this.corrupt = this.#alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT);
  }
}

/** Decodes the key of a record. Throws if it is not an alarm. */
export function decodeAlarm(key: Bytes): Alarm {
  const { memberID, alarm } = fromBinary(AlarmMemberSchema, key);
  return { memberId: memberID as MemberId, alarm };
}

function recordKey({ memberId, alarm }: Alarm): Bytes {
  return toBinary(AlarmMemberSchema, create(AlarmMemberSchema, { memberID: memberId, alarm }));
}
