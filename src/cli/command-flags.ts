/** Parses command-line flags like cobra, with the same error messages. */

import { closestName } from '../base/text/closest-name.js';
import { durationErrorText, parseBoolean, parseDurationMs, parseInteger, quote } from '../base/text/go-text.js';
import type { CommandFlag, FlagValues } from './command-tree.js';
import { valueHint } from './value-hints.js';

export interface ParsedFlags {
  readonly args: readonly string[];
  readonly values: FlagValues;
  readonly given: ReadonlySet<string>;
}

const integerTypes = {
  int: { parser: 'ParseInt', min: -(2n ** 63n), max: 2n ** 63n - 1n },
  uint: { parser: 'ParseUint', min: 0n, max: 2n ** 64n - 1n },
  uint32: { parser: 'ParseUint', min: 0n, max: 2n ** 32n - 1n },
} as const;
type IntegerType = keyof typeof integerTypes;

/**
 * Flags that users repeat to name more things. With any other flag the last value wins, so that a caller can override
 * what a wrapper script has set.
 */
const singleFlags = ['prefix', 'dest-prefix', 'peer-urls', 'accept', 'members'];

/** Parses flags and arguments. For an invalid flag, returns cobra's message, and may pass advice to `onHint`. */
export function readFlags(
  words: readonly string[],
  flags: readonly CommandFlag[],
  onHint = (_text: string) => {},
): ParsedFlags | string {
  const values = new Map(flags.map(({ name, fallback }) => [name, fallback]));
  const given = new Set<string>();
  const args: string[] = [];
  const rest = [...words];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--') args.push(...rest.splice(0));
    else if (word === '-' || !word.startsWith('-')) args.push(word);
    else {
      const error = word.startsWith('--') ? readLong(word) : readShort(word);
      if (error !== undefined) return error;
    }
  }
  return { args, values, given };

  function readLong(word: string): string | undefined {
    const [, name, inlineValue] = /^--([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined || name === '' || name.startsWith('-')) return `bad flag syntax: ${word}`;
    const flag = flags.find((each) => each.name === name);
    if (flag === undefined) {
      suggest(name);
      return `unknown flag: --${name}`;
    }
    const value = inlineValue ?? (flag.type === 'bool' ? 'true' : rest.shift());
    return value === undefined ? `flag needs an argument: --${name}` : set(flag, value);
  }

  /** In `-iwjson`, `i` is a boolean flag, and `json` is the value of `w`. */
  function readShort(word: string): string | undefined {
    for (let letters = word.slice(1); letters !== ''; letters = letters.slice(1)) {
      const letter = letters[0] as string;
      const flag = flags.find(({ short }) => short === letter);
      if (flag === undefined) {
        suggest(word.slice(1).replace(/=.*/s, ''));
        return `unknown shorthand flag: '${letter}' in -${letters}`;
      }
      if (flag.type === 'bool' && letters[1] !== '=') {
        set(flag, 'true');
        continue;
      }
      const inlineValue = letters.length > 1 ? letters.slice(letters[1] === '=' ? 2 : 1) : undefined;
      const value = inlineValue ?? rest.shift();
      return value === undefined ? `flag needs an argument: '${letter}' in -${letters}` : set(flag, value);
    }
    return undefined;
  }

  function suggest(name: string): void {
    const names = flags.map((flag) => flag.name);
    const [prefixMatch, ...others] = names.filter((each) => name.length > 2 && each.startsWith(name));
    const suggestion = closestName(name, names) ?? (others.length === 0 ? prefixMatch : undefined);
    if (suggestion !== undefined) onHint(`did you mean --${suggestion}?`);
  }

  function set(flag: CommandFlag, value: string): string | undefined {
    const reason = valueError(flag, value);
    const label = flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`;
    if (reason !== undefined) {
      onHint(
        `${valueHint(flag.type === 'bool' ? 'boolean' : flag.type === 'duration' ? 'duration' : 'integer', flag.name, value)}.`,
      );
      return `invalid argument ${quote(value)} for ${quote(label)} flag: ${reason}`;
    }
    if (
      flag.type === 'string' &&
      singleFlags.includes(flag.name) &&
      given.has(flag.name) &&
      values.get(flag.name) !== value
    )
      return `flag ${label} is repeated, but takes only one value`;
    const previousValues = flag.type === 'strings' && given.has(flag.name) ? `${values.get(flag.name)},` : '';
    values.set(flag.name, previousValues + normalizeValue(flag, value));
    given.add(flag.name);
    return undefined;
  }
}

/** Normalizes a flag value: integers become decimal, and booleans `true` or `false`. */
export function normalizeValue({ type }: CommandFlag, value: string): string {
  if (type === 'bool') return String(parseBoolean(value));
  const number = Object.hasOwn(integerTypes, type) ? parseInteger(value, integerTypes[type as IntegerType]) : undefined;
  return number?.ok ? String(number.value) : value;
}

/** Returns Go's error message if the value is invalid for the flag's type. */
export function valueError({ type }: CommandFlag, value: string): string | undefined {
  switch (type) {
    case 'string':
    case 'strings':
      return undefined;
    case 'bool':
      return parseBoolean(value) === undefined
        ? `strconv.ParseBool: parsing ${quote(value)}: invalid syntax`
        : undefined;
    case 'int':
    case 'uint':
    case 'uint32': {
      const number = parseInteger(value, integerTypes[type]);
      if (number.ok) return undefined;
      const reason = number.why === 'parse error' ? 'invalid syntax' : number.why;
      return `strconv.${integerTypes[type].parser}: parsing ${quote(value)}: ${reason}`;
    }
    case 'duration':
      return parseDurationMs(value) === undefined ? durationErrorText(value) : undefined;
  }
}
