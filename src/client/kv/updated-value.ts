/** Relates a value that is derived from a read to the stored one that it replaces. */
import { fieldOf, isRecord, isSame, jsonOf, type Part, type Path, partAt, partsOf, withParts } from './json-parts.js';
import { byField, type Reader, without } from './stored-form.js';

/** A value as JSON, and the schema's output for it. */
export interface Version {
  readonly stored: unknown;
  readonly output: unknown;
}

const childOf = ({ stored, output }: Version, name: string | number): Version => ({
  stored: partAt(stored, [name]),
  output: partAt(output, [name]),
});

/** Adds the fields of `old` that the schema does not know, because a newer program may have written them. */
export function withUnknownFields(read: Reader, old: Version, next: Version): unknown {
  const isUnknown = (parts: readonly Part[]) => isSame(read(withParts(next.stored, parts)), next.output);
  const hidden = hiddenFields(old, next, []);
  if (hidden.length === 0) return next.stored;
  return withParts(next.stored, isUnknown(hidden) ? hidden : byField(hidden).filter(isUnknown).flat());
}

/** Returns the stored fields that a read of `old` does not show, and whose parent is still there in `next`. */
function hiddenFields(old: Version, next: Version, path: Path): Part[] {
  const [before, after] = [old.stored, next.stored];
  if (Array.isArray(before) && Array.isArray(after))
    return pairedElements(old, next).flatMap(([from, to]) =>
      hiddenFields(childOf(old, from), childOf(next, to), [...path, to]),
    );
  if (!isRecord(before) || !isRecord(after)) return [];
  return Object.entries(before).flatMap(([name, value]) => {
    if (partAt(after, [name]) !== undefined)
      return hiddenFields(childOf(old, name), childOf(next, name), [...path, name]);
    return childOf(old, name).output === undefined ? [{ path: [...path, name], value }] : [];
  });
}

/** Pairs the indexes of unchanged elements, wherever they have moved. Pairs the others in order, if they are as many. */
function pairedElements(old: Version, next: Version): (readonly [number, number])[] {
  const textsOf = (array: Version) =>
    (array.stored as unknown[]).map((stored, at) => jsonOf(childOf(array, at).output ?? stored));
  const oldTexts = textsOf(old);
  const unpaired = Map.groupBy(oldTexts.keys(), (at) => oldTexts[at]);
  const sources = textsOf(next).map((text) => unpaired.get(text)?.shift());
  const changed = [...unpaired.values()].flat().sort((a, b) => a - b);
  if (changed.length !== sources.filter((from) => from === undefined).length) changed.length = 0;
  return sources.flatMap((source, to) => {
    const from = source ?? changed.shift();
    return from === undefined ? [] : [[from, to] as const];
  });
}

/** Returns the path of a part that was transformed when `old` was read, and that `next` would transform again. */
export function retransformedPath(read: Reader, old: Version, next: Version): Path | undefined {
  const idOf = ({ path, value }: Part) => fieldOf(path) + jsonOf(value);
  const leavesOf = (json: unknown) => partsOf(json).filter(({ value }) => ![value].flat().some(isRecord));
  const idsOf = (value: unknown) => new Set(leavesOf(JSON.parse(jsonOf(value) ?? 'null')).map(idOf));
  const [outputs, inputs] = [idsOf(old.output), idsOf(old.stored)];
  const isTransformed = (id: string) => outputs.has(id) && !inputs.has(id);
  const copied = leavesOf(next.stored).filter(
    (part) => isTransformed(idOf(part)) && jsonOf(partAt(next.output, part.path)) !== jsonOf(part.value),
  );
  // A field that the schema derives from others may change, but its copy plays no part in that.
  return byField(copied).find((parts) => !isSame(read(without(next.stored, parts)), next.output))?.[0]?.path;
}
