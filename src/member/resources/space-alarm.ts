/**
 * Raises NOSPACE when too few voters have the memory and disk space to form a quorum, and disarms it when they recover.
 * The alarm is the only way to make etcd members reject writes.
 *
 * The leader decides, because it hears from every voter that can help commit. If the leader runs etcd or an older
 * Quorate, each member raises the alarm for itself. The alarm carries a replicated `autoDisarm` flag, so any member can
 * disarm it, even after a restart. An alarm without the flag is left to the operator.
 */
import type { AlarmStore } from '../../apply/alarm-store.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { proposeAlarm } from '../ports/internal-requests.js';
import type { MemberApi } from '../ports/member-api.js';
import type { Peers } from '../ports/peers.js';
import { clusterStatusOf, hasQuorum, hasRecovered, isFull, type Voter } from './pressure.js';

export interface SpaceAlarmDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'leader' | 'isLeader' | 'propose'>;
  readonly peers: Pick<Peers, 'supports'>;
  readonly alarms: Pick<AlarmStore, 'noSpace' | 'autoDisarmMembers'>;
  readonly log: Logger;
}

export class SpaceAlarm {
  readonly #deps: SpaceAlarmDeps;
  readonly #logLocalShortage: () => void;
  #isProposing = false;
  /** Set after an alarm while the cluster is still full. As in etcd, the alarm is raised again only after a write. */
  #awaitsWrite = false;

  constructor(deps: SpaceAlarmDeps, logOwnCause: () => void) {
    this.#deps = deps;
    this.#logLocalShortage = logOwnCause;
  }

  /** Whether this member decides on the alarm: it leads, or its leader does not announce that it handles shortages. */
  get #isResponsible(): boolean {
    const { member, peers } = this.#deps;
    return member.isLeader || (member.leader !== noMember && !peers.supports(member.leader, 'room'));
  }

  raiseIfFull(voters: readonly Voter[], hasSeenWrite: boolean): void {
    const { member, alarms } = this.#deps;
    const isClusterFull = clusterStatusOf(voters) === 'full';
    this.#awaitsWrite = isClusterFull && (alarms.noSpace || (this.#awaitsWrite && !hasSeenWrite));
    const needsAlarm = isClusterFull && !this.#awaitsWrite;
    if (!needsAlarm || !this.#isResponsible) return;
    // If too few voters can write, the alarm cannot be committed now. It would be committed just when a quorum has
    // space again, and stop the writes for no reason.
    if (!hasQuorum(voters, ({ status }) => status !== 'waiting')) return;
    const full = voters.filter((voter) => voter.isPresent && isFull(voter));
    const fullVoter = full.find(({ id }) => id === member.memberId) ?? (member.isLeader ? full[0] : undefined);
    if (fullVoter !== undefined) this.raise(fullVoter.id);
  }

  raise(id: MemberId): void {
    const { member, alarms, log } = this.#deps;
    if (this.#isProposing || alarms.noSpace) return;
    if (id === member.memberId) this.#logLocalShortage();
    else log.warn('a member that the quorum needs is full; raising alarm', { 'member-id': idToHex(id) });
    this.#propose(AlarmAction.ACTIVATE, id);
  }

  /** Disarms an automatic alarm. A peer's `isPresent` must stay false until it has had time to report its space. */
  disarmIfRecovered(voters: () => readonly Voter[]): void {
    const { alarms, log } = this.#deps;
    const [id] = alarms.autoDisarmMembers;
    if (id === undefined || this.#isProposing) return;
    const shouldDisarm = this.#isResponsible && hasRecovered(voters());
    if (!shouldDisarm) return;
    log.info('a quorum has room again; disarming alarm', { 'member-id': idToHex(id) });
    this.#propose(AlarmAction.DEACTIVATE, id);
  }

  #propose(action: AlarmAction, memberId: MemberId): void {
    this.#isProposing = true;
    proposeAlarm(this.#deps.member, { action, memberId, alarm: AlarmType.NOSPACE, autoDisarm: true }, () => {
      this.#isProposing = false;
    });
  }
}
