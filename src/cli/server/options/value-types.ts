/**
 * Types of option values. A type parses a value from a flag or environment variable, reads it from the configuration
 * file, and prints it.
 *
 * Errors use Go's wording for the reason. The caller adds the name of the flag or key.
 */

import { parseUrls } from '../../../base/addresses/urls.js';
import {
  type Parsed,
  parseBoolean,
  parseDurationMs,
  parsed,
  parseFailure,
  parseInteger,
  printDuration,
  quote,
} from '../../../base/text/go-text.js';
import { isEntryRef } from '../../../member/applying/entry-ref.js';
import { type FeatureGates, parseFeatureGates, printFeatureGates } from '../feature-gates.js';

export interface ValueType<T> {
  /** The Go type, as named in errors about the configuration file. */
  readonly goType: string;
  /** Whether the file holds this value as a string in flag syntax. It selects the Go struct named in errors. */
  readonly textInFile: boolean;
  /** Whether a flag of this type can be given without a value. */
  readonly boolean: boolean;
  parse(text: string, fallback: T): Parsed<T>;
  /** Converts a value from the configuration file. An error names only the actual type: `string`, `number -1`, `array`. */
  fromFile(value: unknown, fallback: T): Parsed<T>;
  print(value: T): string;
}

/** The name of a JSON value's type in Go's errors. */
export function jsonKind(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  if (typeof value === 'bigint') return 'number';
  return value !== null && typeof value === 'object'
    ? 'object'
    : value === true || value === false
      ? 'bool'
      : typeof value;
}

const mismatch = (value: unknown) => parseFailure(jsonKind(value));

/** A type whose value is a string in the configuration file too. */
function textual<T>(
  goType: string,
  textInFile: boolean,
  parse: ValueType<T>['parse'],
  print: ValueType<T>['print'],
): ValueType<T> {
  const fromFile = (value: unknown, fallback: T) =>
    typeof value === 'string' ? parse(value, fallback) : mismatch(value);
  return { goType, textInFile, boolean: false, parse, fromFile, print };
}

export const text: ValueType<string> = textual('string', false, parsed, (value) => value);

export const boolean: ValueType<boolean> = {
  goType: 'bool',
  textInFile: false,
  boolean: true,
  parse: (text) => {
    const value = parseBoolean(text);
    return value === undefined ? parseFailure('parse error') : parsed(value);
  },
  fromFile: (value) => (typeof value === 'boolean' ? parsed(value) : mismatch(value)),
  print: String,
};

function integerInRange(value: unknown, min: bigint, max: bigint): Parsed<number> {
  if (typeof value !== 'number' && typeof value !== 'bigint') return mismatch(value);
  const fits = Number.isInteger(Number(value)) && value >= min && value <= max;
  return fits ? parsed(Number(value)) : parseFailure(`number ${value}`);
}

function integer(goType: string, min: bigint, max: bigint): ValueType<number> {
  return {
    goType,
    textInFile: false,
    boolean: false,
    parse: (text) => parseInteger(text, { min, max }),
    fromFile: (value) => integerInRange(value, min, max),
    print: String,
  };
}

export const int = integer('int', -(2n ** 63n), 2n ** 63n - 1n);
export const int64 = integer('int64', -(2n ** 63n), 2n ** 63n - 1n);
export const uint = integer('uint', 0n, 2n ** 64n - 1n);
export const uint64 = integer('uint64', 0n, 2n ** 64n - 1n);

const uint32Strict = integer('uint32', 0n, 2n ** 32n - 1n);
/** A uint32. Unlike the other integer types, its errors include the message from Go's `strconv`. */
export const uint32: ValueType<number> = {
  ...uint32Strict,
  parse: (text, fallback) => {
    const value = uint32Strict.parse(text, fallback);
    if (value.ok) return value;
    const reason = value.why === 'parse error' ? 'invalid syntax' : value.why;
    return parseFailure(`strconv.ParseUint: parsing ${quote(text)}: ${reason}`);
  },
};

/**
 * A duration in milliseconds, possibly fractional. The configuration file accepts a string such as `10s`, or integer
 * nanoseconds. etcd accepts only the latter.
 */
export const duration: ValueType<number> = {
  goType: 'time.Duration',
  textInFile: false,
  boolean: false,
  parse: (text) => {
    const ms = parseDurationMs(text);
    return ms === undefined ? parseFailure('parse error') : parsed(ms);
  },
  fromFile: (value) => {
    const ms = typeof value === 'string' ? parseDurationMs(value) : undefined;
    if (ms !== undefined) return parsed(ms);
    const ns = int64.fromFile(value, 0);
    return ns.ok ? parsed(ns.value / 1e6) : ns;
  },
  print: printDuration,
};

/** A duration for Quorate's own options, whose error messages list the valid units. */
export const unitDuration: ValueType<number> = {
  ...duration,
  textInFile: true,
  parse: (text) => {
    const ms = parseDurationMs(text);
    if (ms !== undefined) return parsed(ms);
    const days = /^(\d+)d$/.exec(text)?.[1];
    const example = days === undefined ? 'as in 90s or 1h30m' : `so write ${24 * Number(days)}h`;
    return parseFailure(`a duration needs one of the units ms, s, m and h, ${example}`);
  },
  fromFile: (value, fallback) =>
    typeof value === 'string' ? unitDuration.parse(value, fallback) : duration.fromFile(value, fallback),
};

/** A list of URLs. An empty string keeps the previous value. */
export const urls: ValueType<readonly string[]> = textual(
  'string',
  true,
  (text, fallback) => (text === '' ? parsed(fallback) : parseUrls(text)),
  (value) => value.join(','),
);

/** Origins that browsers may call from: `*` or a list of URLs. */
export const origins: ValueType<readonly string[]> = textual(
  'string',
  true,
  (text) => (text === '*' ? parsed(['*']) : parseUrls(text)),
  (value) => value.join(','),
);

const splitList = (text: string): readonly string[] => (text === '' ? [] : text.split(','));
const isTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string');

/** A list type: a YAML sequence in the configuration file, and comma-separated elsewhere. */
function listOf(parse: (text: string) => readonly string[]): ValueType<readonly string[]> {
  return {
    goType: '[]string',
    textInFile: false,
    boolean: false,
    parse: (text) => parsed(parse(text)),
    fromFile: (value) => {
      if (!Array.isArray(value)) return mismatch(value);
      const items: unknown[] = value.map((item) => item ?? '');
      return isTexts(items) ? parsed(items) : mismatch(items.find((item) => typeof item !== 'string'));
    },
    print: (value) => value.join(','),
  };
}

export const texts = listOf(splitList);
export const uniqueTexts = listOf((text) => [...new Set(text.split(','))].sort());
/** A list of log entries in the `INDEX:CHECKSUM` format of `entry-ref.ts`. */
export const entryRefs: ValueType<readonly string[]> = textual(
  'string',
  true,
  (text) => {
    const invalid = splitList(text).find((ref) => !isEntryRef(ref));
    return invalid === undefined
      ? parsed(splitList(text))
      : parseFailure(`${quote(invalid)} is not INDEX:CHECKSUM; copy the value from the crash log`);
  },
  (value) => value.join(','),
);
export const hostNames: ValueType<readonly string[]> = textual(
  'string',
  true,
  (text) => parsed([...new Set(text.split(','))].sort()),
  (value) => value.join(','),
);

/** One of several words. The configuration file accepts any string, which `validate.ts` checks later. */
export function oneOf(words: readonly string[]): ValueType<string> {
  return {
    ...text,
    parse: (word) => (words.includes(word) ? parsed(word) : parseFailure('invalid value')),
    fromFile: (value) => (typeof value === 'string' ? parsed(value) : mismatch(value)),
  };
}

/** Like `oneOf`, for Quorate's own options. It also validates the configuration file, and its errors list the choices. */
export const enumOf = <Word extends string>(words: readonly Word[]): ValueType<Word> =>
  textual(
    'string',
    true,
    (input) => {
      const word = words.find((each) => each === input);
      return word === undefined ? parseFailure(`${quote(input)} is not one of ${words.join(', ')}`) : parsed(word);
    },
    (value) => value,
  );

/** A comma-separated list of allowed words. */
export function someOf(words: readonly string[], goType: string): ValueType<string> {
  return {
    ...oneOf(words),
    goType,
    parse: (list) => {
      const invalid = list.split(',').find((word) => !words.includes(word));
      return invalid === undefined ? parsed(list) : parseFailure(`invalid value ${quote(invalid)}`);
    },
  };
}

export const features: ValueType<FeatureGates> = textual('string', true, parseFeatureGates, printFeatureGates);
