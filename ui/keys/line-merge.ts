/** A line-based three-way merge, for text that is not JSON. */
import type { Conflict, Merge } from './merge';

/** The line limit, because diffing takes quadratic time and memory. */
const linesMax = 2000;

/**
 * Merges by line, and names each conflict after its line in `base`. Returns undefined if the texts are too long, or if
 * a field would be duplicated.
 */
export function mergeLines(base: string, mine: string, theirs: string): Merge | undefined {
  const [old, own, other] = [base.split('\n'), mine.split('\n'), theirs.split('\n')];
  if (Math.max(old.length, own.length, other.length) > linesMax) return undefined;
  const [inOwn, inOther] = [positionsIn(own, old), positionsIn(other, old)];
  const parts: (string | Conflict | undefined)[] = [];
  let [oldStart, ownStart, otherStart] = [0, 0, 0];
  // Lines that both sides kept divide the text into hunks, which are merged separately.
  for (const [at, ownAt] of inOwn) {
    const otherAt = inOther.get(at);
    if (otherAt === undefined) continue;
    const sides = { mine: textOf(own.slice(ownStart, ownAt)), theirs: textOf(other.slice(otherStart, otherAt)) };
    parts.push(joined(textOf(old.slice(oldStart, at)), { name: `#${oldStart + 1}`, ...sides }), old[at]);
    [oldStart, ownStart, otherStart] = [at + 1, ownAt + 1, otherAt + 1];
  }
  const merge: Merge = {
    conflicts: parts.filter((part) => typeof part === 'object'),
    text: (fromThem) =>
      parts
        .flatMap((part) => (typeof part === 'object' ? part[fromThem.has(part.name) ? 'theirs' : 'mine'] : part) ?? [])
        .join('\n'),
  };
  return repeatsIn(merge.text(new Set())) > Math.max(repeatsIn(mine), repeatsIn(theirs)) ? undefined : merge;
}

/** Counts duplicate names among the top-level `name: value` and `name = value` lines. */
function repeatsIn(text: string): number {
  const names = text.match(/^[\w.-]+(?= *[:=])/gm) ?? [];
  return names.length - new Set(names).size;
}

const textOf = (lines: readonly string[]): string | undefined => (lines.length === 0 ? undefined : lines.join('\n'));

function joined(was: string | undefined, conflict: Conflict): string | Conflict | undefined {
  if (conflict.mine === was) return conflict.theirs;
  return conflict.theirs === was || conflict.theirs === conflict.mine ? conflict.mine : conflict;
}

/**
 * Maps the unchanged lines of `old`, and its end, to their positions in `now`, using the longest common subsequence.
 */
function positionsIn(now: readonly string[], old: readonly string[]): ReadonlyMap<number, number> {
  const width = now.length + 1;
  const table = new Uint16Array((old.length + 1) * width);
  const common = (i: number, k: number) => table[i * width + k] ?? 0;
  for (let i = old.length - 1; i >= 0; i--)
    for (let k = now.length - 1; k >= 0; k--)
      table[i * width + k] =
        old[i] === now[k] ? common(i + 1, k + 1) + 1 : Math.max(common(i + 1, k), common(i, k + 1));
  const positions = new Map<number, number>();
  for (let [i, k] = [0, 0]; i < old.length && k < now.length; ) {
    if (old[i] === now[k]) positions.set(i++, k++);
    else if (common(i + 1, k) >= common(i, k + 1)) i++;
    else k++;
  }
  return positions.set(old.length, now.length);
}
