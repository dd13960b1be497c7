/**
 * Finds the fields that an update could transform twice.
 *
 * A returned number does not show whether the program has converted it back to an input. So the rule looks only at the
 * schema: a field is unsafe if the schema would take its output as an input, and change it again.
 */
import { isRecord, isSame, type Part, type Path, partAt } from './json-parts.js';
import { type Match, matchOf, passingParts, type Reader, unreadable, type Version } from './probes.js';

/** Returns the path of an unsafe field. It tries both versions, because a transform may leave a value such as 0 as it is. */
export function retransformedPath(read: Reader, old: Version, next: Version & { isInput: boolean }): Path | undefined {
  return unsafePath(read, old, next.isInput) ?? (next.isInput ? unsafePath(read, next, true) : undefined);
}

function unsafePath(read: Reader, version: Version, storesInput: boolean): Path | undefined {
  if (version.output === unreadable) return undefined;
  const changed = new Map<Part, Match>(
    changesIn(matchOf(read, version)).map((match) => [{ path: match.inputPath, value: match.output }, match]),
  );
  if (changed.size === 0) return undefined;
  const valid = new Set(passingParts([...changed.keys()], (parts) => read(version.stored, parts).issues));
  const again = read(version.stored, [...valid]).value;
  const isUnsafe = ([part, { input, output, outputPath }]: [Part, Match]) =>
    valid.has(part)
      ? again !== unreadable && !isSame(partAt(again, outputPath), output)
      : // One number may fail a check such as `int` or `max`, while the next one passes it.
        storesInput && typeof input === 'number' && typeof output === 'number';
  return [...changed].find(isUnsafe)?.[0].path;
}

/** Lists the innermost parts that the schema has changed. */
function changesIn(match: Match): Match[] {
  const { input, output, children, isRearranged } = match;
  if ((children.length > 0 && !isRearranged) || (isRecord(input) && isRecord(output)))
    return children.flatMap(changesIn);
  return isSame(input, output) ? [] : [match];
}
