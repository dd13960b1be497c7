/** Decides from the hashes of members who differs. Only voters count towards a majority. */
import type { MemberId } from '../../base/ids.js';

export interface MemberHash {
  readonly id: MemberId;
  readonly isLearner: boolean;
  /** Undefined if the member gave no hash that can be compared. */
  readonly hash: number | undefined;
}

export type HashVerdict =
  /** A majority agrees, and `differing` does not. It may be empty. */
  | { readonly kind: 'majority'; readonly differing: readonly MemberId[] }
  /** Voters differ, and none of their hashes has a majority. `isFinal` is false if some have not answered. */
  | { readonly kind: 'split'; readonly isFinal: boolean }
  /** Too few voters have answered. */
  | { readonly kind: 'unknown' };

/** `members` are all members of the cluster. */
export function compareHashes(members: readonly MemberHash[]): HashVerdict {
  const votes = members.filter(({ isLearner }) => !isLearner).map(({ hash }) => hash);
  const hashes = new Set(votes.filter((hash) => hash !== undefined));
  const majority = [...hashes].find((hash) => 2 * votes.filter((vote) => vote === hash).length > votes.length);
  if (majority === undefined)
    return hashes.size > 1 ? { kind: 'split', isFinal: !votes.includes(undefined) } : { kind: 'unknown' };
  const differing = members.filter(({ hash }) => hash !== undefined && hash !== majority);
  return { kind: 'majority', differing: differing.map(({ id }) => id) };
}
