/** Compares two texts line by line. */
// The package's index would add all its other diffs to the first load.
import { diffArrays } from 'diff/lib/diff/array.js';
import type { ValueChange } from './changes';

/** A diff takes quadratic time in the number of changed lines. Beyond this many, all lines count as replaced. */
const editsMax = 1000;

export interface LineDiff {
  readonly changes: readonly ValueChange[];
  /** For each line of the new text, its index in the old one. Undefined if the line has changed. */
  readonly origins: readonly (number | undefined)[];
  /** The previous value of each `name: value` line that has changed, by its index in the new text. */
  readonly replaced: ReadonlyMap<number, string>;
}

/** A text is undefined if its key did not exist. */
export function diffLines(before: string | undefined, after: string | undefined): LineDiff {
  const [old, fresh] = [before?.split('\n') ?? [], after?.split('\n') ?? []];
  const parts = diffArrays(old, fresh, { maxEditLength: editsMax }) ?? [
    { value: old, removed: true, added: false },
    { value: fresh, removed: false, added: true },
  ];
  const [changes, origins]: [ValueChange[], (number | undefined)[]] = [[], []];
  const replaced = new Map<number, string>();
  let oldAt = 0;
  for (const [at, { value: lines, added, removed }] of parts.entries()) {
    // The lines that these replace, or that replace these.
    const other = parts[added ? at - 1 : at + 1];
    const opposite = other?.added || other?.removed ? other.value : [];
    for (const [i, text] of lines.entries()) {
      const line = origins.length;
      const field = added ? changedField(opposite[i], text) : removed ? changedField(text, opposite[i]) : undefined;
      if (added) changes.push({ ...(field ?? { path: '', was: undefined, is: text }), line });
      else if (removed && field === undefined) changes.push({ path: '', was: text, is: undefined, line: oldAt });
      if (added && field !== undefined) replaced.set(line, field.was);
      if (!removed) origins.push(added ? undefined : oldAt);
      if (!added) oldAt++;
    }
  }
  return { changes, origins, replaced };
}

/** Most configuration formats have lines of the form `name: value` or `name = value`. */
const fieldPattern = /^(\s*([\w.-]+)\s*[:=]\s*)(\S.*)$/s;

/** Returns the change of a field, if the lines differ only in its value. */
function changedField(old = '', fresh = '') {
  const [[, oldStart, , was], [, start, path, is]] = [fieldPattern.exec(old) ?? [], fieldPattern.exec(fresh) ?? []];
  return path === undefined || was === undefined || start !== oldStart ? undefined : { path, was, is };
}
