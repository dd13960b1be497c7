/** Suggests the correct name for a mistyped one. */

/** Returns the candidate with the fewest typing errors, or undefined if none is similar. */
export function closestName(name: string, candidates: Iterable<string>): string | undefined {
  const typed = normalize(name);
  let best: string | undefined;
  // Longer names may have more typing errors.
  let errorsMax = Math.floor(typed.length / 4) + 1;
  for (const candidate of candidates) {
    const other = normalize(candidate);
    // Fast path: the edit distance is at least the length difference. Computing it takes seconds for a huge name.
    if (Math.abs(typed.length - other.length) >= errorsMax) continue;
    const errors = editDistance(typed, other);
    if (errors >= errorsMax) continue;
    best = candidate;
    errorsMax = errors;
  }
  return best;
}

/** `listenClientUrls` and `LISTEN_CLIENT_URLS` are the same name as `listen-client-urls`. */
const normalize = (name: string): string => name.replace(/[-_.\s]/g, '').toLowerCase();

/** Counts the letters to insert, to delete, to replace, and to transpose (Damerau and Levenshtein). */
export function editDistance(from: string, to: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: to.length + 1 }, (_, i) => i);
  for (let i = 1; i <= from.length; i++) {
    const row = [i];
    for (let j = 1; j <= to.length; j++) {
      const isSame = from[i - 1] === to[j - 1];
      const isSwapped = i > 1 && j > 1 && from[i - 1] === to[j - 2] && from[i - 2] === to[j - 1];
      row[j] = Math.min(
        at(last, j) + 1,
        at(row, j - 1) + 1,
        at(last, j - 1) + (isSame ? 0 : 1),
        isSwapped ? at(beforeLast, j - 2) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    beforeLast = last;
    last = row;
  }
  return at(last, to.length);
}

const at = (row: readonly number[], i: number): number => row[i] ?? Number.POSITIVE_INFINITY;
