/**
 * Shortens the first election timeout in a multi-member cluster (`--initial-election-tick-advance`).
 *
 * A starting member need not wait a full election timeout to find out that there is no leader. As soon as it is
 * connected to two other voters, its election timer is fast-forwarded, leaving time for a heartbeat.
 */

import { idToHex, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { printDuration } from '../../base/text/go-text.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { MemberOptions } from '../config/options.js';
import type { LocalMember } from '../local/local-member.js';
import type { RaftLoop } from '../local/raft-loop.js';
import type { Peers } from '../ports/peers.js';

/** A member that has not connected to the others within this time waits for the full timeout. */
const connectTimeoutMs = 5000;

export interface ElectionAdvanceDeps {
  readonly member: Pick<LocalMember, 'memberId' | 'leader'>;
  readonly loop: Pick<RaftLoop, 'advance'>;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'activeSinceMs'>;
  readonly log: Logger;
}

type ElectionAdvanceOptions = Pick<MemberOptions, 'electionMs' | 'heartbeatMs' | 'initialElectionTickAdvance'>;

export class ElectionAdvance {
  readonly #options: ElectionAdvanceOptions;
  readonly #deps: ElectionAdvanceDeps;
  #deadlineMs: number | undefined;
  #done = false;

  constructor(options: ElectionAdvanceOptions, deps: ElectionAdvanceDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  tick(nowMs: number): void {
    if (this.#done) return;
    if (this.#deadlineMs === undefined) this.#start(nowMs);
    else if (nowMs >= this.#deadlineMs) this.#done = true;
    else this.#advanceIfConnected();
  }

  get #electionTicks(): number {
    return Math.floor(this.#options.electionMs / this.#options.heartbeatMs);
  }

  #start(nowMs: number): void {
    this.#deadlineMs = nowMs + connectTimeoutMs;
    const { member, members, log } = this.#deps;
    if (members.list().length === 1) {
      // A sole voter has campaigned already.
      this.#done = true;
      return log.info('started as single-node; fast-forwarding election ticks', {
        'local-member-id': idToHex(member.memberId),
        ...this.#logFields(this.#electionTicks - 1),
      });
    }
    const ticks = { 'election-ticks': this.#electionTicks };
    this.#done = !this.#options.initialElectionTickAdvance;
    if (this.#done) log.info('skipping initial election tick advance', ticks);
    else log.info('starting initial election tick advance', ticks);
  }

  #advanceIfConnected(): void {
    const { member, loop, members, peers, log } = this.#deps;
    // The clock must not advance if this member knows a leader or is one. A leader would soon miss its quorum, and a
    // follower would campaign against its leader.
    this.#done = member.leader !== noMember;
    if (this.#done) return;
    const active = members
      .list()
      .filter(({ id, isLearner }) => !isLearner && peers.activeSinceMs(id) !== undefined).length;
    if (active < 2) return;
    this.#done = true;
    const forward = this.#electionTicks - 2;
    log.info('initialized peer connections; fast-forwarding election ticks', {
      'local-member-id': idToHex(member.memberId),
      ...this.#logFields(forward),
      'active-remote-members': active,
    });
    loop.advance(forward);
  }

  #logFields(ticks: number) {
    const { heartbeatMs } = this.#options;
    return {
      'forward-ticks': ticks,
      'forward-duration': printDuration(ticks * heartbeatMs),
      'election-ticks': this.#electionTicks,
      'election-timeout': printDuration(this.#electionTicks * heartbeatMs),
    };
  }
}
