/**
 * The active alarms of all members. The store is replicated, because it changes only as entries are applied.
 *
 * While any member has a NOSPACE alarm, writes that need space are rejected. While any member has a CORRUPT alarm, all
 * writes are. An alarm stays active until it is disarmed. As in etcd, its record is in the bucket `alarm`. The key is
 * an encoded `AlarmMember`.
 *
 * A NOSPACE alarm for low memory or disk space has an auto-disarm flag, in its request and in its record. etcd and
 * older Quorate versions ignore it. The flag never affects what is applied: it only lets members propose a disarm.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { WireType } from '@bufbuild/protobuf/wire';
import { type Bytes, noBytes } from '../base/bytes.js';
import type { MemberId } from '../base/ids.js';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmMemberSchema,
  type AlarmRequest,
  AlarmRequestSchema,
  AlarmType,
} from '../gen/etcdserverpb/rpc_pb.js';
import { buckets } from '../mvcc/buckets.js';
import type { ValueStore } from '../mvcc/value-store.js';
import type { Alarm } from './outcome.js';

export interface AlarmChange extends Alarm {
  readonly action: AlarmAction;
  readonly autoDisarm?: boolean;
}

const disarmFlag = { no: 1000, wireType: WireType.Varint, data: Uint8Array.of(1) };

export function encodeAlarmRequest({ action, memberId, alarm, autoDisarm }: AlarmChange): Bytes {
  const request = create(AlarmRequestSchema, { action, memberID: memberId, alarm });
  if (autoDisarm === true) request.$unknown = [disarmFlag];
  return toBinary(AlarmRequestSchema, request);
}

export const hasAutoDisarm = ({ $unknown = [] }: AlarmRequest): boolean =>
  $unknown.some(({ no }) => no === disarmFlag.no);

export class AlarmStore {
  readonly #values: ValueStore;
  #alarms: readonly Alarm[] = [];
  /** Whether an alarm of each type is active. Cached, because every write checks them. */
  noSpace = false;
  corrupt = false;
  /** The members whose NOSPACE alarm has the auto-disarm flag. */
  readonly autoDisarmMembers = new Set<MemberId>();

  constructor(values: ValueStore) {
    this.#values = values;
    this.restore();
  }

  /** Reads all alarms from the value store's records. */
  restore(): void {
    const alarms: Alarm[] = [];
    this.autoDisarmMembers.clear();
    this.#values.scanRecords(buckets.alarm, (key, value) => {
      const alarm = decodeAlarm(key);
      alarms.push(alarm);
      if (value.length > 0) this.autoDisarmMembers.add(alarm.memberId);
    });
    this.#alarms = alarms;
    this.#updateFlags();
  }

  /** Alarms of one type, or all of them for `AlarmType.NONE`. */
  list(type: number): readonly Alarm[] {
    return type === AlarmType.NONE ? this.#alarms : this.#alarms.filter(({ alarm }) => alarm === type);
  }

  /** Executes one `AlarmRequest`. Returns the alarms that it listed, raised or disarmed. */
  apply(action: AlarmAction, memberId: MemberId, type: number, autoDisarm = false): readonly Alarm[] {
    switch (action) {
      case AlarmAction.GET:
        return this.list(type);
      case AlarmAction.ACTIVATE:
        return this.activate(memberId, type, autoDisarm);
      case AlarmAction.DEACTIVATE:
        return this.deactivate(memberId, type);
    }
  }

  /** Raises an alarm and returns it, even if it was already active. `NONE` raises nothing. */
  activate(memberId: MemberId, type: number, autoDisarm = false): readonly Alarm[] {
    if (type === AlarmType.NONE) return [];
    const raised = { memberId, alarm: type };
    const isNoSpace = type === AlarmType.NOSPACE;
    if (this.#indexOf(memberId, type) < 0) {
      this.#alarms = [...this.#alarms, raised];
      if (isNoSpace && autoDisarm) this.autoDisarmMembers.add(memberId);
      this.#values.setRecord(buckets.alarm, recordKey(raised), isNoSpace && autoDisarm ? disarmFlag.data : noBytes);
      this.#updateFlags();
    } else if (isNoSpace && !autoDisarm && this.autoDisarmMembers.delete(memberId)) {
      // The alarm now has a second cause, so only the operator may disarm it.
      this.#values.setRecord(buckets.alarm, recordKey(raised), noBytes);
    }
    return [raised];
  }

  /** Disarms an alarm. Returns it, or nothing if it was not active. */
  deactivate(memberId: MemberId, type: number): readonly Alarm[] {
    const at = this.#indexOf(memberId, type);
    if (at < 0) return [];
    const disarmed = this.#alarms.filter((_, i) => i === at);
    this.#alarms = this.#alarms.filter((_, i) => i !== at);
    if (type === AlarmType.NOSPACE) this.autoDisarmMembers.delete(memberId);
    for (const alarm of disarmed) this.#values.deleteRecord(buckets.alarm, recordKey(alarm));
    this.#updateFlags();
    return disarmed;
  }

  #indexOf(memberId: MemberId, type: number): number {
    return this.#alarms.findIndex((alarm) => alarm.memberId === memberId && alarm.alarm === type);
  }

  #updateFlags(): void {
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
