/**
 * Implements the checks behind the health endpoints. As in etcd, a read may take the full request timeout. With a
 * shorter limit, members that are starved of CPU would seldom be ready.
 *
 * In etcd, a member with a stalled disk stops responding to heartbeats, so reads fail when no quorum can sync its log.
 * Quorate's reads still succeed then, so a probe also waits while this member's log entries remain uncommitted.
 */
import { utf8 } from '../base/bytes.js';
import { idToHex, noMember } from '../base/ids.js';
import type { HealthProbe } from '../http/health-probe.js';
import { leasesPath } from '../member/leases/peer-lessor.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { getRequest } from '../member/ports/peers.js';
import type { RawNode } from '../raft/raw-node.js';
import { errors } from '../wire/errors.js';
import type { AssembledMember } from './assembly.js';

const probeKey = utf8('health');
const methodNotAllowed = 405;

type ProbeDeps = Pick<
  AssembledMember,
  | 'member'
  | 'members'
  | 'events'
  | 'peers'
  | 'alarms'
  | 'store'
  | 'mode'
  | 'boundary'
  | 'options'
  | 'background'
  | 'repair'
> & { readonly node: Pick<RawNode, 'raft'> };
type Done = (error: string | undefined) => void;

export class MemberProbe implements HealthProbe {
  readonly #deps: ProbeDeps;
  /** Pending reads and their deadlines, oldest first. */
  readonly #pending = new Map<Done, number>();
  /** Pending reads that have their read index, and wait for a commit or for this member to publish itself. */
  readonly #confirmed = new Set<Done>();
  /** The log index whose commit the probe waits for, and when the wait started. */
  #commitWait = { index: 0, sinceMs: 0 };
  #leaderReachedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: ProbeDeps) {
    this.#deps = deps;
  }

  alarms(): readonly number[] {
    return this.#deps.alarms.list(0).map(({ alarm }) => alarm);
  }

  hasLeader(): boolean {
    return this.#deps.member.leader !== noMember;
  }

  /** Also true for a new member that has not yet applied its own addition. False for a read replica. */
  isLearner(): boolean {
    const { events, members, member } = this.#deps;
    return (events.isLearner && !events.isReadReplica) || members.member(member.memberId) === undefined;
  }

  isDrained(): boolean {
    return this.#deps.repair.isDrained;
  }

  read(consistency: 'serializable' | 'linearizable', done: Done): void {
    const { member, mode, store, boundary } = this.#deps;
    // A member that is installing a snapshot counts as alive, because a restart would only repeat the install.
    if (consistency === 'serializable') {
      if (mode.current === 'running') boundary.run(() => store.get(probeKey));
      return done(undefined);
    }
    this.#pending.set(done, member.nowMs() + member.requestTimeoutMs);
    member.readIndex({
      context: backgroundContext,
      confirmed: () => {
        boundary.run(() => store.get(probeKey));
        // The read may have found damage.
        if (mode.current === 'halted') this.#complete(done, errors.stopped.text);
        else if (this.#isPublished && !this.#isCommitOverdue) this.#complete(done, undefined);
        else if (this.#pending.has(done)) this.#confirmed.add(done);
      },
      failed: (error) => this.#complete(done, errors[error].text),
    });
  }

  /** Sends the leader a request, because Raft's open streams keep working when new connections fail (expired TLS). */
  probeLeader(done: Done): void {
    const { member, peers } = this.#deps;
    const { leader } = member;
    if (member.isLeader || leader === noMember) return done(undefined);
    // All followers would fail together, so a leader that is merely slow must not count as unreachable.
    const timeoutMs = member.requestTimeoutMs;
    const isRecent = member.nowMs() - this.#leaderReachedMs < timeoutMs;
    if (isRecent) done(undefined);
    peers.request(leader, getRequest(leasesPath, timeoutMs), (response) => {
      const isReached = response?.status === methodNotAllowed;
      if (isReached) this.#leaderReachedMs = member.nowMs();
      if (isRecent) return;
      if (isReached || member.leader !== leader) done(undefined);
      else done(`cannot renew leases: the leader ${idToHex(leader)} does not answer at its peer URLs`);
    });
  }

  #complete(done: Done, error: string | undefined): void {
    this.#confirmed.delete(done);
    if (this.#pending.delete(done)) done(error);
  }

  /** Whether the member has published itself. Until then, it serves probes on the metrics port, but no clients. */
  get #isPublished(): boolean {
    return this.#deps.background.publication.done;
  }

  /** Whether the awaited index is uncommitted. Capped at the last index, because a new leader may truncate the log. */
  get #awaitsCommit(): boolean {
    const { log } = this.#deps.node.raft;
    return log.committed < Math.min(this.#commitWait.index, log.lastIndex());
  }

  get #isCommitOverdue(): boolean {
    const { member, options } = this.#deps;
    return this.#awaitsCommit && member.nowMs() - this.#commitWait.sinceMs >= options.electionMs;
  }

  tick(nowMs: number): void {
    if (!this.#awaitsCommit) {
      this.#commitWait = { index: this.#deps.node.raft.log.lastIndex(), sinceMs: nowMs };
      if (this.#isPublished) for (const done of this.#confirmed) this.#complete(done, undefined);
    }
    for (const [done, deadlineMs] of this.#pending) {
      if (deadlineMs > nowMs) return;
      this.#complete(done, errors.timeout.text);
    }
  }
}
