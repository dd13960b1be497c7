/**
 * Measures a regular expression with its repetitions written out. RE2 can tell the size only after it has compiled the
 * pattern, which takes half a second for a long group with `{1000}`.
 *
 * Invariant: classes and quotations end where RE2 ends them. Otherwise a parenthesis in one could hide a group's size.
 */
const escaped = String.raw`\\(?:x\{\w*\}|x\w\w|[0-7]{1,3}|.)`;
const member = String.raw`(?:${escaped}|[^\]])`;
const rangeEnd = `(?:-${member})?`;
/** The last bracket is optional, so that an unclosed class causes no backtracking. */
const characterClass = String.raw`\[\^?(?:\]${rangeEnd})?(?:\[:\^?\w+:\]|\\[dDsSwW]|${member}${rangeEnd})*\]?`;
const quotation = String.raw`\\Q.*?(?:\\E|$)`;
/** A repetition after one of these applies to the item before it. */
const suffixes = String.raw`(?<suffix>[*+?]|\\Q\\E|\(\?[a-zA-Z-]*\))`;
/** A count with a leading zero is literal text. */
const count = String.raw`0|[1-9]\d{0,3}`;
const repetition = String.raw`\{(?<min>${count})(?:,(?<max>${count})?)?\}`;
const tokens = new RegExp([repetition, suffixes, quotation, escaped, characterClass, '.'].join('|'), 'gsu');

export function expandedLength(pattern: string): number {
  const groupStarts: number[] = [];
  let [length, itemStart] = [0, 0];
  for (const { 0: token, groups: { min, max = 0, suffix } = {} } of pattern.matchAll(tokens)) {
    if (min !== undefined) length += lengthOfCopies(length - itemStart, Number(min), Number(max));
    else if (token === ')') itemStart = groupStarts.pop() ?? 0;
    else if (suffix === undefined) itemStart = length;
    if (token === '(') groupStarts.push(length);
    length += token.length;
    // Going on could turn the length into NaN, which passes any limit.
    if (length === Number.POSITIVE_INFINITY) break;
  }
  return length;
}

/** The length that a repetition adds to its item. RE2 writes `a{1,3}` as `a(a(a)?)?`. */
function lengthOfCopies(itemLength: number, min: number, max: number): number {
  return itemLength * (Math.max(1, min, max) - 1) + '()?'.length * Math.max(0, max - min);
}
