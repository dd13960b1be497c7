/**
 * Tracks which parts of a draft its user has typed or pasted. The rest comes from a stored value, and must go if the
 * user loses the permission to read that.
 */

export interface Typing {
  /** The typed parts of the text, in order. */
  readonly ranges: readonly (readonly [start: number, end: number])[];
  /** What was typed before the text was last rewritten, as by a merge or an undo. */
  readonly earlier: readonly string[];
}

export const noTyping: Typing = { ranges: [], earlier: [] };

/** An edit of a text area. `caret` is where its insertion ends, which tells it from equal text beside it. */
export interface Edit {
  readonly before: string;
  readonly after: string;
  readonly caret: number;
  /** How many characters the edit has replaced, because they were selected. */
  readonly selected: number;
}

export function afterEdit({ ranges, earlier }: Typing, { before, after, caret, selected }: Edit): Typing {
  const growth = after.length - before.length;
  const end = before.endsWith(after.slice(caret)) ? caret : after.length;
  const startMax = Math.min(end, end - growth - selected);
  let start = 0;
  while (start < startMax && before[start] === after[start]) start++;
  const parts = [
    ...ranges.map(([from, to]) => [from, Math.min(to, start)] as const),
    [start, end] as const,
    ...ranges.map(([from, to]) => [Math.max(from + growth, end), to + growth] as const),
  ];
  const joined: [number, number][] = [];
  for (const [from, to] of parts.filter(([from, to]) => from < to)) {
    const last = joined.at(-1);
    if (last?.[1] === from) last[1] = to;
    else joined.push([from, to]);
  }
  return { ranges: joined, earlier };
}

/** The typed parts of `text`, and those from before it was rewritten. */
export const typedParts = ({ ranges, earlier }: Typing, text: string): readonly string[] =>
  [...earlier, ...ranges.map(([start, end]) => text.slice(start, end).trim())].filter((part) => part !== '');

/** `text` is about to be replaced by one that the user has not typed. */
export const beforeRewrite = (typing: Typing, text: string): Typing => ({
  ranges: [],
  earlier: typedParts(typing, text),
});
