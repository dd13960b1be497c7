/**
 * The active alarms of all members. The store is replicated, because it changes only as entries are applied.
 *
 * While any member has a NOSPACE alarm, writes that need space are refused. While any member has a CORRUPT alarm, all
 * writes are. An alarm stays active until it is disarmed. As in etcd, its record is in the bucket `alarm`. The key is
 * an encoded `AlarmMember`.
 *
 * A NOSPACE alarm for memory or disk is marked, in a field of its request and by a value in its record. etcd and older
 * versions ignore both. The mark changes nothing in what is applied: it only allows members to propose the disarming.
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
  readonly endsWithRoom?: boolean;
}

const mark = { no: 1000, wireType: WireType.Varint, data: Uint8Array.of(1) };

export function encodeAlarmRequest({ action, memberId, alarm, endsWithRoom }: AlarmChange): Bytes {
  const request = create(AlarmRequestSchema, { action, memberID: memberId, alarm });
  if (endsWithRoom === true) request.$unknown = [mark];
  return toBinary(AlarmRequestSchema, request);
}

export const isMarked = ({ $unknown = [] }: AlarmRequest): boolean => $unknown.some(({ no }) => no === mark.no);

export class AlarmStore {
  readonly #values: ValueStore;
  #alarms: readonly Alarm[] = [];
  /** Stored in addition to the list, because every write checks these. */
  noSpace = false;
  corrupt = false;
  /** The members whose NOSPACE alarm is marked. */
  readonly endingWithRoom = new Set<MemberId>();

  constructor(values: ValueStore) {
    this.#values = values;
    this.restore();
  }

  /** Reads all alarms from the value store's records. */
  restore(): void {
    const alarms: Alarm[] = [];
    this.endingWithRoom.clear();
    this.#values.scanRecords(buckets.alarm, (key, value) => {
      const alarm = decodeAlarm(key);
      alarms.push(alarm);
      if (value.length > 0) this.endingWithRoom.add(alarm.memberId);
    });
    this.#alarms = alarms;
    this.#note();
  }

  /** Alarms of one type, or all of them for `AlarmType.NONE`. */
  list(type: number): readonly Alarm[] {
    return type === AlarmType.NONE ? this.#alarms : this.#alarms.filter(({ alarm }) => alarm === type);
  }

  /** Executes one `AlarmRequest`. Returns the alarms that it listed, raised or disarmed. */
  act(action: AlarmAction, memberId: MemberId, type: number, endsWithRoom = false): readonly Alarm[] {
    switch (action) {
      case AlarmAction.GET:
        return this.list(type);
      case AlarmAction.ACTIVATE:
        return this.activate(memberId, type, endsWithRoom);
      case AlarmAction.DEACTIVATE:
        return this.deactivate(memberId, type);
    }
  }

  /** Raises an alarm and returns it, even if it was already active. `NONE` raises nothing. */
  activate(memberId: MemberId, type: number, endsWithRoom = false): readonly Alarm[] {
    if (type === AlarmType.NONE) return [];
    const raised = { memberId, alarm: type };
    const isNoSpace = type === AlarmType.NOSPACE;
    if (this.#at(memberId, type) < 0) {
      this.#alarms = [...this.#alarms, raised];
      if (isNoSpace && endsWithRoom) this.endingWithRoom.add(memberId);
      this.#values.setRecord(buckets.alarm, recordKey(raised), isNoSpace && endsWithRoom ? mark.data : noBytes);
      this.#note();
    } else if (isNoSpace && !endsWithRoom && this.endingWithRoom.delete(memberId)) {
      // It now has a second cause, which only the operator can judge.
      this.#values.setRecord(buckets.alarm, recordKey(raised), noBytes);
    }
    return [raised];
  }

  /** Disarms an alarm. Returns it, or nothing if it was not active. */
  deactivate(memberId: MemberId, type: number): readonly Alarm[] {
    const at = this.#at(memberId, type);
    if (at < 0) return [];
    const ended = this.#alarms.filter((_, place) => place === at);
    this.#alarms = this.#alarms.filter((_, place) => place !== at);
    if (type === AlarmType.NOSPACE) this.endingWithRoom.delete(memberId);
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
