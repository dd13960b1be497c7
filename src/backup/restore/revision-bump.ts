/**
 * Computes how far a restore raises the revision, so that no revision of any chain in the location is reused.
 *
 * Members restore independently and must get the same amount, although the chains may grow meanwhile. So the amount is
 * a multiple of a billion, and changes only halfway between multiples. The chains of earlier restores lie close to a
 * multiple, far from that boundary.
 */
import { bumpStep } from '../../mvcc/revision-bump.js';
import { type Chain as FullChain, newestRevisionOf } from '../chain.js';
import { BackupError } from '../errors.js';
import { clusterOf } from '../format/names.js';

type Chain = Pick<FullChain, 'name' | 'snapshots' | 'head'>;

/** Returns a bump that lands at least half a step above the newest chain, to cover writes that were never backed up. */
export function bumpBeyond(chains: readonly Chain[], revision: number): number {
  const newest = Math.max(revision, ...chains.map(newestRevisionOf));
  return bumpStep * (1 + Math.round((newest - revision) / bumpStep));
}

/** The cluster that a restore creates. */
export interface NewCluster {
  readonly members: number;
  /** The cluster ID in hex. It depends on the members, the restored data and `bump`. */
  idWith(bump: number): string;
}

/**
 * Returns the default bump for `chains`, which are oldest first. Throws if an identical restore has already produced a
 * chain, because this member could be either joining that cluster late or starting a new restore.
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
      `these members were already restored to this point, and have started chain ${chain.name}. Choose:
  to restore all members again, restore each with --bump-revision ${bump}
  to join the members that are already running, restore this one with --bump-revision ${earlier}`,
    );
  }
  return bump;
}
