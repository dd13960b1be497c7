/**
 * Decides from the hashes of members who differs. Only voters count towards a majority, and a copy is no second witness
 * for its source.
 */
import type { MemberId } from '../base/ids.js';
import { groupedBy, majorityOf } from './groups.js';

export interface MemberHash<Id = MemberId> {
  readonly id: Id;
  readonly isLearner: boolean;
  /** Its data came from a peer, and has not been confirmed since. */
  readonly isCopy?: boolean;
  /** Undefined if the member gave no hash that can be compared. */
  readonly hash: number | undefined;
}

export type HashComparison<Id = MemberId> =
  /**
   * A majority has `hash`, and `differing`, which may be empty, does not. `isConfirmed`: it is one without its copies
   * too.
   */
  | {
      readonly kind: 'majority';
      readonly hash: number;
      readonly differing: readonly Id[];
      readonly isConfirmed: boolean;
    }
  /** Members differ, and nobody can tell who is right. `isFinal` is false if some voters have not answered. */
  | { readonly kind: 'split'; readonly isFinal: boolean }
  /** Too few voters have answered. */
  | { readonly kind: 'unknown' };

/** `members` are all members of the cluster. */
export function compareHashes<Id>(members: readonly MemberHash<Id>[]): HashComparison<Id> {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const groups = groupedBy(voters, ({ hash }) => hash);
  const split = { kind: 'split', isFinal: voters.every(({ hash }) => hash !== undefined) } as const;
  const majority = majorityOf(groups, members) ?? [];
  const hash = majority[0]?.hash;
  if (hash === undefined) return groups.length > 1 ? split : { kind: 'unknown' };
  const differing = members.filter((member) => member.hash !== undefined && member.hash !== hash).map(({ id }) => id);
  const originals = majority.filter(({ isCopy }) => isCopy !== true);
  // If all voters agree and nobody objects, no other data is left that could be the right one.
  const isUnanimous = majority.length === voters.length && differing.length === 0;
  const isConfirmed = isUnanimous || majorityOf([originals], members) !== undefined;
  return isConfirmed || differing.length === 0 ? { kind: 'majority', hash, differing, isConfirmed } : split;
}
