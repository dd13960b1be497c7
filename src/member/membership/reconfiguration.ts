/**
 * Membership changes that clients request. Each is first checked, because the cluster must survive it, and then goes
 * through raft. The store checks it again when it is applied, because other changes may have come first.
 *
 * Rule: a change is proposed only while this member knows of no other that is pending. Otherwise it waits, and is then
 * checked from the start, because two changes that are each safe may cost the quorum together.
 *
 * Only the leader knows how much of the log a learner has. So the leader decides on promotions, and other members ask
 * it over its peer port. But the leader knows a user only by a token, which a user with a certificate lacks. Then the
 * member that has admitted the user asks how far the learner is, and proposes the promotion itself.
 */

import type { Guard } from '../../auth/guard.js';
import { noBytes, text } from '../../base/bytes.js';
import type { ServerCounters } from '../../base/counters.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import { parseJson } from '../../base/json.js';
import type { Logger } from '../../base/logger.js';
import { memberIdOf } from '../../cluster/ids.js';
import { type Member as ClusterMember, encodeContext, membersOfJson } from '../../cluster/member.js';
import { quorumOf, readyToAddVoter, readyToPromote, readyToRemoveVoter } from '../../cluster/readiness.js';
import type { MembershipStore } from '../../cluster/store.js';
import { membershipTexts } from '../../cluster/texts.js';
import type { RawNode } from '../../raft/raw-node.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { type ConfChange, type ConfChangeType, confChangeType } from '../../wire/raftpb/types.js';
import { backgroundContext, type MemberApi, rejectIfStale, type Waiter } from '../ports/member-api.js';
import type { PeerAnswer } from '../ports/peers.js';
import type { World } from '../ports/world.js';
import type { Survey } from '../repair/survey.js';
import type { Replica } from '../replica/replica.js';
import { askLearnerIndex } from './learner-progress.js';
import { unfitForChange } from './quorum-check.js';

export interface ChangeWaiter extends Waiter {
  /** The members after the change. */
  changed(members: readonly ClusterMember[]): void;
}

/** A member must have been connected for this long to count as healthy. Source: etcd `HealthInterval`. */
const healthyMs = 5000;
/** The share of the leader's log that a learner must have before it may vote. */
const learnerReadyShare = 0.9;

export interface ReconfigurationParts {
  readonly guard: Pick<Guard, 'isOpen'>;
  readonly member: MemberApi &
    Pick<Replica, 'committed' | 'requestTimeoutMs' | 'hasPendingChange' | 'proposeConfChange'>;
  readonly node: Pick<RawNode, 'status'>;
  readonly world: World;
  readonly log: Logger;
  readonly members: MembershipStore;
  readonly counters: ServerCounters;
  /** Asks the connected members, and this one, for their state. */
  survey(done: (survey: Survey) => void): void;
}

/** A promotion that the leader must decide on. */
interface Forwarded {
  readonly id: MemberId;
  readonly token: string | undefined;
  readonly waiter: ChangeWaiter;
  readonly untilMs: number;
  asking: boolean;
}

const typeNames: Readonly<Record<ConfChangeType, string>> = {
  [confChangeType.addNode]: 'ConfChangeAddNode',
  [confChangeType.removeNode]: 'ConfChangeRemoveNode',
  [confChangeType.updateNode]: 'ConfChangeUpdateNode',
  [confChangeType.addLearnerNode]: 'ConfChangeAddLearnerNode',
};

export class Reconfiguration {
  readonly #parts: ReconfigurationParts;
  readonly #strict: boolean;
  #forwarded: Forwarded[] = [];
  /** Each begins a change again that has met a pending one. */
  readonly #postponed: (() => void)[] = [];
  readonly #postponedUntilMs = new WeakMap<ChangeWaiter, number>();

  /** `strict` refuses changes that would leave too few running members for a quorum. */
  constructor(parts: ReconfigurationParts, strict: boolean) {
    this.#parts = parts;
    this.#strict = strict;
  }

  /** Creates a member that can be added now. Its id includes the time, so the same URLs can be added again later. */
  newMember(peerUrls: readonly string[], isLearner: boolean): ClusterMember {
    const seconds = Math.floor(this.#parts.world.wallMs() / 1000);
    return { id: memberIdOf(peerUrls, '', seconds), peerUrls, isLearner, name: '', clientUrls: [] };
  }

  add(added: ClusterMember, waiter: ChangeWaiter): void {
    const refusal = () => (this.#strict ? this.#refusalToAdd(added) : undefined);
    const type = added.isLearner ? confChangeType.addLearnerNode : confChangeType.addNode;
    const context = encodeContext({ member: added, isPromote: false });
    this.#proposeIfHealthy({ type, nodeId: added.id, context }, refusal, waiter);
  }

  remove(id: MemberId, waiter: ChangeWaiter): void {
    const refusal = () => (this.#strict || this.#isLastVoter(id) ? this.#refusalToRemove(id) : undefined);
    this.#proposeIfHealthy({ type: confChangeType.removeNode, nodeId: id, context: undefined }, refusal, waiter);
  }

  update(id: MemberId, peerUrls: readonly string[], waiter: ChangeWaiter): void {
    const member = { id, peerUrls, isLearner: false, name: '', clientUrls: [] };
    const context = encodeContext({ member, isPromote: false });
    const again = () => this.update(id, peerUrls, waiter);
    if (!this.#postpones(again, waiter))
      this.#propose({ type: confChangeType.updateNode, nodeId: id, context }, waiter);
  }

  /** The caller must have the role root. `token` is its auth token, which the leader checks again. */
  promote(id: MemberId, token: string | undefined, waiter: ChangeWaiter): void {
    const { member } = this.#parts;
    if (!member.isLeader) {
      const untilMs = member.nowMs() + member.requestTimeoutMs;
      this.#forwarded.push({ id, token, waiter, untilMs, asking: false });
      return this.#askForwarded(member.nowMs());
    }
    const { progress } = this.#parts.node.status();
    const matchOf = (of: MemberId) => progress.find((each) => each.id === of)?.match;
    const match = matchOf(id);
    if (match !== undefined)
      return this.#decidePromotion(id, match / (matchOf(member.memberId) ?? member.committed), waiter);
    // A follower may have acknowledged the addition before this leader has applied it.
    if (!this.#postpones(() => this.promote(id, token, waiter), waiter)) this.#counted(waiter).failed('memberNotFound');
  }

  /** The member that forwards a promotion gives up after the request timeout, so it must not wait for a later leader here. */
  promoteForPeer(id: MemberId, token: string | undefined, waiter: ChangeWaiter): void {
    const { member } = this.#parts;
    const untilMs = member.nowMs() + member.requestTimeoutMs;
    const context = {
      ...backgroundContext,
      authorize: () => waiter.context.authorize(),
      get canceled() {
        return member.nowMs() >= untilMs;
      },
    };
    this.promote(id, token, { ...waiter, context });
  }

  /** `share` is how much of the log the learner has. */
  #decidePromotion(id: MemberId, share: number, waiter: ChangeWaiter): void {
    const refusal = () => this.#refusalToPromote(id, share);
    const promoted = { id, peerUrls: [], isLearner: false, name: '', clientUrls: [] };
    const context = encodeContext({ member: promoted, isPromote: true });
    this.#proposeIfHealthy({ type: confChangeType.addNode, nodeId: id, context }, refusal, this.#counted(waiter));
  }

  /** Wraps a waiter to count the outcome. Only the member that decides on a promotion counts it. */
  #counted(waiter: ChangeWaiter): ChangeWaiter {
    const { counters } = this.#parts;
    return {
      context: waiter.context,
      changed(members) {
        counters.learnerPromoteSuccesses++;
        waiter.changed(members);
      },
      failed(error) {
        const { learnerPromoteFailures: failures } = counters;
        const reason = errors[error].text;
        failures.set(reason, (failures.get(reason) ?? 0) + 1);
        waiter.failed(error);
      },
    };
  }

  tick(nowMs: number): void {
    for (const again of this.#postponed.splice(0)) again();
    this.#askForwarded(nowMs);
  }

  /** Asks the leader again for the promotions that it has not answered. */
  #askForwarded(nowMs: number): void {
    if (this.#forwarded.length === 0) return;
    const { leader } = this.#parts.member;
    for (const forwarded of this.#forwarded) {
      if (forwarded.asking) continue;
      if (rejectIfStale(forwarded.waiter, nowMs)) this.#forget(forwarded);
      else if (nowMs >= forwarded.untilMs) this.#end(forwarded, leader === noMember ? 'noLeader' : 'timeout');
      else if (leader !== noMember) this.#ask(forwarded, nowMs);
    }
  }

  #ask(forwarded: Forwarded, nowMs: number): void {
    const { member, world } = this.#parts;
    const { id, token, waiter, untilMs } = forwarded;
    if (member.isLeader) {
      this.#forget(forwarded);
      return this.promote(id, token, waiter);
    }
    forwarded.asking = true;
    if (token === undefined && !this.#parts.guard.isOpen) return this.#promoteHere(forwarded);
    const headers: Record<string, string> = token === undefined ? {} : { Authorization: token };
    const path = `/members/promote/${id}`;
    const request = { method: 'POST', path, headers, body: noBytes, timeoutMs: untilMs - nowMs } as const;
    world.peers.ask(member.leader, request, (answer) => {
      // A leader that has restarted has forgotten the token, and does not tell that this is the reason.
      if (token !== undefined && answer?.status === 500) return this.#promoteHere(forwarded);
      forwarded.asking = false;
      const heard = promotionAnswer(answer);
      if (heard.kind === 'again') return;
      if (heard.kind === 'refused') return this.#end(forwarded, heard.error);
      this.#forget(forwarded);
      waiter.changed(heard.members);
    });
  }

  #promoteHere(forwarded: Forwarded): void {
    const { member, members, world } = this.#parts;
    const { id, token, waiter } = forwarded;
    const later = () => {
      forwarded.asking = false;
    };
    const confirmed = () => {
      const { leader, committed } = member;
      const learner = members.member(id);
      if (learner?.isLearner !== true) return this.#end(forwarded, learner ? 'memberNotLearner' : 'memberNotFound');
      if (leader === noMember || member.isLeader) return later();
      askLearnerIndex(world.peers, { leader, learner: id }, (index) => {
        if (index === undefined) return token === undefined ? this.#end(forwarded, 'notLeader') : later();
        this.#forget(forwarded);
        this.#decidePromotion(id, index / committed, waiter);
      });
    };
    member.readIndex({ context: waiter.context, confirmed, failed: later });
  }

  #end(forwarded: Forwarded, error: ErrorName): void {
    this.#forget(forwarded);
    forwarded.waiter.failed(error);
  }

  #forget(forwarded: Forwarded): void {
    this.#forwarded = this.#forwarded.filter((other) => other !== forwarded);
  }

  /**
   * `refusal` makes etcd's checks. A refusal comes as early as possible, because it needs no quorum. But a change is
   * proposed only if it passes once more after a read index, because this member's list of members may have been stale,
   * and because a survey may take seconds.
   */
  #proposeIfHealthy(change: Omit<ConfChange, 'id'>, refusal: () => ErrorName | undefined, waiter: ChangeWaiter): void {
    const { member, members } = this.#parts;
    const changesVoters = () =>
      change.type === confChangeType.addNode || members.member(change.nodeId)?.isLearner === false;
    const passes = (survey?: Survey): boolean => {
      const error = refusal() ?? (survey && this.#refusalOfUnfit(change, survey));
      if (error !== undefined) waiter.failed(error);
      return error === undefined;
    };
    const again = () => this.#proposeIfHealthy(change, refusal, waiter);
    const confirm = (survey?: Survey) => {
      const confirmed = () => {
        if (this.#postpones(again, waiter)) return;
        // The learner that is to be removed has been promoted.
        if (survey === undefined && changesVoters()) again();
        else if (passes(survey)) this.#propose(change, waiter);
      };
      // Nothing was proposed, so Go's client may repeat the change.
      member.readIndex({
        context: waiter.context,
        confirmed,
        failed: (error) => waiter.failed(error === 'timeout' ? 'contextDeadlineExceeded' : error),
      });
    };
    if (!passes() || this.#postpones(again, waiter)) return;
    if (!this.#strict) this.#propose(change, waiter);
    else if (changesVoters()) this.#parts.survey((survey) => passes(survey) && confirm(survey));
    else confirm();
  }

  /** Returns true if the change must not go on now. The next tick calls `again`, unless the call has ended or timed out. */
  #postpones(again: () => void, waiter: ChangeWaiter): boolean {
    const { member } = this.#parts;
    if (rejectIfStale(waiter, member.nowMs())) return true;
    if (!member.hasPendingChange) return false;
    const untilMs = this.#postponedUntilMs.get(waiter) ?? member.nowMs() + member.requestTimeoutMs;
    this.#postponedUntilMs.set(waiter, untilMs);
    if (member.nowMs() < untilMs) this.#postponed.push(again);
    else waiter.failed('contextDeadlineExceeded');
    return true;
  }

  #refusalOfUnfit({ type, nodeId }: Omit<ConfChange, 'id'>, survey: Survey): ErrorName | undefined {
    const { member, members } = this.#parts;
    const addsVoter = type === confChangeType.addNode;
    const votersBefore = members.list().flatMap(({ id, isLearner }) => (isLearner ? [] : id));
    const staying = votersBefore.filter((id) => id !== nodeId);
    const votersAfter = addsVoter ? [...staying, nodeId] : staying;
    const promoted = addsVoter && members.member(nodeId)?.isLearner === true ? nodeId : undefined;
    const unfit = unfitForChange({ votersBefore, votersAfter, promoted, leader: member.leader, survey });
    if (unfit.length === 0) return undefined;
    const asked = { 'member-id': idToHex(nodeId), 'unhealthy-members': unfit.map(idToHex).join() };
    const error = promoted !== undefined && unfit.includes(promoted) ? 'learnerNotReady' : 'unhealthy';
    return this.#reject('rejecting membership change; not enough healthy members', asked, error);
  }

  #propose(change: Omit<ConfChange, 'id'>, waiter: ChangeWaiter): void {
    const { member, members, log } = this.#parts;
    member.proposeConfChange(change, {
      applied(outcome) {
        log.info('applied a configuration change through raft', {
          'local-member-id': idToHex(member.memberId),
          'raft-conf-change': typeNames[change.type],
          'raft-conf-change-node-id': idToHex(change.nodeId),
        });
        if (outcome.kind === 'refused') waiter.failed(outcome.error);
        else waiter.changed(members.list());
      },
      failed: (error) => waiter.failed(error),
      context: waiter.context,
    });
  }

  #refusalToAdd(added: ClusterMember): ErrorName | undefined {
    const members = this.#parts.members.list();
    const asked = { 'requested-member-add': `${idToHex(added.id)} [${added.peerUrls.join(' ')}]` };
    if (!added.isLearner && !readyToAddVoter(members)) {
      return this.#reject('rejecting member add request; not enough healthy members', asked, 'notEnoughStarted');
    }
    const voters = members.filter(({ isLearner }) => !isLearner);
    // The new member counts for the quorum, although it is not running yet.
    if (voters.length === 1 || this.#connected(voters) >= quorumOf(voters.length + 1)) return undefined;
    const why =
      'rejecting member add request; local member has not been connected to majority peers, reconfigure breaks active quorum';
    return this.#reject(why, asked, 'unhealthy');
  }

  /**
   * Without its last voter, the cluster could never commit anything again. So this removal is always checked, even if
   * the checks are not strict.
   */
  #isLastVoter(id: MemberId): boolean {
    const voters = this.#parts.members.list().filter(({ isLearner }) => !isLearner);
    return voters.length === 1 && voters[0]?.id === id;
  }

  #refusalToRemove(id: MemberId): ErrorName | undefined {
    const { member, members, world } = this.#parts;
    if (members.member(id)?.isLearner === true) return undefined;
    const asked = { 'requested-member-remove-id': idToHex(id) };
    if (!readyToRemoveVoter(members.list(), id)) {
      return this.#reject('rejecting member remove request; not enough healthy members', asked, 'notEnoughStarted');
    }
    // A member that is down does not belong to the active quorum, so removing it does no harm.
    if (id !== member.memberId && world.peers.activeSinceMs(id) === undefined) return undefined;
    const voters = members.list().filter(({ isLearner }) => !isLearner);
    const active = this.#connected(voters);
    if (active - 1 >= quorumOf(voters.length - 1)) return undefined;
    const why =
      'rejecting member remove request; local member has not been connected to all peers, reconfigure breaks active quorum';
    return this.#reject(why, { ...asked, 'active-peers': active }, 'unhealthy');
  }

  #refusalToPromote(id: MemberId, share: number): ErrorName | undefined {
    const { members, log } = this.#parts;
    if (share < learnerReadyShare) {
      const shares = { 'learner-ready-percent': share, 'ready-percent-threshold': learnerReadyShare };
      log.error('rejecting promote learner: learner is not ready', shares);
      return 'learnerNotReady';
    }
    if (!this.#strict || readyToPromote(members.list())) return undefined;
    const asked = { 'requested-member-remove-id': idToHex(id) };
    return this.#reject('rejecting member promote request; not enough healthy members', asked, 'notEnoughStarted');
  }

  #reject(msg: string, asked: Readonly<Record<string, string | number>>, error: ErrorName): ErrorName {
    const { member, log } = this.#parts;
    log.warn(msg, { 'local-member-id': idToHex(member.memberId), ...asked, error: errors[error].text });
    return error;
  }

  /** Counts this member and those that have been connected for a while. */
  #connected(members: readonly ClusterMember[]): number {
    const { member, world } = this.#parts;
    const beforeMs = world.nowMs() - healthyMs;
    return members.filter(({ id }) => {
      return id === member.memberId || (world.peers.activeSinceMs(id) ?? Number.POSITIVE_INFINITY) < beforeMs;
    }).length;
  }
}

type PromotionAnswer =
  | { readonly kind: 'done'; readonly members: readonly ClusterMember[] }
  | { readonly kind: 'refused'; readonly error: ErrorName }
  /** There was no answer, or it says nothing about the learner. The next leader may know. */
  | { readonly kind: 'again' };

function promotionAnswer(answer: PeerAnswer | undefined): PromotionAnswer {
  if (answer === undefined) return { kind: 'again' };
  const body = text(answer.body);
  const refused = (error: ErrorName): PromotionAnswer => ({ kind: 'refused', error });
  if (answer.status === 404) return refused('memberNotFound');
  if (answer.status === 412 && body.includes(errors.learnerNotReady.text)) return refused('learnerNotReady');
  if (answer.status === 412 && body.includes(membershipTexts.memberNotLearner)) return refused('memberNotLearner');
  const members = answer.status === 200 ? membersOfJson(parseJson(body)) : undefined;
  return members === undefined ? { kind: 'again' } : { kind: 'done', members };
}
