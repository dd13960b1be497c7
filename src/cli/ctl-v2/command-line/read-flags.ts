/** Reads the flags of the program or of a command, and stops at the first error. */
import { check } from '../../../base/check.js';
import { parseBoolean, parseDurationMs, parseInteger } from '../../../base/text/go-text.js';
import type { CommandFlag } from '../../command-tree.js';
import { invalidValueText, scanFlags } from '../../go-flags.js';

const int64 = { min: -(2n ** 63n), max: 2n ** 63n - 1n };

/** The values given for each flag, by its long name. */
export type GivenFlags = ReadonlyMap<string, readonly string[]>;

export interface ParsedLine {
  readonly given: GivenFlags;
  readonly args: readonly string[];
}

/** Parses flags and arguments. Returns an error message if they are invalid. */
export function readFlags(words: readonly string[], flags: readonly CommandFlag[]): ParsedLine | string {
  const given = new Map<string, string[]>();
  const spellings = new Map<string, string>();
  const scanned = scanFlags(words, (name) => findFlag(name, flags) && findFlag(name, flags)?.type === 'bool');
  for (const each of scanned.flags) {
    if (!each.ok) return each.why;
    const { name, value: text } = each;
    const flag = findFlag(name, flags);
    check(flag !== undefined, 'the scan accepts only known flags');
    const error = validateValue(flag, text);
    if (error !== undefined) return invalidValueText(name, text, error, flag.type === 'bool');
    if ((spellings.get(flag.name) ?? name) !== name)
      return `Cannot use two forms of the same flag: ${flag.short} ${flag.name}`;
    spellings.set(flag.name, name);
    given.set(flag.name, [...(given.get(flag.name) ?? []), text]);
  }
  return { given, args: scanned.args };
}

export const findFlag = (name: string, flags: readonly CommandFlag[]): CommandFlag | undefined =>
  flags.find((flag) => flag.name === name || flag.short === name);

function validateValue({ type }: CommandFlag, text: string): string | undefined {
  if (type === 'bool') return parseBoolean(text) === undefined ? 'parse error' : undefined;
  if (type === 'duration') return parseDurationMs(text) === undefined ? 'parse error' : undefined;
  if (type !== 'int') return undefined;
  const read = parseInteger(text, int64);
  return read.ok ? undefined : read.why;
}
