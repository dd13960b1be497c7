/**
 * Rejoins a member that has no data to its running cluster, under a new ID:
 *
 *     remove the old member  ->  add a learner  ->  (the member starts and catches up)  ->  promote it
 *
 * A read replica leaves out the last step.
 *
 * Each step is derived from the cluster's current member list, and no progress is stored. So any step can safely be
 * interrupted by a crash or a lost response. The old member is removed only if the learner can then be added.
 *
 * Invariant: no step reduces fault tolerance further than the lost disk already has. The old member could not vote any
 * more, a learner does not count for the quorum, and the new member raises the quorum only when it runs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isBug } from '../../../base/check.js';
import { errorText } from '../../../base/error-text.js';
import { idToHex, type MemberId } from '../../../base/ids.js';
import type { Logger } from '../../../base/logger.js';
import type { ServerCounters } from '../../../base/metrics/counters.js';
import { EtcdError } from '../../../client/errors.js';
import { findLostMajority, findOwn, hasRun, type PeerState, sharesUrl } from '../../../cluster/first-start.js';
import type { RunningCluster } from '../../../cluster/joining.js';
import type { Member } from '../../../cluster/member.js';
import { quorumOf } from '../../../cluster/readiness.js';
import { checkReplicaLimit } from '../../../cluster/replica-limit.js';
import { type AdminClient, asAuthError, NotAuthorized } from './admin-client.js';

const retryMs = 500;
/** A repeated error is logged once per this many attempts. */
const attemptsPerLog = 20;
/** The delay before a fatal error. It exceeds `retryMs`, so that other empty members can still poll this one. */
const lingerMs = 3000;

export interface ReplacementDeps {
  readonly log: Logger;
  connect(cluster: RunningCluster, own: Member | undefined): Promise<AdminClient>;
  readonly counters: Pick<ServerCounters, 'replacing' | 'replacements'>;
  /** Waits for the given time. Tests replace it. */
  pause?(ms: number, signal?: AbortSignal): Promise<void>;
}

export interface JoinRequest {
  /** This member's configured identity. */
  readonly own: Member;
  /** The cluster as reported by one of its members. The member list may be stale. */
  readonly cluster: RunningCluster;
  /** The member ID in the log, if an earlier start created a log that is still empty. */
  readonly walMemberId: MemberId | undefined;
  readonly learnersMax: number;
  /** `--replica`. */
  readonly readReplica?: boolean | undefined;
  stateOf(member: Member): Promise<PeerState | string>;
  /** Fetches a member's `--max-learners`. Undefined for etcd, which does not report it. */
  learnersMaxOf(member: Member): Promise<number | undefined>;
}

export interface JoinResult {
  readonly cluster: RunningCluster;
  readonly own: Member;
}

type Role = 'learner' | 'voter';

/** A permanent failure, which is not retried. */
class FatalError extends Error {}

/** Throws unless this member can be added as a learner to a cluster of `others`. */
function checkCanAdd({ own, learnersMax }: JoinRequest, others: readonly Member[]): void {
  if (learnersMax < 1)
    throw new FatalError('this member must join as a learner, but --max-learners is 0; nothing was changed');
  const sharing = others.find((member) => sharesUrl(member, own));
  if (sharing !== undefined)
    throw new FatalError(`${describe(sharing)} has one of this member's peer URLs too; nothing was changed`);
  const learners = others.filter(({ isLearner }) => isLearner);
  if (learners.length < learnersMax) return;
  throw new Error(`the cluster has reached --max-learners: ${limitAdvice(learners)}`);
}

const limitAdvice = (learners: readonly Member[]): string =>
  `set --max-learners to ${learners.length + 1} or more on all members, or promote or remove ${learners.map(describe).join(' or ')} unless it is a replica`;

/** Throws unless a learner slot stays free for replacing a voter. A new replica takes its slot permanently. */
async function checkReplicaFits(request: JoinRequest, members: readonly Member[]): Promise<void> {
  const reported = await Promise.all(
    members.map(async (member) => [member, await request.learnersMaxOf(member)] as const),
  );
  const limits = [[request.own, request.learnersMax] as const, ...reported];
  const error = checkReplicaLimit(limits.map(([member, learnersMax]) => ({ ...member, learnersMax })));
  if (error !== undefined) throw new Error(error);
}

/**
 * Chooses the role to join as. Every member enforces its own `--max-learners`, so all limits are checked. If one is not
 * reported, this member joins as a voter, provided that this does not enlarge the quorum.
 */
async function chooseRole(request: JoinRequest, others: readonly Member[]): Promise<Role> {
  const learners = others.filter(({ isLearner }) => isLearner);
  if (learners.length === 0) return 'learner';
  const limitOf = async (other: Member): Promise<number | undefined> => {
    const [limit, state] = await Promise.all([request.learnersMaxOf(other), request.stateOf(other)]);
    // A member that is down, or has lost its data too, must not block this replacement.
    return limit ?? (typeof state !== 'string' && state.kind === 'running' ? undefined : Number.POSITIVE_INFINITY);
  };
  const limits = await Promise.all(others.map(limitOf));
  const low = others.find((_, i) => (limits[i] ?? Number.POSITIVE_INFINITY) <= learners.length);
  if (low !== undefined)
    throw new Error(`${describe(low)} has --max-learners=${limits[others.indexOf(low)]}: ${limitAdvice(learners)}`);
  const unknown = others[limits.indexOf(undefined)];
  if (unknown === undefined) return 'learner';
  const voters = others.length - learners.length;
  if (request.readReplica !== true && quorumOf(voters + 1) === quorumOf(voters)) return 'voter';
  throw new Error(
    `${describe(unknown)} does not report its --max-learners: check that every member allows ${learners.length + 1} ` +
      'learners or more, then replace this member by hand, as in docs/how-to/members.md',
  );
}

/**
 * Throws unless enough voters run. Removing a learner needs only a quorum, but adding one needs as many as adding a
 * voter. A voter that has also lost its data counts as running, because it may need this learner slot to rejoin.
 */
async function checkRunningVoters({ stateOf }: JoinRequest, others: readonly Member[]): Promise<void> {
  const voters = others.filter(({ isLearner }) => !isLearner);
  const states = await Promise.all(voters.map(stateOf));
  const down = voters.filter((_, i) => typeof states[i] === 'string');
  if (voters.length > 1 && voters.length - down.length < quorumOf(voters.length + 1))
    throw new Error(`the cluster adds no member while ${down.map(describe).join(' or ')} is away`);
}

const describe = ({ id, name, peerUrls }: Member): string => `member ${idToHex(id)} (${name}, ${peerUrls.join(', ')})`;

export class Replacement {
  readonly #deps: ReplacementDeps;
  #addedId: MemberId | undefined;
  /** The role to join as. It is fixed just before the old member is removed. */
  #role: Role | undefined;
  #failure = { error: '', attempts: 0 };

  constructor(deps: ReplacementDeps) {
    this.#deps = deps;
  }

  /** Changes the membership until it lists this member under an unused ID. Retries while there is no quorum. */
  async join(request: JoinRequest): Promise<JoinResult> {
    let { cluster } = request;
    this.#deps.counters.replacing = 1;
    for (; ; await this.#pause(retryMs)) {
      try {
        using admin = await this.#deps.connect(cluster, findOwn(request.own, cluster.members, true));
        for (;;) {
          cluster = { id: cluster.id, members: await admin.list() };
          const own = await this.#step(admin, { ...request, cluster });
          if (own !== undefined) return { cluster, own };
        }
      } catch (thrown) {
        const cause = asAuthError(thrown);
        if (isBug(cause) || cause instanceof NotAuthorized || cause instanceof FatalError) throw cause;
        cluster = await this.#refreshMembers({ ...request, cluster });
        this.#logRetry('cannot change the cluster membership yet; trying again', cause);
      }
    }
  }

  /** Makes one change, or returns this member's entry if none is needed. */
  async #step(admin: AdminClient, request: JoinRequest): Promise<Member | undefined> {
    const { own, cluster, walMemberId, stateOf } = request;
    const { log } = this.#deps;
    const old = findOwn(own, cluster.members, true);
    if (old === undefined) {
      // Check first: Raft allows one membership change at a time, so a doomed add could block another's promotion.
      checkCanAdd(request, cluster.members);
      // After a removal, the other members' limits have been checked already.
      if (this.#role === undefined && request.readReplica === true) await checkReplicaFits(request, cluster.members);
      const role = this.#role ?? (await chooseRole(request, cluster.members));
      this.#addedId = await admin.add(own.peerUrls, role === 'learner');
      log.info(`added this member to its cluster as a ${role}`, { 'local-member-id': idToHex(this.#addedId) });
      return undefined;
    }
    if (request.readReplica === true && !old.isLearner)
      throw new FatalError(
        `${describe(old)} is a voter: start it without --replica, or remove it first; nothing was changed`,
      );
    // The leader remembers what a learner has acknowledged, so reuse an entry only if it is known never to have run.
    if (old.isLearner ? old.id === this.#addedId || old.id === walMemberId : !hasRun(old)) return old;
    const label = describe(old);
    if (old.name !== '' && old.name !== own.name)
      throw new FatalError(`${label} has this member's peer URL, but is not named ${own.name}; nothing was changed`);
    const state = await stateOf(old);
    if (typeof state !== 'string' && state.kind === 'running')
      throw new FatalError(`${label} is still running, so this server duplicates its name or URL; nothing was changed`);
    const others = cluster.members.filter((member) => member !== old);
    checkCanAdd(request, others);
    const role = await chooseRole(request, others);
    if (old.isLearner) await checkRunningVoters(request, others);
    this.#role = role;
    await admin.remove(old.id);
    log.info('removed the member that has lost its data', { 'removed-member-id': idToHex(old.id) });
    this.#deps.counters.replacements++;
    return undefined;
  }

  /** Returns a fresher list of members if there is one. Throws if the members with data can never form a quorum. */
  async #refreshMembers({ own, cluster, stateOf }: JoinRequest): Promise<RunningCluster> {
    const old = findOwn(own, cluster.members, true);
    const others = cluster.members.filter((member) => member !== old);
    const states = (await Promise.all(others.map(stateOf))).map((state) =>
      typeof state === 'string' ? undefined : state,
    );
    const empty = others.filter((_, i) => states[i]?.kind === 'empty');
    const lost = findLostMajority(cluster.members, [old ?? own, ...empty]);
    if (lost !== undefined) {
      await this.#pause(lingerMs);
      throw new FatalError(
        `cannot replace this member: without ${lost.map(({ name }) => name).join(' and ')}, whose data is lost, the ` +
          'cluster has no quorum, and acknowledged writes may be missing; nothing was changed. Restore a backup, or ' +
          'start a member that has data with --force-new-cluster: see docs/how-to/recovery.md',
      );
    }
    const lists = states.flatMap((state) => (state?.kind === 'running' ? [state.cluster] : []));
    // Rotate through the lists, so that one stale member cannot hide the others.
    const sameCluster = lists.filter(({ id }) => id === cluster.id);
    return sameCluster[this.#failure.attempts % sameCluster.length] ?? cluster;
  }

  /**
   * Promotes the running learner `id`, retrying until it is a voter or `signal` aborts. A missing permission is only
   * logged, because the learner does no harm and an operator can promote it.
   */
  async promote(id: MemberId, current: () => RunningCluster, signal: AbortSignal): Promise<void> {
    const { counters } = this.#deps;
    counters.replacing = 1;
    while (!signal.aborted && !(await this.#tryToPromote(id, current(), signal))) await this.#pause(retryMs, signal);
    counters.replacing = 0;
  }

  async #tryToPromote(id: MemberId, cluster: RunningCluster, signal: AbortSignal): Promise<boolean> {
    const own = cluster.members.find((member) => member.id === id);
    if (own?.isLearner !== true) return true;
    try {
      using admin = await this.#deps.connect(cluster, own);
      // Promoting a member that is stopping would add an unavailable voter.
      if (signal.aborted) return true;
      await admin.promote(id);
      this.#deps.log.info('promoted this member, which has caught up', { 'local-member-id': idToHex(id) });
      return true;
    } catch (cause) {
      if (isBug(cause)) throw cause;
      if (cause instanceof EtcdError && cause.is('memberNotLearner')) return true;
      this.#logRetry('cannot promote this member yet; trying again', asAuthError(cause));
      return false;
    }
  }

  #logRetry(message: string, cause: unknown): void {
    const error = errorText(cause);
    const attempts = this.#failure.attempts + 1;
    if (error !== this.#failure.error || attempts % attemptsPerLog === 0) this.#deps.log.warn(message, { error });
    this.#failure = { error, attempts };
  }

  #pause(ms: number, signal?: AbortSignal): Promise<void> {
    return this.#deps.pause?.(ms, signal) ?? sleep(ms, undefined, { signal }).catch(() => {});
  }
}
