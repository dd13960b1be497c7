/** Merges two edits of a value: JSON by field, other text by line. It is loaded on first use. */
import { compact, isJson } from './json';
import { editable, indentedLike } from './layout';
import { mergeLines } from './line-merge';
import { type Merge, merged } from './merge';

/** `base` and `theirs` are stored texts, and `mine` is the editor's. Returns undefined if they cannot be merged. */
export function mergeOf(base: string, mine: string, theirs: string): Merge | undefined {
  const [before, other] = [editable(base), editable(theirs)];
  if (!isJson(before)) return mergeLines(before, mine, other);
  const merge = merged(before, mine, other);
  const lines = mergeLines(before, mine, other);
  const text: Merge['text'] = (fromThem) => {
    const [byField, byLine] = [merge?.text(fromThem) ?? '', lines?.text(new Set())];
    // A merge of lines keeps their layout, so it is taken if it has the same content.
    return byLine !== undefined && isJson(byLine) && compact(byLine) === compact(byField)
      ? byLine
      : indentedLike(byField, other);
  };
  return merge && { ...merge, text };
}
