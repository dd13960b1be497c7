/**
 * The active configuration, the progress of each member in it, and the votes of the current election.
 *
 * Invariant: each member has exactly one `Progress`, other nodes have none, and the list is sorted by id.
 */
import { check } from '../base/check.js';
import type { MemberId } from '../base/ids.js';
import { byId, type Configuration, noConfiguration } from './configuration.js';
import { Inflights } from './inflights.js';
import { Progress } from './progress.js';
import * as joint from './quorum/joint.js';
import type { VoteResult } from './quorum/majority.js';

export interface Tally {
  readonly granted: number;
  readonly rejected: number;
  readonly result: VoteResult;
}

const matchOf = ({ match }: Progress): number => match;

/** Like `map`, whose results differ in layout between V8's tiers, and so deoptimize `committedIndex` again and again. */
function indexesOf(voters: readonly Progress[], indexOf: (voter: Progress) => number): number[] {
  const indexes: number[] = [];
  for (const voter of voters) indexes.push(indexOf(voter));
  return indexes;
}

export class Tracker {
  configuration: Configuration = noConfiguration;
  progresses: readonly Progress[] = [];
  /** The progress of each set's voters, so that counting needs no lookups. */
  #incoming: readonly Progress[] = [];
  #outgoing: readonly Progress[] = [];
  readonly #votes = new Map<MemberId, boolean>();

  constructor(
    readonly maxInflightMessages: number,
    readonly maxInflightBytes: number,
  ) {}

  get(id: MemberId): Progress | undefined {
    for (const progress of this.progresses) if (progress.id === id) return progress;
    return undefined;
  }

  /**
   * Whether `id` is the only voter and no joint change is in progress. If so, its stored entries are committed and no
   * other member can lead.
   */
  isOnlyVoter(id: MemberId): boolean {
    return this.#incoming.length === 1 && this.#outgoing.length === 0 && this.#incoming[0]?.id === id;
  }

  /** Activates `configuration`. Progress is kept for all members except those in `fresh`. */
  adopt(configuration: Configuration, fresh: readonly MemberId[], lastIndex: number): void {
    const { voters, outgoing, learners } = configuration;
    const known = new Map(this.progresses.map((progress) => [progress.id, progress]));
    for (const id of fresh) known.delete(id);
    const ids = [...new Set([...voters, ...outgoing, ...learners])].sort(byId);
    const byMember = new Map<MemberId, Progress>();
    for (const id of ids) byMember.set(id, known.get(id) ?? this.#newProgress(id, lastIndex));
    for (const [id, progress] of byMember) progress.isLearner = learners.includes(id);
    const list = (members: readonly MemberId[]) =>
      members.map((id) => {
        const progress = byMember.get(id);
        check(progress !== undefined, 'each member has a progress');
        return progress;
      });
    this.configuration = configuration;
    this.progresses = list(ids);
    this.#incoming = list(voters);
    this.#outgoing = list(outgoing);
  }

  /**
   * Probing begins at the leader's last entry. A new member counts as active, because a quorum check could otherwise
   * fail before it has had a chance to respond.
   */
  #newProgress(id: MemberId, lastIndex: number): Progress {
    const inflights = new Inflights(this.maxInflightMessages, this.maxInflightBytes);
    const progress = new Progress(id, Math.max(lastIndex, 1), false, inflights);
    progress.recentActive = true;
    return progress;
  }

  /** Returns the highest index that a quorum of voters has acknowledged. */
  committed(): number {
    return joint.committedIndex(indexesOf(this.#incoming, matchOf), indexesOf(this.#outgoing, matchOf));
  }

  /** Returns the highest value that a quorum has acknowledged. `acked` returns a voter's value, or 0 for none. */
  quorumOf(acked: (id: MemberId) => number): number {
    const ackedOf = ({ id }: Progress) => acked(id);
    return joint.committedIndex(indexesOf(this.#incoming, ackedOf), indexesOf(this.#outgoing, ackedOf));
  }

  quorumActive(): boolean {
    // A voter that is becoming a learner still votes in the outgoing set.
    const active = (progress: Progress) => progress.recentActive;
    return joint.voteResult(this.#incoming.map(active), this.#outgoing.map(active)) === 'won';
  }

  resetVotes(): void {
    this.#votes.clear();
  }

  /** Only the first vote of each member counts. */
  recordVote(id: MemberId, granted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, granted);
  }

  tally(): Tally {
    let granted = 0;
    let rejected = 0;
    for (const { id, isLearner } of this.progresses) {
      const vote = isLearner ? undefined : this.#votes.get(id);
      if (vote === true) granted++;
      else if (vote === false) rejected++;
    }
    const vote = ({ id }: Progress) => this.#votes.get(id);
    return { granted, rejected, result: joint.voteResult(this.#incoming.map(vote), this.#outgoing.map(vote)) };
  }
}
