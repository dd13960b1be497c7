/**
 * Detects forks, so that a restore never mixes two histories.
 *
 * Each writer continues from a file that matches its log, leaves no gap, and stores entries before any snapshot that
 * includes them. So wherever two histories have been written to one chain, their files overlap and disagree. Files of
 * two uploaders of one cluster overlap too, but agree.
 */
import { equalBytes } from '../../base/bytes.js';
import { catchDamage, Damage } from '../errors.js';
import type { HistoryPoint, StoredChanges } from '../format/names.js';
import type { Repository } from '../repository.js';

/** The first entry at which two files are seen to differ. */
export interface ForkPoint {
  readonly index: number;
  /** The newest state that is known to precede the entry. */
  readonly before: HistoryPoint | undefined;
  readonly paths: readonly [string, string];
}

/** The pairs of files that were found to agree. Files never change, so a repeated check need not read them again. */
export type MatchingPairs = Set<string>;

export interface ForkSearch {
  readonly snapshot: HistoryPoint;
  /** Files with entries, ordered by their last index. */
  readonly files: readonly StoredChanges[];
  readonly lastIndex: number;
  readonly matchingPairs?: MatchingPairs | undefined;
}

/** Finds the earliest disagreement up to `lastIndex`. */
export async function findFork(
  repository: Repository,
  { snapshot, files, lastIndex, matchingPairs }: ForkSearch,
): Promise<ForkPoint | undefined> {
  let fork: ForkPoint | undefined;
  for (const [at, later] of files.entries()) {
    for (let i = at - 1, earlier = files[i]; earlier && earlier.index >= later.first; earlier = files[--i]) {
      if (Math.max(earlier.first, later.first) > (fork?.index ?? lastIndex)) continue;
      const pair = `${earlier.path} ${later.path}`;
      if (matchingPairs?.has(pair)) continue;
      const { index, marks } = await firstDifference(repository, earlier, later);
      if (index === Infinity && marks !== undefined) matchingPairs?.add(pair);
      if (index >= (fork?.index ?? lastIndex + 1)) continue;
      const before = [snapshot, ...files, ...(marks ?? [])]
        .filter((mark) => mark.index < index)
        .sort((a, b) => a.revision - b.revision || a.index - b.index)
        .at(-1);
      fork = { index, before, paths: [earlier.path, later.path] };
    }
  }
  return fork;
}

/** Returns the first index at which the files differ, or `Infinity`. Omits `marks` if it could compare only names. */
async function firstDifference(repository: Repository, a: StoredChanges, b: StoredChanges) {
  const [ofA, ofB] = [
    await repository.readChanges(a).catch(catchDamage),
    await repository.readChanges(b).catch(catchDamage),
  ];
  if (ofA instanceof Damage || ofB instanceof Damage)
    return { index: contradicts(a, b) || contradicts(b, a) ? Math.max(a.first, b.first) : Infinity };
  const entry = ofA.entries.find(({ index, term, data }) => {
    const other = ofB.entries[index - b.first];
    return other !== undefined && (term !== other.term || !equalBytes(data, other.data));
  });
  return { index: entry?.index ?? Infinity, marks: ofA.marks };
}

/** Whether the anchors in two file names conflict: `file` covers the other's anchor, but names a different request. */
const contradicts = (file: StoredChanges, { anchor }: StoredChanges): boolean =>
  0 < file.anchor.index &&
  file.anchor.index <= anchor.index &&
  anchor.index <= file.index &&
  file.anchor.id !== anchor.id;

/** The error for a restore that would cross a fork. */
export class ForkDamage extends Damage {
  constructor(readonly fork: ForkPoint) {
    const { index, before, paths } = fork;
    const advice = before === undefined ? '' : `. A point before that is --revision ${before.revision}`;
    super(
      paths[0],
      `and ${paths[1]} differ at log entry ${index}, because two copies of the cluster have written to this chain${advice}`,
    );
  }
}
