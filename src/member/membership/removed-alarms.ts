/**
 * Disarms the alarms of members that have been removed. Otherwise the cluster would keep rejecting writes because of a
 * member that no longer exists.
 *
 * etcd keeps such alarms, so clearing them while applying the removal would make a mixed cluster diverge. They are
 * disarmed by an ordinary request instead. Every member proposes it, because the leader may be one of etcd's. Repeating
 * it does no harm, because a removed id never returns.
 */
import type { AlarmStore } from '../../apply/alarm-store.js';
import type { Alarm } from '../../apply/outcome.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { MembershipStore } from '../../cluster/store.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { proposeAlarm } from '../ports/internal-requests.js';
import type { MemberApi } from '../ports/member-api.js';

export interface RemovedAlarmsDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'propose'>;
  readonly alarms: Pick<AlarmStore, 'list'>;
  readonly members: Pick<MembershipStore, 'isRemoved'>;
  readonly log: Logger;
}

export class RemovedAlarms {
  readonly #deps: RemovedAlarmsDeps;
  /** The number of disarm proposals in flight. */
  #pending = 0;

  constructor(deps: RemovedAlarmsDeps) {
    this.#deps = deps;
  }

  /** Disarms removed members' alarms. Call it regularly: proposals can be lost, and alarms can be raised late. */
  check(): void {
    const { member, alarms, members } = this.#deps;
    if (this.#pending > 0 || members.isRemoved(member.memberId)) return;
    for (const alarm of alarms.list(AlarmType.NONE)) if (members.isRemoved(alarm.memberId)) this.#disarm(alarm);
  }

  #disarm({ memberId, alarm }: Alarm): void {
    const { member, log } = this.#deps;
    this.#pending++;
    proposeAlarm(member, { action: AlarmAction.DEACTIVATE, memberId, alarm }, (error) => {
      this.#pending--;
      if (error !== undefined) return;
      log.info('disarmed the alarm of a removed member', { 'member-id': idToHex(memberId), alarm: AlarmType[alarm] });
    });
  }
}
