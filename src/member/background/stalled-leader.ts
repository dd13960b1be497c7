/**
 * Makes a leader hand over when its disk has stalled. Its heartbeats do not depend on the disk, so no follower would
 * campaign. But it applies nothing, and so can neither answer its clients nor renew or expire a lease.
 *
 * It stays unless another voter would do better: a quorum must work without this member, and the successor must be
 * caught up and much quicker than the stall is long. Each new leader restarts the time to live of all leases, so a
 * member that has handed over recently waits longer the next time.
 *
 * A leader that is starved of CPU cannot time its followers. It hands over without that, but at most once in ten
 * minutes, and only if it was well when it was elected.
 */
import { printDuration } from '../../base/go-text.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Fields, Logger } from '../../base/logger.js';
import type { MemberOptions } from '../options.js';
import type { Replica } from '../replica.js';
import type { StateCommitter } from '../snapshot/state-committer.js';
import type { World } from '../world.js';
import type { LeaderTransfer } from './leader-transfer.js';
import { Starvation } from './starvation.js';

/** A successor acknowledges entries in this share of the stall. */
const promptShare = 1 / 4;
/** The longest wait is then two election timeouts, by which etcd's followers would have campaigned. */
const doublingsMax = 2;
const warnEveryMs = 60_000;
const forgetAfterMs = 600_000;
/** No request waits for a commit of the values, and a large one takes long on a healthy disk. */
const valuesFactor = 10;

export interface StalledLeaderParts {
  readonly member: Replica;
  readonly committer: Pick<StateCommitter, 'committingSinceMs'>;
  readonly transfer: Pick<LeaderTransfer, 'move'>;
  readonly world: Pick<World, 'cpuMs'>;
  readonly log: Logger;
}

export class StalledLeader {
  readonly #parts: StalledLeaderParts;
  readonly #times: Pick<MemberOptions, 'electionMs' | 'heartbeatMs'>;
  readonly #starvation: Starvation | undefined;
  #tickMs = Number.NEGATIVE_INFINITY;
  #committedAtTick = 0;
  #handOvers = 0;
  #handOverMs = Number.NEGATIVE_INFINITY;
  #lastSuccessor: MemberId = noMember;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(times: Pick<MemberOptions, 'electionMs' | 'heartbeatMs'>, parts: StalledLeaderParts) {
    this.#times = times;
    this.#parts = parts;
    this.#starvation =
      parts.world.cpuMs && new Starvation({ tickMs: times.heartbeatMs, windowMs: times.electionMs }, parts.world.cpuMs);
  }

  tick(nowMs: number): void {
    const { member } = this.#parts;
    if (nowMs - this.#handOverMs > forgetAfterMs) this.#handOvers = 0;
    this.#starvation?.tick(nowMs);
    if (member.isLeader && !member.isHandingOver) this.#check(nowMs);
    this.#tickMs = nowMs;
    this.#committedAtTick = member.committed;
  }

  #check(nowMs: number): void {
    const { member, committer } = this.#parts;
    const { electionMs, heartbeatMs } = this.#times;
    const limitMs = (electionMs / 2) * 2 ** Math.min(this.#handOvers, doublingsMax);
    // A failed transfer holds up all writes for an election timeout.
    if (nowMs - this.#handOverMs < electionMs + limitMs) return;
    // A late tick may come before the news that a write has ended. Only the time up to the previous one is certain.
    const certainMs = Math.min(nowMs, this.#tickMs + heartbeatMs);
    const logMs = certainMs - member.logWaitsSinceMs;
    // If the commit is older than this leadership, the other members' disks may be no better.
    const valuesMs = committer.committingSinceMs > member.leaderSinceMs ? certainMs - committer.committingSinceMs : 0;
    const starvedSinceMs = this.#starvation?.sinceMs ?? Number.NEGATIVE_INFINITY;
    if (starvedSinceMs > member.leaderSinceMs && this.#handOvers === 0) this.#starved(nowMs);
    else if (logMs >= limitMs) this.#stalled('log', logMs, nowMs);
    else if (valuesMs >= limitMs * valuesFactor) this.#stalled('values', valuesMs, nowMs);
  }

  #starved(nowMs: number): void {
    const { member } = this.#parts;
    const successor = member.node
      .status()
      .progress.find(
        ({ id, match, isLearner, recentActive }) =>
          id !== member.memberId && !isLearner && recentActive && match >= this.#committedAtTick,
      );
    const fields = { 'local-member-id': idToHex(member.memberId) };
    if (successor !== undefined) this.#handOver(successor.id, 'this member is starved of CPU', fields, nowMs);
  }

  #stalled(writing: 'log' | 'values', stalledMs: number, nowMs: number): void {
    const { member, log } = this.#parts;
    const { progress, configuration } = member.node.status();
    if (configuration.voters.length < 2) return;
    const prompt = progress.filter(
      ({ id, match, isLearner }) =>
        id !== member.memberId &&
        !isLearner &&
        match >= this.#committedAtTick &&
        member.appendTimes.latestMs(id) <= stalledMs * promptShare,
    );
    const stored = progress.find(({ id }) => id === member.memberId)?.match ?? 0;
    // This member cannot store a vote.
    const hasQuorum =
      writing === 'log' ? this.#committedAtTick > stored : prompt.length > configuration.voters.length / 2;
    const successor = prompt.find(({ id }) => id > this.#lastSuccessor) ?? prompt[0];
    const fields = { 'local-member-id': idToHex(member.memberId), writing, stalled: printDuration(stalledMs) };
    if (successor === undefined || !hasQuorum) {
      if (nowMs - this.#warnedMs < warnEveryMs) return;
      this.#warnedMs = nowMs;
      return log.warn('the disk has stalled, but no other member would lead better', fields);
    }
    this.#handOver(successor.id, 'the disk has stalled', fields, nowMs);
  }

  #handOver(successor: MemberId, why: string, fields: Fields, nowMs: number): void {
    const { transfer, log } = this.#parts;
    this.#handOvers++;
    this.#handOverMs = nowMs;
    this.#lastSuccessor = successor;
    log.warn(`${why}; transferring leadership`, { ...fields, 'transferee-member-id': idToHex(successor) });
    transfer.move(successor, nowMs + this.#times.electionMs, { gone: () => false, moved() {}, failed() {} });
  }
}
