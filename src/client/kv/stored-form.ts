/**
 * Chooses what to store for a value, so that every read returns the output that its schema gave at the write.
 *
 * Each read runs the schema again. The output itself is stored if the schema maps it to itself. Otherwise the schema
 * transforms values, and the input is stored. A Standard Schema cannot be inspected, so we learn which fields it reads
 * by running it on changed copies.
 */
import { visibleText } from '../../base/text/visible-text.js';
import { lossesOf } from './json-loss.js';
import {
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

/** Returns what a read would return if this value were stored, or `unreadable`. */
export type Reader = (stored: unknown) => unknown;
export const unreadable = Symbol('unreadable');

export const nameOf = (path: Path): string => (path.length === 0 ? 'the value' : `'${visibleText(path.join('.'))}'`);

/** Each field costs a run of the schema, and an object that serves as a map can have thousands. */
const fieldsMax = 200;

/** Groups parts by their field, so that one run of the schema covers all elements of an array. */
export const byField = (parts: readonly Part[]): Part[][] =>
  [...Map.groupBy(parts, ({ path }) => fieldOf(path)).values()].slice(0, fieldsMax);

export const without = (json: unknown, parts: readonly Part[]): unknown =>
  withParts(
    json,
    parts.map(({ path }) => ({ path, value: undefined })),
  );

/** Replaces parts with a value that no schema expects. */
const spoiled = (json: unknown, parts: readonly Part[]): unknown =>
  withParts(
    json,
    parts.map(({ path }) => ({ path, value: [{ unexpected: null }] })),
  );

export function mapsToItself(read: Reader, output: unknown): boolean {
  if (jsonOf(output) === undefined) return false;
  // An instance without `toJSON` may have private fields, whose loss no comparison would show.
  return lossesOf(output).every(({ path }) => hasToJson(partAt(output, path))) && isSame(read(output), output);
}

/**
 * Adds the defaults that the schema has filled in. Comparing two runs would not tell which of them are generated,
 * because two timestamps are often equal.
 */
export function withDefaults(read: Reader, input: unknown, output: unknown): unknown {
  const added = partsOf(input).flatMap(({ path, value }) => {
    const result = partAt(output, path);
    if (!isRecord(value) || !isRecord(result)) return [];
    const names = Object.keys(result).filter((name) => !Object.hasOwn(value, name) && jsonOf(result[name]));
    return names.map((name) => ({ path: [...path, name], value: result[name] }));
  });
  const isDefault = (parts: readonly Part[]) => {
    const yieldsParts = (stored: unknown) => {
      const result = read(stored);
      return parts.every(({ path, value }) => isSame(partAt(result, path), value));
    };
    // A field that the schema derives from others has its value whatever is stored.
    return yieldsParts(withParts(input, parts)) && !yieldsParts(spoiled(input, parts));
  };
  return JSON.parse(JSON.stringify(withParts(input, byField(added).filter(isDefault).flat())));
}

/** Returns the path of a field in `input` that the schema strips, rather than moves or converts. */
export function strippedPath(read: Reader, input: unknown, output: unknown): Path | undefined {
  const absent = partsOf(input).filter(
    ({ path }) => typeof path.at(-1) === 'string' && partAt(output, path) === undefined,
  );
  const isUnknown = (parts: readonly Part[]) =>
    [without, spoiled].every((change) => isSame(read(change(input, parts)), output));
  // The schema may know a field, such as the confirmation of a password, and return only the others.
  const isLeftOut = ({ path }: Part) => {
    const [given, result] = [input, output].map((each) => partAt(each, path.slice(0, -1)));
    const fields = isRecord(result) ? Object.entries(result) : [];
    return fields.length > 0 && fields.every(([name, value]) => isSame(partAt(given, [name]), value));
  };
  return byField(absent).find((parts) => parts.every(isLeftOut) || isUnknown(parts))?.[0]?.path;
}
