/**
 * Keeps the stored fields that a schema does not know, because a newer program may have written them.
 *
 * They travel as they would if they were on their object. A nested object that has any is read with a mark, which a
 * spread copies. An object without a mark keeps them only if it is the root, or is unchanged and has no equal sibling.
 * Nothing is paired by its position in a changed array, because that would give one element's fields to another.
 */
import type { Replaced } from './codec.js';
import { childAt, isRecord, isSame, jsonOf, type Part, partAt, partsOf, withParts } from './json-parts.js';
import { ignoredParts, type Match, matchesIn, matchOf, type Reader, type Version } from './probes.js';
import type { IsStored } from './stored-form.js';

/** Its value is a function, which keeps the fields out of logs, and out of the records of other keys. */
const mark = Symbol('unknown fields');
type Marked = { [mark]?: (keyId: string | undefined) => Origin | undefined };

/** An object or array as it was read. */
interface Origin {
  readonly hidden: readonly (readonly [string, unknown])[];
  readonly text: string | undefined;
  readonly children: ReadonlyMap<unknown, Origin>;
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
const isPlain = (value: unknown): value is object =>
  Array.isArray(value) || (isObject(value) && [null, Object.prototype].includes(Object.getPrototypeOf(value)));

const hiddenIn = ({ input, output }: Match) =>
  isRecord(input) ? Object.entries(input).filter(([name]) => childAt(output, name) === undefined) : [];

/** A text that is the same for equal values, whatever the order of their fields. */
function textOf(value: unknown): string | undefined {
  const sorted = (part: object) => Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)));
  try {
    return JSON.stringify(value, (_, part) =>
      isRecord(part) ? sorted(part) : typeof part === 'bigint' ? `${part}` : part,
    );
  } catch {
    return undefined;
  }
}

/** An object's `Map` or private fields have no JSON, so the input stands in for an output that is not plain. */
const contentOf = ({ input, output }: Match) => (isPlain(output) ? output : input);

const objectsIn = (match: Match) => match.children.filter(({ input }) => isObject(input));

function originOf(match: Match, found: (match: Match, origin: Origin) => void = () => {}): Origin {
  const children = new Map(objectsIn(match).map((child) => [child.outputPath.at(-1), originOf(child, found)]));
  const origin = { hidden: hiddenIn(match), text: textOf(contentOf(match)), children };
  found(match, origin);
  return origin;
}

/** Returns `value` with other marks. It copies each object that changes, because that may be frozen or shared. */
function remarked(value: unknown, markOf: (object: object) => Marked[typeof mark], ancestors: object[] = []): unknown {
  if (!isPlain(value) || ancestors.includes(value)) return value;
  const changes: [PropertyKey, unknown][] = [];
  ancestors.push(value);
  for (const [name, child] of Object.entries(value)) {
    const next = remarked(child, markOf, ancestors);
    if (!Object.is(next, child)) changes.push([name, next]);
  }
  ancestors.pop();
  const wanted = markOf(value);
  if (changes.length === 0 && wanted === (value as Marked)[mark]) return value;
  const changed = Object.fromEntries(changes);
  const copy: Marked = Array.isArray(value) ? Object.assign([...value] as object, changed) : { ...value, ...changed };
  if (wanted === undefined) delete copy[mark];
  else copy[mark] = wanted;
  return Object.isFrozen(value) ? Object.freeze(copy) : copy;
}

/** Removes the marks, because a schema may reject a symbol as a key. */
export const unmarked = (value: unknown): unknown => remarked(value, () => undefined);

/** Returns the output with a mark on each nested object that has unknown fields. */
export function withMarks<Read>(read: Reader, version: Version & { output: Read }, keyId: string): Read {
  const root = matchOf(read, version);
  if (!matchesIn(root).some((match) => match !== root && hiddenIn(match).length > 0)) return version.output;
  const marks = new Map<unknown, Marked[typeof mark]>();
  originOf(root, (match, origin) => {
    if (match !== root && origin.hidden.length > 0 && isRecord(match.output))
      marks.set(match.output, (id) => (id === keyId ? origin : undefined));
  });
  return remarked(version.output, (object) => marks.get(object)) as Read;
}

export function storedFieldsOf(stored: unknown): IsStored {
  const idOf = ({ path, value }: Part) => jsonOf([path.at(-1), value]);
  const ids = new Set(partsOf(stored).map(idOf));
  return (part) => ids.has(idOf(part));
}

type Old = Version & Replaced & { readonly isStored: IsStored | undefined };
type Next = Version & { readonly value: unknown; readonly isInput: boolean };

/** Returns what to store for `next.value`, with the unknown fields of `old` that belong to its objects. */
export function withUnknownFields(read: Reader, old: Old, next: Next): unknown {
  const before = matchOf(read, old);
  if (!matchesIn(before).some((match) => hiddenIn(match).length > 0)) return next.stored;
  const markedOrigin = ({ input }: Match) => (input as Marked)[mark]?.(old.keyId);
  const seen = new Set<unknown>();
  // If the program has mutated what it read, that may hold objects of its own.
  const decoded = old.seenOutput?.decoded;
  if (isSame(decoded, old.output)) remarked(decoded, (object) => void seen.add(object));
  const parts: Part[] = [];
  // `former` is what was in this place. It is `self` only if the object is the same, and not a replacement.
  const visit = (match: Match, former: Origin | undefined, self: Origin | undefined, isSameOwner: boolean) => {
    const path = next.isInput ? match.inputPath : match.outputPath;
    // A program that has read the stored JSON passes the unknown fields itself.
    const passed = hiddenIn(match).filter(([name, value]) =>
      old.isStored?.({ path: [...match.inputPath, name], value }),
    );
    const target = partAt(next.stored, path);
    for (const [name, value] of new Map([...(self?.hidden ?? []), ...passed]))
      if (isRecord(target) && childAt(target, name) === undefined) parts.push({ path: [...path, name], value });
    const formers = formersOf(match, former, markedOrigin);
    for (const child of objectsIn(match)) {
      const [marked, origin] = [markedOrigin(child), formers.get(child)];
      if (marked !== undefined) visit(child, marked, marked, true);
      else {
        const isTrusted = isSameOwner || seen.has(child.input);
        const isUnchanged = isTrusted && origin?.text !== undefined && origin.text === textOf(contentOf(child));
        const keepsOwner = isTrusted && Array.isArray(child.input);
        visit(child, origin, isUnchanged ? origin : undefined, isUnchanged || keepsOwner);
      }
    }
  };
  const root = originOf(before);
  if (isObject(next.value)) visit(matchOf(read, { stored: next.value, output: next.output }), root, root, true);
  return withParts(next.stored, ignoredParts(read, next, parts));
}

/** Finds what was in the place of each child: the field of that name, or the only equal element. */
function formersOf(parent: Match, former: Origin | undefined, markedOrigin: (match: Match) => Origin | undefined) {
  const children = objectsIn(parent);
  const isInPlace =
    !Array.isArray(parent.input) || (former?.text === textOf(contentOf(parent)) && !children.some(markedOrigin));
  if (isInPlace) return new Map(children.map((child) => [child, former?.children.get(child.outputPath.at(-1))]));
  const before = Map.groupBy(former?.children.values() ?? [], ({ text }) => text);
  const after = Map.groupBy(children, (child) => markedOrigin(child)?.text ?? textOf(contentOf(child)));
  const formers = new Map<Match, Origin | undefined>();
  for (const [text, [child, twin]] of after)
    if (child !== undefined && twin === undefined && before.get(text)?.length === 1)
      formers.set(child, before.get(text)?.[0]);
  return formers;
}
