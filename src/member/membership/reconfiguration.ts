/**
 * Membership changes that clients request. Each is first checked, because the cluster must survive it, and then goes
 * through raft. The store checks it again when it is applied, because other changes may have come first.
 *
 * Rule: a change is proposed only while this member knows of no other that is pending. Otherwise it waits, and is then
 * checked from the start. In a cluster of two, for example, adding one voter that does not run yet is safe. Two
 * overlapping additions would each pass against the old list of members, and together cost the quorum.
 *
 * Only the leader knows how much of the log a learner has. So the leader decides on promotions, and other members
 * forward them to its peer port. But the leader knows a user only by a token, which a user with a certificate lacks. In
 * that case, the member that authenticated the user fetches the learner's progress, and proposes the promotion itself.
 */

import type { Guard } from '../../auth/guard.js';
import { noBytes, text } from '../../base/bytes.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import { parseJson } from '../../base/text/json.js';
import { membershipErrors } from '../../cluster/error-texts.js';
import { memberIdOf } from '../../cluster/ids.js';
import { type Member as ClusterMember, encodeContext, membersOfJson } from '../../cluster/member.js';
import { quorumOf, readyToAddVoter, readyToPromote, readyToRemoveVoter } from '../../cluster/readiness.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { RawNode } from '../../raft/raw-node.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { type ConfChange, type ConfChangeType, confChangeType } from '../../wire/raftpb/types.js';
import type { LocalMember } from '../local/local-member.js';
import type { Survey } from '../peers/survey.js';
import { backgroundContext, type MemberApi, rejectIfStale, type Waiter } from '../ports/member-api.js';
import type { PeerResponse } from '../ports/peers.js';
import type { World } from '../ports/world.js';
import { fetchLearnerIndex } from './learner-progress.js';
import { blockingMembers } from './quorum-check.js';

export interface ChangeWaiter extends Waiter {
  /** The members after the change. */
  changed(members: readonly ClusterMember[]): void;
}

/** A member must have been connected for this long to count as healthy. Source: etcd `HealthInterval`. */
const healthIntervalMs = 5000;
/** The fraction of the leader's log that a learner must have before it may vote. */
const learnerReadyFraction = 0.9;

export interface ReconfigurationDeps {
  readonly guard: Pick<Guard, 'allowsAll'>;
  readonly member: MemberApi &
    Pick<LocalMember, 'committed' | 'requestTimeoutMs' | 'hasPendingConfChange' | 'proposeConfChange'>;
  readonly node: Pick<RawNode, 'status'>;
  readonly world: World;
  readonly log: Logger;
  readonly members: MembershipStore;
  readonly counters: ServerCounters;
  /** Asks the connected members, and this one, for their state. */
  survey(done: (survey: Survey) => void): void;
}

/** A promotion that the leader must decide on. */
interface Promotion {
  readonly id: MemberId;
  readonly token: string | undefined;
  readonly waiter: ChangeWaiter;
  readonly untilMs: number;
  isInFlight: boolean;
}

const typeNames: Readonly<Record<ConfChangeType, string>> = {
  [confChangeType.addNode]: 'ConfChangeAddNode',
  [confChangeType.removeNode]: 'ConfChangeRemoveNode',
  [confChangeType.updateNode]: 'ConfChangeUpdateNode',
  [confChangeType.addLearnerNode]: 'ConfChangeAddLearnerNode',
};

export class Reconfiguration {
  readonly #deps: ReconfigurationDeps;
  readonly #strict: boolean;
  #forwarded: Promotion[] = [];
  /** Callbacks that retry the changes which were blocked by a pending one. */
  readonly #postponed: (() => void)[] = [];
  readonly #postponedUntilMs = new WeakMap<ChangeWaiter, number>();

  /** `strict` rejects changes that would leave too few running members for a quorum. */
  constructor(deps: ReconfigurationDeps, strict: boolean) {
    this.#deps = deps;
    this.#strict = strict;
  }

  /** Creates a member that can be added now. Its id includes the time, so the same URLs can be added again later. */
  newMember(peerUrls: readonly string[], isLearner: boolean): ClusterMember {
    const seconds = Math.floor(this.#deps.world.wallMs() / 1000);
    return { id: memberIdOf(peerUrls, '', seconds), peerUrls, isLearner, name: '', clientUrls: [] };
  }

  add(added: ClusterMember, waiter: ChangeWaiter): void {
    const validate = () => (this.#strict ? this.#checkAdd(added) : undefined);
    const type = added.isLearner ? confChangeType.addLearnerNode : confChangeType.addNode;
    const context = encodeContext({ member: added, isPromote: false });
    this.#proposeIfHealthy({ type, nodeId: added.id, context }, validate, waiter);
  }

  remove(id: MemberId, waiter: ChangeWaiter): void {
    const validate = () => (this.#strict || this.#isLastVoter(id) ? this.#checkRemove(id) : undefined);
    this.#proposeIfHealthy({ type: confChangeType.removeNode, nodeId: id, context: undefined }, validate, waiter);
  }

  update(id: MemberId, peerUrls: readonly string[], waiter: ChangeWaiter): void {
    const member = { id, peerUrls, isLearner: false, name: '', clientUrls: [] };
    const context = encodeContext({ member, isPromote: false });
    const retry = () => this.update(id, peerUrls, waiter);
    if (!this.#postponeIfBusy(retry, waiter))
      this.#propose({ type: confChangeType.updateNode, nodeId: id, context }, waiter);
  }

  /** The caller must have the role root. `token` is its auth token, which the leader checks again. */
  promote(id: MemberId, token: string | undefined, waiter: ChangeWaiter): void {
    const { member } = this.#deps;
    if (!member.isLeader) {
      const untilMs = member.nowMs() + member.requestTimeoutMs;
      this.#forwarded.push({ id, token, waiter, untilMs, isInFlight: false });
      return this.#retryForwarded(member.nowMs());
    }
    const { progress } = this.#deps.node.status();
    const matchOf = (of: MemberId) => progress.find((each) => each.id === of)?.match;
    const match = matchOf(id);
    if (match !== undefined)
      return this.#decidePromotion(id, match / (matchOf(member.memberId) ?? member.committed), waiter);
    // The followers may have committed the learner's addition, and told the client, before this leader's slow disk lets
    // it apply that entry. So the learner is unknown only if no change is pending.
    if (!this.#postponeIfBusy(() => this.promote(id, token, waiter), waiter))
      this.#withMetrics(waiter).failed('memberNotFound');
  }

  /** Handles a forwarded promotion. It is canceled after the request timeout, when the sender gives up. */
  promoteForPeer(id: MemberId, token: string | undefined, waiter: ChangeWaiter): void {
    const { member } = this.#deps;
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

  /** `logFraction` is how much of the log the learner has. */
  #decidePromotion(id: MemberId, logFraction: number, waiter: ChangeWaiter): void {
    const validate = () => this.#checkPromote(id, logFraction);
    const promoted = { id, peerUrls: [], isLearner: false, name: '', clientUrls: [] };
    const context = encodeContext({ member: promoted, isPromote: true });
    this.#proposeIfHealthy({ type: confChangeType.addNode, nodeId: id, context }, validate, this.#withMetrics(waiter));
  }

  /** Wraps a waiter to count the outcome. Only the member that decides on a promotion counts it. */
  #withMetrics(waiter: ChangeWaiter): ChangeWaiter {
    const { counters } = this.#deps;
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
    for (const retry of this.#postponed.splice(0)) retry();
    this.#retryForwarded(nowMs);
  }

  /** Forwards the pending promotions to the leader, or fails those that have timed out. */
  #retryForwarded(nowMs: number): void {
    if (this.#forwarded.length === 0) return;
    const { leader } = this.#deps.member;
    for (const promotion of this.#forwarded) {
      if (promotion.isInFlight) continue;
      if (rejectIfStale(promotion.waiter, nowMs)) this.#dequeue(promotion);
      else if (nowMs >= promotion.untilMs) this.#fail(promotion, leader === noMember ? 'noLeader' : 'timeout');
      else if (leader !== noMember) this.#forward(promotion, nowMs);
    }
  }

  #forward(promotion: Promotion, nowMs: number): void {
    const { member, world } = this.#deps;
    const { id, token, waiter, untilMs } = promotion;
    if (member.isLeader) {
      this.#dequeue(promotion);
      return this.promote(id, token, waiter);
    }
    promotion.isInFlight = true;
    if (token === undefined && !this.#deps.guard.allowsAll) return this.#promoteLocally(promotion);
    const headers: Record<string, string> = token === undefined ? {} : { Authorization: token };
    const path = `/members/promote/${id}`;
    const request = { method: 'POST', path, headers, body: noBytes, timeoutMs: untilMs - nowMs } as const;
    world.peers.request(member.leader, request, (response) => {
      // A leader that has restarted has forgotten the token, and reports only status 500.
      if (token !== undefined && response?.status === 500) return this.#promoteLocally(promotion);
      promotion.isInFlight = false;
      const result = parsePromotion(response);
      if (result.kind === 'retry') return;
      if (result.kind === 'rejected') return this.#fail(promotion, result.error);
      this.#dequeue(promotion);
      waiter.changed(result.members);
    });
  }

  #promoteLocally(promotion: Promotion): void {
    const { member, members, world } = this.#deps;
    const { id, token, waiter } = promotion;
    const retryLater = () => {
      promotion.isInFlight = false;
    };
    const confirmed = () => {
      const { leader, committed } = member;
      const learner = members.member(id);
      if (learner?.isLearner !== true) return this.#fail(promotion, learner ? 'memberNotLearner' : 'memberNotFound');
      if (leader === noMember || member.isLeader) return retryLater();
      fetchLearnerIndex(world.peers, { leader, learner: id }, (index) => {
        if (index === undefined) return token === undefined ? this.#fail(promotion, 'notLeader') : retryLater();
        this.#dequeue(promotion);
        this.#decidePromotion(id, index / committed, waiter);
      });
    };
    member.readIndex({ context: waiter.context, confirmed, failed: retryLater });
  }

  #fail(promotion: Promotion, error: ErrorName): void {
    this.#dequeue(promotion);
    promotion.waiter.failed(error);
  }

  #dequeue(promotion: Promotion): void {
    this.#forwarded = this.#forwarded.filter((other) => other !== promotion);
  }

  /**
   * Proposes a change if it passes `validate`, which runs etcd's checks, and if the voters are healthy.
   *
   * `validate` first runs at once, because rejecting needs no quorum. It runs again after the survey and a read index.
   * A member with a stalled disk applies nothing, so its list of members may have been stale. And a hanging member
   * stretches the survey to seconds, in which another removal could pass the same checks.
   */
  #proposeIfHealthy(change: Omit<ConfChange, 'id'>, validate: () => ErrorName | undefined, waiter: ChangeWaiter): void {
    const { member, members } = this.#deps;
    const changesVoters = () =>
      change.type === confChangeType.addNode || members.member(change.nodeId)?.isLearner === false;
    const passes = (survey?: Survey): boolean => {
      const error = validate() ?? (survey && this.#checkQuorum(change, survey));
      if (error !== undefined) waiter.failed(error);
      return error === undefined;
    };
    const retry = () => this.#proposeIfHealthy(change, validate, waiter);
    const confirm = (survey?: Survey) => {
      const confirmed = () => {
        if (this.#postponeIfBusy(retry, waiter)) return;
        // Start over if the learner to be removed has been promoted meanwhile.
        if (survey === undefined && changesVoters()) retry();
        else if (passes(survey)) this.#propose(change, waiter);
      };
      // Report a timeout as `contextDeadlineExceeded`: nothing was proposed, so Go's client may retry.
      member.readIndex({
        context: waiter.context,
        confirmed,
        failed: (error) => waiter.failed(error === 'timeout' ? 'contextDeadlineExceeded' : error),
      });
    };
    if (!passes() || this.#postponeIfBusy(retry, waiter)) return;
    if (!this.#strict) this.#propose(change, waiter);
    else if (changesVoters()) this.#deps.survey((survey) => passes(survey) && confirm(survey));
    else confirm();
  }

  /** Returns true if the change cannot proceed now. The next tick calls `retry`, unless it is canceled or timed out. */
  #postponeIfBusy(retry: () => void, waiter: ChangeWaiter): boolean {
    const { member } = this.#deps;
    if (rejectIfStale(waiter, member.nowMs())) return true;
    if (!member.hasPendingConfChange) return false;
    const untilMs = this.#postponedUntilMs.get(waiter) ?? member.nowMs() + member.requestTimeoutMs;
    this.#postponedUntilMs.set(waiter, untilMs);
    if (member.nowMs() < untilMs) this.#postponed.push(retry);
    else waiter.failed('contextDeadlineExceeded');
    return true;
  }

  #checkQuorum({ type, nodeId }: Omit<ConfChange, 'id'>, survey: Survey): ErrorName | undefined {
    const { member, members } = this.#deps;
    const addsVoter = type === confChangeType.addNode;
    const votersBefore = members.list().flatMap(({ id, isLearner }) => (isLearner ? [] : id));
    const remaining = votersBefore.filter((id) => id !== nodeId);
    const votersAfter = addsVoter ? [...remaining, nodeId] : remaining;
    const promoted = addsVoter && members.member(nodeId)?.isLearner === true ? nodeId : undefined;
    const unhealthy = blockingMembers({ votersBefore, votersAfter, promoted, leader: member.leader, survey });
    if (unhealthy.length === 0) return undefined;
    const fields = { 'member-id': idToHex(nodeId), 'unhealthy-members': unhealthy.map(idToHex).join() };
    const error = promoted !== undefined && unhealthy.includes(promoted) ? 'learnerNotReady' : 'unhealthy';
    return this.#reject('rejecting membership change; not enough healthy members', fields, error);
  }

  #propose(change: Omit<ConfChange, 'id'>, waiter: ChangeWaiter): void {
    const { member, members, log } = this.#deps;
    member.proposeConfChange(change, {
      applied(outcome) {
        log.info('applied a configuration change through raft', {
          'local-member-id': idToHex(member.memberId),
          'raft-conf-change': typeNames[change.type],
          'raft-conf-change-node-id': idToHex(change.nodeId),
        });
        if (outcome.kind === 'rejected') waiter.failed(outcome.error);
        else waiter.changed(members.list());
      },
      failed: (error) => waiter.failed(error),
      context: waiter.context,
    });
  }

  #checkAdd(added: ClusterMember): ErrorName | undefined {
    const members = this.#deps.members.list();
    const fields = { 'requested-member-add': `${idToHex(added.id)} [${added.peerUrls.join(' ')}]` };
    if (!added.isLearner && !readyToAddVoter(members)) {
      return this.#reject('rejecting member add request; not enough healthy members', fields, 'notEnoughStarted');
    }
    const voters = members.filter(({ isLearner }) => !isLearner);
    // The new member counts for the quorum, although it is not running yet.
    if (voters.length === 1 || this.#countConnected(voters) >= quorumOf(voters.length + 1)) return undefined;
    const message =
      'rejecting member add request; local member has not been connected to majority peers, reconfigure breaks active quorum';
    return this.#reject(message, fields, 'unhealthy');
  }

  /** Removing the last voter is rejected even without strict checks, because the cluster could never commit again. */
  #isLastVoter(id: MemberId): boolean {
    const voters = this.#deps.members.list().filter(({ isLearner }) => !isLearner);
    return voters.length === 1 && voters[0]?.id === id;
  }

  #checkRemove(id: MemberId): ErrorName | undefined {
    const { member, members, world } = this.#deps;
    if (members.member(id)?.isLearner === true) return undefined;
    const fields = { 'requested-member-remove-id': idToHex(id) };
    if (!readyToRemoveVoter(members.list(), id)) {
      return this.#reject('rejecting member remove request; not enough healthy members', fields, 'notEnoughStarted');
    }
    // A member that is down does not belong to the active quorum, so removing it does no harm.
    if (id !== member.memberId && world.peers.activeSinceMs(id) === undefined) return undefined;
    const voters = members.list().filter(({ isLearner }) => !isLearner);
    const active = this.#countConnected(voters);
    if (active - 1 >= quorumOf(voters.length - 1)) return undefined;
    const message =
      'rejecting member remove request; local member has not been connected to all peers, reconfigure breaks active quorum';
    return this.#reject(message, { ...fields, 'active-peers': active }, 'unhealthy');
  }

  #checkPromote(id: MemberId, logFraction: number): ErrorName | undefined {
    const { members, log } = this.#deps;
    if (logFraction < learnerReadyFraction) {
      const shares = { 'learner-ready-percent': logFraction, 'ready-percent-threshold': learnerReadyFraction };
      log.error('rejecting promote learner: learner is not ready', shares);
      return 'learnerNotReady';
    }
    if (!this.#strict || readyToPromote(members.list())) return undefined;
    const fields = { 'requested-member-remove-id': idToHex(id) };
    return this.#reject('rejecting member promote request; not enough healthy members', fields, 'notEnoughStarted');
  }

  #reject(msg: string, fields: Readonly<Record<string, string | number>>, error: ErrorName): ErrorName {
    const { member, log } = this.#deps;
    log.warn(msg, { 'local-member-id': idToHex(member.memberId), ...fields, error: errors[error].text });
    return error;
  }

  /** Counts this member and those that have been connected for a while. */
  #countConnected(members: readonly ClusterMember[]): number {
    const { member, world } = this.#deps;
    const beforeMs = world.nowMs() - healthIntervalMs;
    return members.filter(({ id }) => {
      return id === member.memberId || (world.peers.activeSinceMs(id) ?? Number.POSITIVE_INFINITY) < beforeMs;
    }).length;
  }
}

type PromotionResult =
  | { readonly kind: 'done'; readonly members: readonly ClusterMember[] }
  | { readonly kind: 'rejected'; readonly error: ErrorName }
  /** There was no response, or it says nothing about the learner. The next leader may know. */
  | { readonly kind: 'retry' };

function parsePromotion(response: PeerResponse | undefined): PromotionResult {
  if (response === undefined) return { kind: 'retry' };
  const body = text(response.body);
  const rejected = (error: ErrorName): PromotionResult => ({ kind: 'rejected', error });
  if (response.status === 404) return rejected('memberNotFound');
  if (response.status === 412 && body.includes(errors.learnerNotReady.text)) return rejected('learnerNotReady');
  if (response.status === 412 && body.includes(membershipErrors.memberNotLearner)) return rejected('memberNotLearner');
  const members = response.status === 200 ? membersOfJson(parseJson(body)) : undefined;
  return members === undefined ? { kind: 'retry' } : { kind: 'done', members };
}
