/**
 * Keeps a restore from joining two histories.
 *
 * Each writer stores its entries without a gap, from a file that matches its log, and before any snapshot of them. So
 * wherever two histories have been written to one chain, their files overlap and disagree. Files of two uploaders of
 * one cluster overlap too, but agree.
 */
import { equalBytes } from '../../base/bytes.js';
import { Damage, onlyDamage } from '../errors.js';
import type { Mark, StoredChanges } from '../format/names.js';
import type { Repository } from '../repository.js';

/** The first entry at which two files are seen to differ. */
export interface ForkPoint {
  readonly index: number;
  /** A revision that is known to precede the entry, or 0. */
  readonly revisionBefore: number;
  readonly paths: readonly [string, string];
}

/** Finds the earliest disagreement up to `lastIndex`. `files` have entries, and are ordered by their last index. */
export async function findFork(
  repository: Repository,
  snapshot: Mark,
  files: readonly StoredChanges[],
  lastIndex: number,
): Promise<ForkPoint | undefined> {
  let fork: ForkPoint | undefined;
  for (const [at, later] of files.entries()) {
    for (let i = at - 1, earlier = files[i]; earlier && earlier.index >= later.first; earlier = files[--i]) {
      if (Math.max(earlier.first, later.first) > (fork?.index ?? lastIndex)) continue;
      const { index, marks } = await firstDifference(repository, earlier, later);
      if (index >= (fork?.index ?? lastIndex + 1)) continue;
      const before = [snapshot, ...files, ...marks].filter((mark) => mark.index < index);
      const revisionBefore = before.reduce((newest, { revision }) => Math.max(newest, revision), 0);
      fork = { index, revisionBefore, paths: [earlier.path, later.path] };
    }
  }
  return fork;
}

/** The index is `Infinity` if the files agree. */
async function firstDifference(repository: Repository, a: StoredChanges, b: StoredChanges) {
  const [ofA, ofB] = [
    await repository.readChanges(a).catch(onlyDamage),
    await repository.readChanges(b).catch(onlyDamage),
  ];
  if (ofA instanceof Damage || ofB instanceof Damage)
    return { index: contradicts(a, b) || contradicts(b, a) ? Math.max(a.first, b.first) : Infinity, marks: [] };
  const entry = ofA.entries.find(({ index, term, data }) => {
    const other = ofB.entries[index - b.first];
    return other !== undefined && (term !== other.term || !equalBytes(data, other.data));
  });
  return { index: entry?.index ?? Infinity, marks: ofA.marks };
}

/** Whether the name of `file` says that the request which `other` names as its newest is not in that place. */
const contradicts = (file: StoredChanges, { anchor }: StoredChanges): boolean =>
  0 < file.anchor.index &&
  file.anchor.index <= anchor.index &&
  anchor.index <= file.index &&
  file.anchor.id !== anchor.id;

export function forkDamage({ index, revisionBefore, paths: [path, other] }: ForkPoint): Damage {
  const advice = revisionBefore > 0 ? `. A point before that is --revision ${revisionBefore}` : '';
  return new Damage(
    path,
    `and ${other} differ at log entry ${index}, because two copies of the cluster have written to this chain${advice}`,
  );
}
