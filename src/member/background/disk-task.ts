/**
 * What a member does about its own disk. It raises NOSPACE when the disk is nearly full, without waiting for a client's
 * request, because a follower gets its writes from the leader. It also gives up leadership while it cannot write.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import type { AlarmStore } from '../../apply/alarm-store.js';
import type { DiskSpace } from '../../base/disk-space.js';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequestSchema,
  AlarmType,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { type MemberApi, requestField } from '../member-api.js';
import type { LeaderTransfer } from './leader-transfer.js';
import { proposeOwn } from './own-requests.js';

const handOverEveryMs = 10_000;

export interface DiskTaskParts {
  readonly member: Pick<MemberApi, 'memberId' | 'isLeader' | 'propose'>;
  readonly alarms: Pick<AlarmStore, 'list'>;
  readonly transfer: Pick<LeaderTransfer, 'beforeStop'>;
  readonly store: { readonly counters: { readonly puts: number } };
  raiseAlarm(): void;
}

export class DiskTask {
  readonly #space: DiskSpace;
  readonly #parts: DiskTaskParts;
  /** The number of puts when the alarm was last seen during this shortage. */
  #putsAtAlarm: number | undefined;
  #isProposing = false;
  #handOverAtMs = 0;

  constructor(space: DiskSpace, parts: DiskTaskParts) {
    this.#space = space;
    this.#parts = parts;
  }

  /** Called regularly while a leader is known. */
  tick(nowMs: number): void {
    const { member, transfer } = this.#parts;
    this.#watchSpace();
    if (this.#space.wantsSnapshot) this.#advanceLog();
    if (!this.#space.isWaiting || !member.isLeader || nowMs < this.#handOverAtMs) return;
    this.#handOverAtMs = nowMs + handOverEveryMs;
    transfer.beforeStop(() => {});
  }

  /** As in etcd, an alarm that was disarmed too early returns with the next write, and not before. */
  #watchSpace(): void {
    const { member, alarms, store } = this.#parts;
    const { puts } = store.counters;
    if (this.#space.shortage === undefined) this.#putsAtAlarm = undefined;
    else if (alarms.list(AlarmType.NOSPACE).some(({ memberId }) => memberId === member.memberId))
      this.#putsAtAlarm = puts;
    else if (this.#putsAtAlarm !== puts || this.#space.isWaiting) this.#parts.raiseAlarm();
  }

  /** A snapshot needs a new entry, and an idle cluster has none. Listing the alarms is one that changes nothing. */
  #advanceLog(): void {
    if (this.#isProposing) return;
    this.#isProposing = true;
    const request = create(AlarmRequestSchema, { action: AlarmAction.GET, alarm: AlarmType.NOSPACE });
    proposeOwn(this.#parts.member, requestField.alarm, toBinary(AlarmRequestSchema, request), () => {
      this.#isProposing = false;
    });
  }
}
