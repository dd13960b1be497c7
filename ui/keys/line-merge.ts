/**
 * A line-based three-way merge, for text that is not JSON.
 *
 * A plain diff may match a line such as `tls: true` with its twin in another section, and so move a change there. Here,
 * lines match only if their headings do too. Where that does not tell lines apart, nothing is merged.
 *
 * A line that one side has removed returns only if the user chooses it in a conflict.
 */
import { diff3Merge, diffIndices } from 'node-diff3';
import type { Conflict, Merge } from './merge';

/** The line limit, because diffing can take quadratic time. */
const linesMax = 2000;

interface Line {
  readonly text: string;
  /** The same for lines that have the same text and the same headings. */
  readonly id: string;
  /** The same for lines that have the same headings and set the same name. It is `id` for a line without a name. */
  readonly field: string;
  /** The same for lines that have the same headings and the same first word. */
  readonly start: string;
  readonly parent: Line | undefined;
}

type Lines = readonly Line[];

/**
 * Merges by line, and names each conflict after its line in `base`. Returns undefined if the texts are too long, if the
 * place of a change is uncertain, or if the result would say something that neither side has.
 */
export function mergeLines(base: string, mine: string, theirs: string): Merge | undefined {
  if ([base, mine, theirs].some((text) => text.split('\n').length > linesMax)) return undefined;
  const read = lineReader();
  const [old, own, other] = [read(base), read(mine), read(theirs)];
  if (mine !== theirs && mayMisplace(old, own, other)) return undefined;
  const byId = new Map([...old, ...own, ...other].map((line) => [line.id, line]));
  const linesOf = (ids: readonly string[] = []) => ids.flatMap((id) => byId.get(id) ?? []);
  const parts = diff3Merge(idsOf(own), idsOf(old), idsOf(other)).map(({ ok, conflict }) => ({
    name: conflict && `#${conflict.oIndex + 1}`,
    mine: linesOf(conflict?.a ?? ok),
    theirs: linesOf(conflict?.b),
  }));
  const conflicts = parts.flatMap<Conflict>(({ name, mine, theirs }) =>
    name === undefined ? [] : { name, mine: textOf(mine), theirs: textOf(theirs) },
  );
  const joined = (fromThem: ReadonlySet<string | undefined>) =>
    parts.flatMap((part) => (fromThem.has(part.name) ? part.theirs : part.mine));
  const [allMine, allTheirs] = [joined(new Set()), joined(new Set(conflicts.map(({ name }) => name)))];
  const keepsSections = (lines: Lines) => read(textOf(lines) ?? '').every(({ id }, at) => id === (lines[at]?.id ?? id));
  if (![allMine, allTheirs].every((lines) => keepsSections(lines) && !repeatsField(lines, own, other)))
    return undefined;
  const agreed = parts.flatMap((part) => (part.name === undefined ? part.mine : []));
  if ((['id', 'text'] as const).some((like) => revivesLine(agreed, old, [own, other], like))) return undefined;
  return { conflicts, text: (fromThem) => textOf(joined(fromThem)) ?? '' };
}

/**
 * Returns a function that splits texts into lines, whose IDs can be compared across its calls. In any format, the heading
 * of a line is the nearest line above it that is indented less, or else the last `[heading]`.
 */
function lineReader(): (text: string) => Line[] {
  const sections = new Map<string | undefined, number>();
  const lineIn = (parent: Line | undefined, text: string): Line => {
    const section = sections.get(parent?.id) ?? sections.size;
    sections.set(parent?.id, section);
    const [name = text] = /^\s*"?\w[\w./-]*"?(?= *[:=])/.exec(text) ?? [];
    const [word = text] = /^[^\p{L}\d]*[\p{L}\d_.-]+/u.exec(text) ?? [];
    return { text, id: `${section} ${text}`, field: `${section} ${name}`, start: `${section} ${word}`, parent };
  };
  return (whole) => {
    let open: { readonly line: Line; readonly depth: number }[] = [];
    return whole.split('\n').map((text) => {
      if (!hasText({ text })) return lineIn(undefined, text);
      const depth = depthOf(text);
      const around = open.filter((each) => each.depth < depth);
      const line = lineIn(around.at(-1)?.line, text);
      // A comment may be indented in any way.
      if (!/^\s*(#|;|\/\/)/.test(text)) open = [...around, { line, depth }];
      return line;
    });
  };
}

function depthOf(text: string): number {
  if (/^\[.+\]\s*$/.test(text)) return -1;
  // The end of a block, and an item of a YAML list, may be indented like their heading.
  return text.search(/\S/) + (/^\s*([})\]]|<\/|- )/.test(text) ? 0.5 : 0);
}

/** A stretch of changed lines. */
interface Hunk {
  readonly removed: Lines;
  readonly added: Lines;
  /** The lines of the base that give it its place: those that it removes, or else its neighbors. */
  readonly anchors: Lines;
}

function hunksOf(old: Lines, changed: Lines): readonly Hunk[] {
  return diffIndices(idsOf(old), idsOf(changed)).map(({ buffer1: [at, length], buffer2: [addedAt, addedLength] }) => {
    const removed = old.slice(at, at + length);
    const neighbors = [old.slice(0, at).findLast(hasText), old.slice(at).find(hasText)].flatMap((line) => line ?? []);
    const anchors = removed.some(hasText) ? removed.filter(hasText) : neighbors;
    return { removed, added: changed.slice(addedAt, addedAt + addedLength), anchors };
  });
}

/** Whether one side has changed a line that has a twin, while the other side may have shifted the twins. */
function mayMisplace(old: Lines, own: Lines, other: Lines): boolean {
  const [ownHunks, otherHunks] = [hunksOf(old, own), hunksOf(old, other)];
  const hasTwin = (hunks: readonly Hunk[], opposite: Lines) => {
    const counts = [countsOf(old, 'field'), countsOf(opposite, 'field')];
    const isRepeated = (line: Line | undefined): boolean =>
      line !== undefined && (counts.some((count) => count(line) > 1) || isRepeated(line.parent));
    return hunks.some(({ anchors }) => anchors.some(isRepeated));
  };
  return (
    (hasTwin(ownHunks, other) && shiftsLines(otherHunks, old)) ||
    (hasTwin(otherHunks, own) && shiftsLines(ownHunks, old))
  );
}

/** Whether a side has added, removed or moved lines, and not only changed their values. */
function shiftsLines(hunks: readonly Hunk[], old: Lines): boolean {
  const isInPlace = ({ removed, added }: Hunk) =>
    removed.length === added.length && removed.every(({ start }, at) => start === added[at]?.start);
  // If sections have the same fields, a shift can look like new values for their unique lines, such as `name = web`.
  const inOld = countsOf(old, 'id');
  const uniqueIds = new Set(hunks.flatMap(({ removed }) => idsOf(removed.filter((line) => inOld(line) === 1))));
  return !hunks.every(isInPlace) || hunks.some(({ added }) => added.some(({ id }) => uniqueIds.has(id)));
}

/** Whether the result sets a name more often than either side does. */
function repeatsField(result: Lines, own: Lines, other: Lines): boolean {
  const [inResult, inOwn, inOther] = [countsOf(result, 'field'), countsOf(own, 'field'), countsOf(other, 'field')];
  const isNamed = ({ id, field, text }: Line) => field !== id || text.startsWith('[');
  return result.some((line) => isNamed(line) && inResult(line) > Math.max(inOwn(line), inOther(line)));
}

/** Whether the result has a line that one side has removed, because the other side has moved it or changed its heading. */
function revivesLine(result: Lines, old: Lines, sides: readonly Lines[], like: 'id' | 'text'): boolean {
  const [inResult, inOld] = [countsOf(result, like), countsOf(old, like)];
  const inSides = sides.map((side) => countsOf(side, like));
  return result.filter(hasText).some((line) => {
    const counts = inSides.map((inSide) => inSide(line));
    return Math.max(...counts) <= inOld(line) && inResult(line) > Math.min(...counts);
  });
}

/** Returns a function that counts the lines that are like a given one. */
function countsOf(lines: Lines, like: 'id' | 'field' | 'text'): (line: Line) => number {
  const counts = new Map<string, number>();
  for (const line of lines) counts.set(line[like], (counts.get(line[like]) ?? 0) + 1);
  return (line) => counts.get(line[like]) ?? 0;
}

const hasText = ({ text }: Pick<Line, 'text'>): boolean => text.trim() !== '';
const idsOf = (lines: Lines): string[] => lines.map(({ id }) => id);
const textOf = (lines: Lines): string | undefined =>
  lines.length === 0 ? undefined : lines.map(({ text }) => text).join('\n');
