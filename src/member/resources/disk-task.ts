/** Triggers a snapshot on an idle member that is short of disk space, so that it can truncate its log. */

import { noMember } from '../../base/ids.js';
import type { DiskSpace } from '../../base/storage/disk-space.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { proposeAlarm } from '../ports/internal-requests.js';
import type { MemberApi } from '../ports/member-api.js';

export interface LowDiskSnapshotDeps {
  readonly member: Pick<MemberApi, 'propose'>;
  readonly values: { readonly space?: DiskSpace | undefined };
}

export class LowDiskSnapshotTask {
  readonly #deps: LowDiskSnapshotDeps;
  #isProposing = false;

  constructor(deps: LowDiskSnapshotDeps) {
    this.#deps = deps;
  }

  /** Proposes a no-op (an alarm list), because a snapshot needs a new entry and an idle cluster has none. */
  tick(): void {
    const { member, values } = this.#deps;
    if (this.#isProposing || values.space?.wantsSnapshot !== true) return;
    this.#isProposing = true;
    proposeAlarm(member, { action: AlarmAction.GET, memberId: noMember, alarm: AlarmType.NOSPACE }, () => {
      this.#isProposing = false;
    });
  }
}
