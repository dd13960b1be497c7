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
import type { Assembled } from '../member/assembly.js';
import { leasesPath } from '../member/leases/peer-lessor.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { getRequest } from '../member/ports/peers.js';
import type { RawNode } from '../raft/raw-node.js';
import { errors } from '../wire/errors.js';

const someKey = utf8('health');
const methodNotAllowed = 405;

type ProbedParts = Pick<
  Assembled,
  'member' | 'members' | 'events' | 'peers' | 'alarms' | 'store' | 'mode' | 'boundary' | 'options' | 'background'
> & { readonly node: Pick<RawNode, 'raft'> };
type Done = (error: string | undefined) => void;

export class MemberProbe implements HealthProbe {
  readonly #parts: ProbedParts;
  /** Reads that have not been answered, oldest first, with the times at which they fail. */
  readonly #waiting = new Map<Done, number>();
  /** Those of them that wait only for a commit, which may be that of this member's publication. */
  readonly #confirmed = new Set<Done>();
  /** An entry of the log that was not committed yet at this time. */
  #uncommitted = { index: 0, sinceMs: 0 };
  #reachedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ProbedParts) {
    this.#parts = parts;
  }

  alarms(): readonly number[] {
    return this.#parts.alarms.list(0).map(({ alarm }) => alarm);
  }

  hasLeader(): boolean {
    return this.#parts.member.leader !== noMember;
  }

  /** A member that has just joined has no vote either, until it finds itself in the log. A read replica passes. */
  isLearner(): boolean {
    const { events, members, member } = this.#parts;
    return (events.isLearner && !events.isReadReplica) || members.member(member.memberId) === undefined;
  }

  read(consistency: 'serializable' | 'linearizable', done: Done): void {
    const { member, mode, store, boundary } = this.#parts;
    // A member that replaces its state with a snapshot is alive. If it were restarted because of that, it would have to
    // begin again.
    if (consistency === 'serializable') {
      if (mode.current === 'running') boundary.run(() => store.get(someKey));
      return done(undefined);
    }
    this.#waiting.set(done, member.nowMs() + member.requestTimeoutMs);
    member.readIndex({
      context: backgroundContext,
      confirmed: () => {
        boundary.run(() => store.get(someKey));
        // The read may have found damage.
        if (mode.current === 'halted') this.#answer(done, errors.stopped.text);
        else if (this.#isPublished && !this.#isCommitOverdue) this.#answer(done, undefined);
        else if (this.#waiting.has(done)) this.#confirmed.add(done);
      },
      failed: (error) => this.#answer(done, errors[error].text),
    });
  }

  /** Raft's streams stay open when no new connection can be made, for example after a certificate has expired. */
  reachLeader(done: Done): void {
    const { member, peers } = this.#parts;
    const { leader } = member;
    if (member.isLeader || leader === noMember) return done(undefined);
    // All followers would fail together, so a leader that is merely slow must not count as unreachable.
    const timeoutMs = member.requestTimeoutMs;
    const isRecent = member.nowMs() - this.#reachedMs < timeoutMs;
    if (isRecent) done(undefined);
    peers.ask(leader, getRequest(leasesPath, timeoutMs), (answer) => {
      const isReached = answer?.status === methodNotAllowed;
      if (isReached) this.#reachedMs = member.nowMs();
      if (isRecent) return;
      if (isReached || member.leader !== leader) done(undefined);
      else done(`cannot renew leases: the leader ${idToHex(leader)} does not answer at its peer URLs`);
    });
  }

  #answer(done: Done, error: string | undefined): void {
    this.#confirmed.delete(done);
    if (this.#waiting.delete(done)) done(error);
  }

  /** Until then the client port is not served, although the metrics port answers probes. */
  get #isPublished(): boolean {
    return this.#parts.background.publication.done;
  }

  /** A new leader may have truncated the log. */
  get #awaitsCommit(): boolean {
    const { log } = this.#parts.node.raft;
    return log.committed < Math.min(this.#uncommitted.index, log.lastIndex());
  }

  get #isCommitOverdue(): boolean {
    const { member, options } = this.#parts;
    return this.#awaitsCommit && member.nowMs() - this.#uncommitted.sinceMs >= options.electionMs;
  }

  tick(nowMs: number): void {
    if (!this.#awaitsCommit) {
      this.#uncommitted = { index: this.#parts.node.raft.log.lastIndex(), sinceMs: nowMs };
      if (this.#isPublished) for (const done of this.#confirmed) this.#answer(done, undefined);
    }
    for (const [done, untilMs] of this.#waiting) {
      if (untilMs > nowMs) return;
      this.#answer(done, errors.timeout.text);
    }
  }
}
