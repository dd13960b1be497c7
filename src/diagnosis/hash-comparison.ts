/**
 * Compares the members' hashes to find those that differ. Only voters count towards a majority, and data copied from a
 * peer does not confirm that peer's data.
 */
import type { MemberId } from '../base/ids.js';
import { groupedBy, majorityOf } from './groups.js';

export interface MemberHash<Id = MemberId> {
  readonly id: Id;
  readonly isLearner: boolean;
  /** True if the member's data was copied from a peer, and has not been confirmed since. */
  readonly isCopy?: boolean;
  /** Undefined if the member gave no hash that can be compared. */
  readonly hash: number | undefined;
}

export type HashComparison<Id = MemberId> =
  /** A majority has `hash`. `differing` lists any others. `isConfirmed`: the majority also holds without copies. */
  | {
      readonly kind: 'majority';
      readonly hash: number;
      readonly differing: readonly Id[];
      readonly isConfirmed: boolean;
    }
  /** Members differ, and there is no reliable majority. `isFinal` is false if some voters have not responded. */
  | { readonly kind: 'split'; readonly isFinal: boolean }
  /** Too few voters have responded. */
  | { readonly kind: 'unknown' };

/** Finds the majority hash. Pass all members of the cluster, including those without a hash. */
export function compareHashes<Id>(members: readonly MemberHash<Id>[]): HashComparison<Id> {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const groups = groupedBy(voters, ({ hash }) => hash);
  const split = { kind: 'split', isFinal: voters.every(({ hash }) => hash !== undefined) } as const;
  const majority = majorityOf(groups, members) ?? [];
  const hash = majority[0]?.hash;
  if (hash === undefined) return groups.length > 1 ? split : { kind: 'unknown' };
  const differing = members.filter((member) => member.hash !== undefined && member.hash !== hash).map(({ id }) => id);
  const originals = majority.filter(({ isCopy }) => isCopy !== true);
  // If all voters agree and no learner differs, there is no other data that could be correct.
  const isUnanimous = majority.length === voters.length && differing.length === 0;
  const isConfirmed = isUnanimous || majorityOf([originals], members) !== undefined;
  return isConfirmed || differing.length === 0 ? { kind: 'majority', hash, differing, isConfirmed } : split;
}
