/** Finds, compares and replaces the parts of a value by their paths. */
import { isDeepStrictEqual } from 'node:util';

export type Path = readonly (string | number)[];

export interface Part {
  readonly path: Path;
  readonly value: unknown;
}

/** Whether a value is an object whose state is in its properties, unlike an array, a `Date` or a `Map`. */
export const isRecord = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === '[object Object]';

/** Returns the JSON of a value, or undefined if it has none. */
export function jsonOf(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined;
  }
}

/** Returns the part of `value` at `path`, or undefined if there is none. */
export function partAt(value: unknown, path: Path): unknown {
  return path.reduce(
    (part, name) => (Object.hasOwn(Object(part), name) ? (part as Record<string, unknown>)[name] : undefined),
    value,
  );
}

/** Lists `value` and all its parts, with the outermost first. `value` must have no cycles. */
export function partsOf(value: unknown): Part[] {
  const parts: Part[] = [{ path: [], value }];
  // The list grows while it is iterated.
  for (const { path, value } of parts) {
    const children = Array.isArray(value) ? value.entries() : isRecord(value) ? Object.entries(value) : [];
    for (const [name, child] of children) parts.push({ path: [...path, name], value: child });
  }
  return parts;
}

/** The same for a field in all elements of an array. */
export const fieldOf = (path: Path): string =>
  JSON.stringify(path.map((name) => (typeof name === 'number' ? 0 : name)));

/** Returns a copy of a JSON value with these parts, whose parents must exist. An undefined part is left out. */
export function withParts(json: unknown, parts: readonly Part[]): unknown {
  const copy = { '': structuredClone(json) };
  for (const { path, value } of parts) {
    const parent = partAt(copy, ['', ...path].slice(0, -1));
    // An assignment to `__proto__` would not create a property.
    Object.defineProperty(parent, path.at(-1) ?? '', { value, enumerable: true, writable: true, configurable: true });
  }
  return copy[''];
}

/** Compares two outputs of a schema. An undefined property equals a missing one, and all functions are equal. */
export function isSame(a: unknown, b: unknown, ancestors: readonly unknown[] = []): boolean {
  if (a === b || ancestors.includes(a) || (typeof a === 'function' && typeof b === 'function')) return true;
  const isSameAt = (name: string | number) => isSame(partAt(a, [name]), partAt(b, [name]), [...ancestors, a]);
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && [...a.keys()].every(isSameAt);
  // `toJSON` shows the private state of an object.
  if (hasToJson(a) && jsonOf(a) !== jsonOf(b)) return false;
  return isRecord(a) && isRecord(b) ? Object.keys({ ...a, ...b }).every(isSameAt) : isDeepStrictEqual(a, b);
}

export const hasToJson = (value: unknown): boolean => typeof Object(value).toJSON === 'function';
