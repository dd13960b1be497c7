/** Learns how a schema treats the parts of a value by running it on changed copies, since it cannot be inspected. */
import { childAt, differences, isRecord, isSame, jsonOf, type Part, type Path, partAt, partsOf } from './json-parts.js';

/** A value as JSON, and the schema's output for it. */
export interface Version {
  readonly stored: unknown;
  readonly output: unknown;
}

/** Runs the schema on a JSON copy of `stored` with these parts. If there are issues, the value is `unreadable`. */
export type Reader = (stored: unknown, parts?: readonly Part[]) => { value: unknown; issues: readonly Path[] };
export const unreadable = Symbol('unreadable');

/** Gives parts a value that no schema expects. */
export const spoiled = (parts: readonly Part[]): Part[] =>
  parts.map(({ path }) => ({ path, value: [{ unexpected: null }] }));

/**
 * Returns the parts for which `check` finds no failing path. All are tried together, because a map can have thousands.
 * A failure rules out the part that is closest to it. Only if no single part is closest are the parts bisected.
 */
export function passingParts(
  parts: readonly Part[],
  check: (parts: readonly Part[]) => readonly Path[],
): readonly Part[] {
  const failures = parts.length === 0 ? [] : check(parts);
  if (failures.length === 0) return parts;
  if (parts.length === 1) return [];
  const failed = closestParts(parts, failures);
  if (failed.size > 0)
    return passingParts(
      parts.filter((part) => !failed.has(part)),
      check,
    );
  // Parts with one name are in different objects, so failures tell them apart.
  const byName = [...Map.groupBy(parts, ({ path }) => path.at(-1)).values()];
  const groups = byName.length > 1 ? byName : parts.map((part) => [part]);
  const middle = groups.length >> 1;
  return [groups.slice(0, middle), groups.slice(middle)].flatMap((half) => passingParts(half.flat(), check));
}

function closestParts(parts: readonly Part[], failures: readonly Path[]): Set<Part> {
  const prefixesOf = (path: Path) => {
    const ids = [''];
    for (const name of path) ids.push(`${ids.at(-1)}\0${name}`);
    return ids;
  };
  // Undefined stands for several parts.
  const under = new Map<string, Part | undefined>();
  for (const part of parts) for (const id of prefixesOf(part.path)) under.set(id, under.has(id) ? undefined : part);
  return new Set(failures.flatMap((path) => under.get(prefixesOf(path).findLast((id) => under.has(id)) ?? '') ?? []));
}

/** Returns the parts that leave the output as it is, both with their values and with unexpected ones. */
export function ignoredParts(read: Reader, { stored, output }: Version, parts: readonly Part[]): readonly Part[] {
  const check = (some: readonly Part[]) => {
    const { value, issues } = read(stored, some);
    return issues.length > 0 ? issues : differences(value, output);
  };
  return passingParts(
    passingParts(parts, (some) => check(spoiled(some))),
    check,
  );
}

/** A part of an input, and the part of the output that the schema has made of it. */
export interface Match {
  readonly input: unknown;
  readonly output: unknown;
  readonly inputPath: Path;
  readonly outputPath: Path;
  /** The matches of the fields or elements that both have, in the order of the output. */
  readonly children: readonly Match[];
  /** True for an array that the schema has sorted or filtered. Its children are the elements that it left unchanged. */
  readonly isRearranged: boolean;
}

export const matchesIn = (match: Match): Match[] => [match, ...match.children.flatMap(matchesIn)];

export function matchOf(read: Reader, root: Version): Match {
  const reversedByDepth = new Map<number, unknown>();
  // If the schema keeps the order of the elements, reversing the input reverses the output.
  const keepsOrder = (input: unknown[], output: unknown[], path: Path) => {
    if (input.length !== output.length) return false;
    if (input.length === 1 || input.every((element, at) => agree(element, output[at]))) return true;
    if (!reversedByDepth.has(path.length))
      reversedByDepth.set(path.length, readReversed(read, root.stored, path.length));
    const reversed = partAt(reversedByDepth.get(path.length), path);
    // Compare only the given fields, because defaults may be generated.
    const isSameAt = (given: unknown, at: number, other: unknown) =>
      (isRecord(given) ? Object.keys(given).map((name) => [name]) : [[]]).every((field) =>
        isSame(partAt(output[at], field), partAt(other, field)),
      );
    return !Array.isArray(reversed) || input.every((given, at) => isSameAt(given, at, reversed.at(-1 - at)));
  };
  const visit = (input: unknown, output: unknown, inputPath: Path, outputPath: Path): Match => {
    let names: (readonly [string | number, string | number])[] = [];
    let isRearranged = false;
    if (Array.isArray(input) && Array.isArray(output)) {
      isRearranged = !keepsOrder(input, output, outputPath);
      names = isRearranged ? movedElements(input, output) : input.map((_, at) => [at, at]);
    } else if (isRecord(input) && isRecord(output))
      names = Object.keys(input).flatMap((name) =>
        childAt(output, name) === undefined ? [] : [[name, name] as const],
      );
    const children = names.map(([from, to]) =>
      visit(childAt(input, from), childAt(output, to), [...inputPath, from], [...outputPath, to]),
    );
    return { input, output, inputPath, outputPath, children, isRearranged };
  };
  return visit(root.stored, root.output, [], []);
}

function readReversed(read: Reader, stored: unknown, depth: number): unknown {
  const arrays = partsOf(JSON.parse(jsonOf(stored) ?? 'null')).flatMap(({ path, value }) =>
    path.length === depth && Array.isArray(value) ? [{ path, value: value.toReversed() }] : [],
  );
  return read(stored, arrays).value;
}

/** Pairs the index of each object in `output` with that of the only one in `input` that agrees with it. */
function movedElements(input: unknown[], output: unknown[]): (readonly [number, number])[] {
  return output.flatMap((element, to) => {
    const [from, other] = isRecord(element) ? [...input.keys()].filter((at) => agree(input[at], element)) : [];
    return from === undefined || other !== undefined ? [] : [[from, to] as const];
  });
}

/** Whether two values are equal in all fields that both have. */
function agree(a: unknown, b: unknown): boolean {
  if (a === b || a === undefined || b === undefined) return true;
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((each, at) => agree(each, b[at]));
  if (isRecord(a) && isRecord(b)) return Object.keys(a).every((name) => agree(a[name], childAt(b, name)));
  return (typeof a === 'object' || typeof b === 'object') && jsonOf(a) === jsonOf(b);
}
