/**
 * Answers the health endpoints from the member's own state. As in etcd, a read may take the whole request timeout. With a
 * shorter limit, members that are starved of CPU would seldom be ready.
 *
 * etcd's members answer no heartbeat while their disk stalls, so its reads fail when no quorum can sync its log. Ours go
 * on. A probe therefore also waits while the entries in this member's log are not being committed.
 */
import { utf8 } from '../base/bytes.js';
import { idToHex, noMember } from '../base/ids.js';
import type { HealthProbe } from '../http/health-probe.js';
import type { AssembledMember } from '../member/assembly.js';
import { leasesPath } from '../member/leases/peer-lessor.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { getRequest } from '../member/ports/peers.js';
import type { RawNode } from '../raft/raw-node.js';
import { errors } from '../wire/errors.js';

const probeKey = utf8('health');
const methodNotAllowed = 405;

type ProbeDeps = Pick<
  AssembledMember,
  'member' | 'members' | 'events' | 'peers' | 'alarms' | 'store' | 'mode' | 'boundary' | 'options' | 'background'
> & { readonly node: Pick<RawNode, 'raft'> };
type Done = (error: string | undefined) => void;

export class MemberProbe implements HealthProbe {
  readonly #deps: ProbeDeps;
  /** Reads that have not been answered, oldest first, with the times at which they fail. */
  readonly #pending = new Map<Done, number>();
  /** Those of them that wait only for a commit, which may be that of this member's publication. */
  readonly #confirmed = new Set<Done>();
  /** An entry of the log that was not committed yet at this time. */
  #uncommitted = { index: 0, sinceMs: 0 };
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

  /** A member that has just joined has no vote either, until it finds itself in the log. A read replica passes. */
  isLearner(): boolean {
    const { events, members, member } = this.#deps;
    return (events.isLearner && !events.isReadReplica) || members.member(member.memberId) === undefined;
  }

  read(consistency: 'serializable' | 'linearizable', done: Done): void {
    const { member, mode, store, boundary } = this.#deps;
    // A member that replaces its state with a snapshot is alive. If it were restarted because of that, it would have to
    // begin again.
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

  /** Raft's streams stay open when no new connection can be made, for example after a certificate has expired. */
  reachLeader(done: Done): void {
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

  /** Until then the client port is not served, although the metrics port answers probes. */
  get #isPublished(): boolean {
    return this.#deps.background.publication.done;
  }

  /** A new leader may have truncated the log. */
  get #awaitsCommit(): boolean {
    const { log } = this.#deps.node.raft;
    return log.committed < Math.min(this.#uncommitted.index, log.lastIndex());
  }

  get #isCommitOverdue(): boolean {
    const { member, options } = this.#deps;
    return this.#awaitsCommit && member.nowMs() - this.#uncommitted.sinceMs >= options.electionMs;
  }

  tick(nowMs: number): void {
    if (!this.#awaitsCommit) {
      this.#uncommitted = { index: this.#deps.node.raft.log.lastIndex(), sinceMs: nowMs };
      if (this.#isPublished) for (const done of this.#confirmed) this.#complete(done, undefined);
    }
    for (const [done, deadlineMs] of this.#pending) {
      if (deadlineMs > nowMs) return;
      this.#complete(done, errors.timeout.text);
    }
  }
}
