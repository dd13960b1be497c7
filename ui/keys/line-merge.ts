/** A line-based three-way merge, for text that is not JSON. */
import { diff3Merge, diffIndices } from 'node-diff3';
import type { Conflict, Merge } from './merge';

/** The line limit, because diffing can take quadratic time. */
const linesMax = 2000;

/**
 * Merges by line, and names each conflict after its line in `base`. Returns undefined if the texts are too long, if the
 * changes are ambiguous, or if a field would be duplicated.
 */
export function mergeLines(base: string, mine: string, theirs: string): Merge | undefined {
  const [old, own, other] = [base.split('\n'), mine.split('\n'), theirs.split('\n')];
  if (Math.max(old.length, own.length, other.length) > linesMax) return undefined;
  // A diff may place a change anywhere in a run of equal lines, so two changes there could land on the wrong lines.
  if (mine !== theirs && changesRun(old, own) && changesRun(old, other)) return undefined;
  const parts = diff3Merge(own, old, other).flatMap<string | Conflict>(({ ok, conflict }) =>
    conflict === undefined
      ? ok
      : { name: `#${conflict.oIndex + 1}`, mine: textOf(conflict.a), theirs: textOf(conflict.b) },
  );
  const merge: Merge = {
    conflicts: parts.filter((part) => typeof part === 'object'),
    text: (fromThem) =>
      parts
        .flatMap((part) => (typeof part === 'object' ? part[fromThem.has(part.name) ? 'theirs' : 'mine'] : part) ?? [])
        .join('\n'),
  };
  return repeatsIn(merge.text(new Set())) > Math.max(repeatsIn(mine), repeatsIn(theirs)) ? undefined : merge;
}

/** Whether the diff removes a line that has an equal neighbor. */
const changesRun = (old: string[], changed: string[]): boolean =>
  diffIndices(old, changed).some(({ buffer1: [start, length] }) =>
    old.slice(start, start + length).some((line, i) => line === old[start + i - 1] || line === old[start + i + 1]),
  );

/** Counts duplicate names among the top-level `name: value` and `name = value` lines. */
function repeatsIn(text: string): number {
  const names = text.match(/^[\w.-]+(?= *[:=])/gm) ?? [];
  return names.length - new Set(names).size;
}

const textOf = (lines: readonly string[]): string | undefined => (lines.length === 0 ? undefined : lines.join('\n'));
