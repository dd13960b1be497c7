/** Finds, compares and replaces the parts of a value by their paths. */
import { isDeepStrictEqual } from 'node:util';
import { visibleText } from '../../base/text/visible-text.js';

export type Path = readonly (string | number)[];

export interface Part {
  readonly path: Path;
  readonly value: unknown;
}

export const nameOf = (path: Path): string => (path.length === 0 ? 'the value' : `'${visibleText(path.join('.'))}'`);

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

export const childAt = (value: unknown, name: string | number): unknown =>
  Object.hasOwn(Object(value), name) ? (value as Record<string, unknown>)[name] : undefined;

/** Returns the part of `value` at `path`, or undefined if there is none. */
export const partAt = (value: unknown, path: Path): unknown => path.reduce(childAt, value);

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

/** Returns a JSON copy of a value with these parts, whose parents must exist. An undefined part is removed. */
export function withParts(json: unknown, parts: readonly Part[] = []): unknown {
  const copy = { '': JSON.parse(JSON.stringify(json)) };
  for (const { path, value } of parts) {
    const parent = path.length === 0 ? copy : partAt(copy[''], path.slice(0, -1));
    const name = path.at(-1) ?? '';
    if (value === undefined) Reflect.deleteProperty(Object(parent), name);
    // An assignment to `__proto__` would not create a property.
    else Object.defineProperty(parent, name, { value, enumerable: true, writable: true, configurable: true });
  }
  return copy[''];
}

/** Lists the paths at which two values differ. An undefined property equals a missing one, and all functions are equal. */
export function differences(first: unknown, second: unknown): Path[] {
  const paths: Path[] = [];
  const path: (string | number)[] = [];
  const ancestors: unknown[] = [];
  const visit = (a: unknown, b: unknown) => {
    if (a === b || ancestors.includes(a) || (typeof a === 'function' && typeof b === 'function')) return;
    const areArrays = Array.isArray(a) && Array.isArray(b) && a.length === b.length;
    const names = areArrays ? a.keys() : isRecord(a) && isRecord(b) ? Object.keys({ ...a, ...b }) : undefined;
    // `toJSON` shows the private state of an object.
    const hasOtherJson = hasToJson(a) && jsonOf(a) !== jsonOf(b);
    if (hasOtherJson || (names === undefined && !isDeepStrictEqual(a, b))) return void paths.push([...path]);
    ancestors.push(a);
    for (const name of names ?? []) {
      path.push(name);
      visit(childAt(a, name), childAt(b, name));
      path.pop();
    }
    ancestors.pop();
  };
  visit(first, second);
  return paths;
}

export const isSame = (a: unknown, b: unknown): boolean => differences(a, b).length === 0;

export const hasToJson = (value: unknown): boolean => typeof Object(value).toJSON === 'function';
