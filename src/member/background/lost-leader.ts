/**
 * Makes followers campaign one after the other when their connections to the leader break, as they do when its process
 * dies.
 *
 * Raft gives each follower a random timeout, between one and two election timeouts, so that candidates rarely collide.
 * When they do, they split the votes and wait for as long again. But a broken connection says more than silence. The
 * followers then need no random timeouts, because the order of their ids decides who campaigns when:
 *
 *     last heard      an election timeout later     first  second
 *     |------------------------------|-----------------|------|----- then raft's random timeouts
 *
 * Each follower has only one such turn. Otherwise, followers on a slow network could interrupt each other's campaigns
 * forever. A follower that is still connected, or that merely hears nothing, waits for raft's timeout. Each campaign
 * begins with a pre-vote, which every member refuses that still hears from the leader.
 */
import { type MemberId, noMember } from '../../base/ids.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { MemberOptions } from '../options.js';
import type { Peers } from '../peers/peers.js';
import type { Replica } from '../replica.js';

/** Ticks between two campaigns. A campaign takes two round trips and a write, and the members do not tick in step. */
const rankTicks = 2;

export interface LostLeaderParts {
  readonly member: Pick<Replica, 'memberId' | 'leader' | 'isLeader' | 'silentTicks' | 'campaign'>;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'activeSinceMs'>;
}

type LostLeaderOptions = Pick<MemberOptions, 'preVote' | 'electionMs' | 'heartbeatMs'>;

export class LostLeader {
  readonly #parts: LostLeaderParts;
  readonly #enabled: boolean;
  readonly #firstTicks: number;
  /** The last leader that was connected. */
  #known: MemberId = noMember;
  /** Ticks since the leader was last heard. 0 while it is connected, or if leadership ended in another way. */
  #ticks = 0;

  constructor({ preVote, electionMs, heartbeatMs }: LostLeaderOptions, parts: LostLeaderParts) {
    this.#parts = parts;
    this.#enabled = preVote;
    // One tick more than the other members need to see that the leader's lease has expired.
    this.#firstTicks = Math.floor(electionMs / heartbeatMs) + 1;
  }

  tick(): void {
    const { member, peers } = this.#parts;
    const { leader } = member;
    if (!this.#enabled || member.isLeader) return this.#forget();
    if (leader === noMember) {
      // Either this member has campaigned without success, or the leader has stepped down by itself (0 ticks).
      if (this.#ticks === 0) return;
      this.#ticks++;
    } else if (peers.activeSinceMs(leader) !== undefined) {
      this.#known = leader;
      this.#ticks = 0;
    } else if (this.#known === leader) {
      this.#ticks = member.silentTicks;
    } else {
      return this.#forget();
    }
    if (this.#isOurTurn()) member.campaign();
  }

  #forget(): void {
    this.#known = noMember;
    this.#ticks = 0;
  }

  #isOurTurn(): boolean {
    const { member, members } = this.#parts;
    const sinceFirst = this.#ticks - this.#firstTicks;
    // Raft's own timeout was shorter, so this member is campaigning already.
    const campaigns = member.leader === noMember && member.silentTicks < rankTicks;
    if (sinceFirst < 0 || campaigns) return false;
    const rivals = members.list().filter(({ id, isLearner }) => id !== this.#known && !isLearner);
    const rank = rivals.filter(({ id }) => id < member.memberId).length;
    return sinceFirst === rank * rankTicks && rivals.some(({ id }) => id === member.memberId);
  }
}
