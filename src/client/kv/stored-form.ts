/**
 * Chooses what to store for a value, so that every read returns the output that its schema gave at the write.
 *
 * Each read runs the schema again. The output itself is stored if the schema maps it to itself. Otherwise the schema
 * transforms values, and the input is stored with its defaults.
 */
import { lossesOf } from './json-loss.js';
import {
  childAt,
  differences,
  fieldOf,
  hasToJson,
  isRecord,
  isSame,
  jsonOf,
  type Part,
  type Path,
  partAt,
  partsOf,
  withParts,
} from './json-parts.js';
import { ignoredParts, passingParts, type Reader, spoiled, type Version } from './probes.js';

/** Tells whether the record that a write replaces already has this field with this value. */
export type IsStored = (part: Part) => boolean;

/** An instance without `toJSON` may have private fields, whose loss no comparison would show. */
export const isRestorable = (output: unknown): boolean =>
  jsonOf(output) !== undefined && lossesOf(output).every(({ path }) => hasToJson(partAt(output, path)));

/** For each schema, the fields that have kept their value while the clock ticked. */
const clockFreeFields = new WeakMap<object, Set<string>>();
const clockFreeFieldsMax = 10_000;

/**
 * Returns a check of whether every read of a stored form gives `output`, which the schema has just made of `input`.
 * Two runs of a clock often agree, so the first check of a field waits for the next millisecond.
 */
export function stabilityCheck(schema: object, read: Reader, input: unknown, output: unknown) {
  const outputAtMs = Date.now();
  const known = clockFreeFields.get(schema) ?? new Set();
  clockFreeFields.set(schema, known);
  const changed = differences(output, input);
  return (stored: unknown): boolean => {
    if (!isSame(read(stored).value, output)) return false;
    // Fields are told apart by their last name only, because each write of a map may bring new keys.
    const idOf = (path: Path) =>
      `${path.length} ${fieldOf(path.slice(-1))} ${[input, stored].map((each) => partAt(each, path) === undefined)}`;
    const fields = ['', ...changed.map(idOf)];
    if (fields.every((field) => known.has(field))) return true;
    if (Date.now() === outputAtMs) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    if (!isSame(read(stored).value, output)) return false;
    if (known.size > clockFreeFieldsMax) known.clear();
    for (const field of fields) known.add(field);
    return true;
  };
}

/** Lists the fields that the schema has added to the objects of `input`. */
function addedParts(input: unknown, output: unknown): Part[] {
  return partsOf(input).flatMap(({ path, value }) => {
    const result = isRecord(value) ? partAt(output, path) : undefined;
    const names = isRecord(result) ? Object.keys(result).filter((name) => childAt(value, name) === undefined) : [];
    return names.map((name) => ({ path: [...path, name], value: childAt(result, name) }));
  });
}

/** Returns the paths of those parts that a read does not return as in `output`. */
function misread(read: Reader, { stored, output }: Version, parts: readonly Part[]): readonly Path[] {
  const { value, issues } = read(stored, parts);
  if (issues.length > 0) return issues;
  return parts.map(({ path }) => path).filter((path) => !isSame(partAt(value, path), partAt(output, path)));
}

/** The inputs that a schema may have made a default of. Dates are often made of milliseconds, seconds or days. */
const inverses: readonly ((value: unknown) => unknown)[] = [
  (value) => (jsonOf(value) === undefined ? undefined : withParts(value)),
  (value) => (value instanceof Date ? value.getTime() : undefined),
  (value) => (value instanceof Date ? value.getTime() / 1000 : undefined),
  (value) => (value instanceof Date ? value.toJSON()?.slice(0, 10) : undefined),
];

/** Lists the forms in which `input` may be stored, with the best first: with its defaults, constant or not. */
export function inputForms(read: Reader, input: unknown, output: unknown): unknown[] {
  let complete = input;
  let missing = addedParts(input, output);
  for (const inverse of inverses) {
    const parts = missing
      .map(({ path, value }) => ({ path, value: inverse(value) }))
      .filter(({ value }) => value !== undefined);
    const accepted = passingParts(parts, (some) => misread(read, { stored: complete, output }, some));
    if (accepted.length > 0) complete = withParts(complete, accepted);
    missing = missing.filter(({ path }) => partAt(complete, path) === undefined);
  }
  if (complete === input) return [input];
  // A field that the schema derives from others has its value whatever is stored.
  const derived = passingParts(addedParts(input, complete), (some) =>
    misread(read, { stored: complete, output }, spoiled(some)),
  );
  return derived.length === 0 ? [complete, input] : [withParts(complete, derived.map(removal)), complete, input];
}

const removal = ({ path }: Part): Part => ({ path, value: undefined });

const twoDaysMs = 2 * 86_400_000;

/** Finds a clock that is too slow to wait for: a default that is not stored, and is a new, current `Date` each time. */
export function hasClockDefault(read: Reader, version: Version): boolean {
  const { stored, output } = version;
  const current = addedParts(stored, output).filter(
    ({ value }) => value instanceof Date && Math.abs(value.getTime() - Date.now()) < twoDaysMs,
  );
  if (current.length === 0) return false;
  const again = read(stored).value;
  const fresh = current.filter(({ path, value }) => partAt(again, path) !== value);
  // A field that accepts a date, and returns it, has a default. A derived field would ignore the date, or reject it.
  const epochs = fresh.map(({ path }) => ({ path, value: new Date(0) }));
  return passingParts(epochs, (some) => misread(read, { stored, output: withParts(stored, some) }, some)).length > 0;
}

/** Returns the path of a stored field that the schema strips, rather than moves or converts. */
export function strippedPath(read: Reader, version: Version, isStored?: IsStored): Path | undefined {
  const { stored, output } = version;
  const absent = partsOf(stored).filter(
    (part) => typeof part.path.at(-1) === 'string' && partAt(output, part.path) === undefined && !isStored?.(part),
  );
  // The schema may know a field, such as the confirmation of a password, and return only the others.
  const isSubset = new Map<unknown, boolean>();
  const isLeftOut = ({ path }: Part) => {
    const [given, result] = [stored, output].map((each) => partAt(each, path.slice(0, -1)));
    if (!isSubset.has(given)) {
      const fields = isRecord(result) ? Object.entries(result) : [];
      isSubset.set(given, fields.length > 0 && fields.every(([name, value]) => isSame(childAt(given, name), value)));
    }
    return isSubset.get(given);
  };
  const fields = [...Map.groupBy(absent, ({ path }) => fieldOf(path)).values()];
  const leftOut = fields.find((parts) => parts.every(isLeftOut))?.[0];
  if (leftOut !== undefined) return leftOut.path;
  // Try one depth at a time, because a changed part has lost its own parts.
  for (const parts of Map.groupBy(absent, ({ path }) => path.length).values()) {
    const [ignored] = ignoredParts(read, version, parts.map(removal));
    if (ignored !== undefined) return ignored.path;
  }
  return undefined;
}
