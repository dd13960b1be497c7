/**
 * What a member does about its own disk: it takes the snapshots that let it shorten its log, and it sends its clients
 * away while it waits for space and the others can serve them. etcd exits then, which moves its clients too.
 *
 *     open --- a write waits ---> draining --- and still does after a while ---> closed
 *       ^------- it has room and has caught up, or the others have no quorum -------+
 *
 * New calls move at once, because a write that has begun here can only fail. Calls in flight, watches and HTTP requests
 * get a few election timeouts, in case space returns. Raft keeps running throughout.
 */
import type { DiskSpace } from '../../base/disk-space.js';
import { noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { MemberApi } from '../member-api.js';
import type { ResourceMonitor } from '../resources/resource-monitor.js';
import { proposeAlarm } from './own-requests.js';

/** `draining`: gRPC connections take no new calls. `closed`: only probes, metrics and the dashboard are served. */
export type ClientAccess = 'open' | 'draining' | 'closed';

/** How many election timeouts a wait for space, or for a leader, may take. */
const graceElections = 3;
/** A member whose writes have not waited for this many election timeouts has room, even if its reserve is not back. */
const steadyElections = 10;

export interface DiskTaskParts {
  readonly member: Pick<MemberApi, 'leader' | 'propose' | 'readIndex'>;
  readonly values: { readonly space?: DiskSpace | undefined };
  readonly resources: Pick<ResourceMonitor, 'canOthersCommit'>;
  readonly log: Logger;
}

export class DiskTask {
  access: ClientAccess = 'open';
  /** Called when `access` has changed. */
  onAccess: () => void = () => {};
  readonly #parts: DiskTaskParts;
  readonly #graceMs: number;
  readonly #steadyMs: number;
  #changedMs = 0;
  #waitedMs = 0;
  #leaderSeenMs = Number.NEGATIVE_INFINITY;
  #isCatchingUp = false;
  #isProposing = false;

  constructor(electionMs: number, parts: DiskTaskParts) {
    this.#graceMs = graceElections * electionMs;
    this.#steadyMs = steadyElections * electionMs;
    this.#parts = parts;
  }

  tick(nowMs: number): void {
    const { member, values, resources } = this.#parts;
    const { space } = values;
    if (space === undefined) return;
    if (member.leader !== noMember) {
      this.#leaderSeenMs = nowMs;
      if (space.wantsSnapshot) this.#advanceLog();
    }
    if (space.isWaiting) this.#waitedMs = nowMs;
    else if (this.access === 'open') return;
    const hasRoom = !space.isWaiting && (!space.isExhausted || nowMs - this.#waitedMs >= this.#steadyMs);
    if (nowMs - this.#leaderSeenMs >= this.#graceMs || !resources.canOthersCommit) this.#change('open', nowMs);
    else if (this.access === 'open') this.#change('draining', nowMs);
    else if (space.isWaiting && nowMs - this.#changedMs >= this.#graceMs) this.#change('closed', nowMs);
    else if (hasRoom) this.#catchUp(space, nowMs);
  }

  #catchUp(space: DiskSpace, nowMs: number): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    this.#parts.member.readIndex({
      confirmed: () => {
        this.#isCatchingUp = false;
        if (!space.isWaiting) this.#change('open', nowMs);
      },
      failed: () => {
        this.#isCatchingUp = false;
      },
    });
  }

  #change(access: ClientAccess, nowMs: number): void {
    if (access === this.access) return;
    this.access = access;
    this.#changedMs = nowMs;
    const { log } = this.#parts;
    if (access === 'open') log.info('accepting clients again');
    else if (access === 'draining') log.warn('the disk is full; sending new calls to the other members');
    else log.warn('the disk is still full; closing client connections');
    this.onAccess();
  }

  /** A snapshot needs a new entry, and an idle cluster has none. Listing the alarms is one that changes nothing. */
  #advanceLog(): void {
    if (this.#isProposing) return;
    this.#isProposing = true;
    proposeAlarm(this.#parts.member, { action: AlarmAction.GET, memberId: noMember, alarm: AlarmType.NOSPACE }, () => {
      this.#isProposing = false;
    });
  }
}
