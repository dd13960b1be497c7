/**
 * Raises NOSPACE while no quorum has enough memory and disk space, and disarms it when one has again. The alarm is the
 * only way to make etcd members reject writes.
 *
 * The leader decides, because it reaches every voter that counts. Under a leader of etcd or of an older version, each
 * member raises the alarm for itself. The cause is part of the replicated alarm, so any member can end it, also after a
 * restart, and an alarm without that flag is left to the operator.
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
  readonly alarms: Pick<AlarmStore, 'noSpace' | 'autoDisarmed'>;
  readonly log: Logger;
}

export class SpaceAlarm {
  readonly #deps: SpaceAlarmDeps;
  readonly #logOwnCause: () => void;
  #isProposing = false;
  /** As in etcd, an alarm that was disarmed too early returns with the next write, and not before. */
  #awaitsWrite = false;

  constructor(deps: SpaceAlarmDeps, logOwnCause: () => void) {
    this.#deps = deps;
    this.#logOwnCause = logOwnCause;
  }

  get #isResponsible(): boolean {
    const { member, peers } = this.#deps;
    return member.isLeader || (member.leader !== noMember && !peers.supports(member.leader, 'room'));
  }

  raiseIfFull(voters: readonly Voter[], hasSeenWrite: boolean): void {
    const { member, alarms } = this.#deps;
    const isClusterFull = clusterStatusOf(voters) === 'full';
    this.#awaitsWrite = isClusterFull && (alarms.noSpace || (this.#awaitsWrite && !hasSeenWrite));
    if (!isClusterFull || this.#awaitsWrite || !this.#isResponsible) return;
    // The alarm could not be committed now, and would take effect just when a quorum has space again.
    if (!hasQuorum(voters, ({ status }) => status !== 'waiting')) return;
    const full = voters.filter((voter) => voter.isPresent && isFull(voter));
    const fullVoter = full.find(({ id }) => id === member.memberId) ?? (member.isLeader ? full[0] : undefined);
    if (fullVoter !== undefined) this.raise(fullVoter.id);
  }

  raise(id: MemberId): void {
    const { member, alarms, log } = this.#deps;
    if (this.#isProposing || alarms.noSpace) return;
    if (id === member.memberId) this.#logOwnCause();
    else log.warn('a member that the quorum needs is full; raising alarm', { 'member-id': idToHex(id) });
    this.#propose(AlarmAction.ACTIVATE, id);
  }

  /** The voters must have been connected for long enough to report. */
  disarmIfRecovered(voters: () => readonly Voter[]): void {
    const { alarms, log } = this.#deps;
    const [id] = alarms.autoDisarmed;
    if (id === undefined || this.#isProposing || !this.#isResponsible || !hasRecovered(voters())) return;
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
