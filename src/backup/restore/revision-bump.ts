/**
 * How far a restore raises the revision, so that no revision of any chain in the place is used again.
 *
 * Each member restores by itself, and all must get the same amount. So it is a whole number of billions, and changes only
 * halfway between two: the chains may grow while the members restore, and those of earlier restores are near a whole one.
 */
import { newestRevisionOf, type Chain as WholeChain } from '../chain.js';
import { BackupError } from '../errors.js';
import { clusterOf } from '../format/names.js';

type Chain = Pick<WholeChain, 'name' | 'snapshots' | 'head'>;

/** What Kubernetes recommends. */
export const bumpStep = 1_000_000_000;

/** At least half a step stays free above the newest chain, for writes that were never saved. */
export function bumpBeyond(chains: readonly Chain[], revision: number): number {
  const newest = Math.max(revision, ...chains.map(newestRevisionOf));
  return bumpStep * (1 + Math.round((newest - revision) / bumpStep));
}

/** The cluster that a restore creates. */
export interface NewCluster {
  readonly members: number;
  /** In hex. It depends on the members, the restored data and the amount. */
  idWith(bump: number): string;
}

/**
 * Throws if this very restore has been made before, and its cluster has a chain. Nothing in the place tells whether this
 * member is late for that cluster, or whether all members are restored again. `chains` are oldest first.
 */
export function defaultBump(chains: readonly Chain[], revision: number, cluster: NewCluster): number {
  const bump = bumpBeyond(chains, revision);
  if (cluster.members === 1) return bump;
  const earlierBumps = new Set(chains.map((_, at) => bumpBeyond(chains.slice(0, at), revision)));
  earlierBumps.delete(bump);
  for (const earlier of [...earlierBumps].reverse()) {
    const id = cluster.idWith(earlier);
    const chain = chains.find(({ name }) => clusterOf(name) === id);
    if (chain === undefined) continue;
    throw new BackupError(
      `these members were restored to this point before, and have begun chain ${chain.name}. Choose:
  to restore all members again, give each of them --bump-revision ${bump}
  to add this member to those that run already, give it --bump-revision ${earlier}`,
    );
  }
  return bump;
}
