/**
 * Reads flags as Go's package `flag` does: with one or two dashes, up to the first argument or `--`. Errors have the same
 * texts.
 */
import { parseBoolean, parseDurationMs, parseInteger, quote } from '../../../base/go-text.js';
import type { CommandFlag } from '../../command-tree.js';

const int64 = { min: -(2n ** 63n), max: 2n ** 63n - 1n };

/** The values given for each flag, by its long name. */
export type GivenFlags = ReadonlyMap<string, readonly string[]>;

export interface ReadLine {
  readonly given: GivenFlags;
  readonly args: readonly string[];
}

/** Returns the error if the words cannot be understood. */
export function readFlags(words: readonly string[], flags: readonly CommandFlag[]): ReadLine | string {
  const given = new Map<string, string[]>();
  const spellings = new Map<string, string>();
  let at = 0;
  while (isFlag(words[at])) {
    const word = words[at++] as string;
    if (word === '--') break;
    const [, name, value] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) return `bad flag syntax: ${word}`;
    const flag = findFlag(name, flags);
    if (flag === undefined) return `flag provided but not defined: -${name}`;
    const text = value ?? (flag.type === 'bool' ? 'true' : words[at++]);
    if (text === undefined) return `flag needs an argument: -${name}`;
    const fault = faultOf(flag, text);
    if (fault !== undefined && flag.type === 'bool')
      return `invalid boolean value ${quote(text)} for -${name}: ${fault}`;
    if (fault !== undefined) return `invalid value ${quote(text)} for flag -${name}: ${fault}`;
    if ((spellings.get(flag.name) ?? name) !== name)
      return `Cannot use two forms of the same flag: ${flag.short} ${flag.name}`;
    spellings.set(flag.name, name);
    given.set(flag.name, [...(given.get(flag.name) ?? []), text]);
  }
  return { given, args: words.slice(at) };
}

/** A single dash is an argument. */
export const isFlag = (word: string | undefined): boolean => word !== undefined && /^-./s.test(word);

export const findFlag = (name: string, flags: readonly CommandFlag[]): CommandFlag | undefined =>
  flags.find((flag) => flag.name === name || flag.short === name);

function faultOf({ type }: CommandFlag, text: string): string | undefined {
  if (type === 'bool') return parseBoolean(text) === undefined ? 'parse error' : undefined;
  if (type === 'duration') return parseDurationMs(text) === undefined ? 'parse error' : undefined;
  if (type !== 'int') return undefined;
  const read = parseInteger(text, int64);
  return read.ok ? undefined : read.why;
}
