/** Parses `--log-rotation-config-json`, using lumberjack's keys and etcd's error messages. */

import { type Parsed, parsed, parseFailure } from '../../../base/text/go-text.js';
import { type InvalidJson, readJson } from '../../../base/text/json-file.js';
import type { Rotation } from '../../../host/logging/old-log-files.js';

const streams: readonly string[] = ['default', 'stderr', 'stdout'];
const megabyte = 1 << 20;
const defaultMegabytes = 100;

/** The Go type of each key, for error messages. */
const types = {
  maxsize: 'int',
  maxage: 'int',
  maxbackups: 'int',
  localtime: 'bool',
  compress: 'bool',
  // Accepted but ignored, because the file name comes from --log-outputs.
  filename: 'string',
} as const;
type Key = keyof typeof types;

export function readRotation(targets: readonly string[], json: string): Parsed<Rotation> {
  const files = targets.filter((target) => !streams.includes(target)).length;
  if (files > 1 || (files === 0 && targets.length === 1)) {
    return parseFailure('--log-outputs requires a single file path when --log-rotate-config-json is defined');
  }
  let config: unknown;
  try {
    config = readJson(json);
  } catch (cause) {
    return parseFailure(`improperly formatted log rotation config: ${syntaxErrorText(json, cause as InvalidJson)}`);
  }
  const mismatch = findTypeMismatch(config);
  if (mismatch !== undefined) return parseFailure(`invalid log rotation config: json: cannot unmarshal ${mismatch}`);
  return parsed(rotationOf(new Map(entriesOf(config))));
}

function rotationOf(values: ReadonlyMap<string, unknown>): Rotation {
  const number = (key: Key) => Number(values.get(key) ?? 0);
  return {
    bytesMax: (number('maxsize') || defaultMegabytes) * megabyte,
    filesMax: number('maxbackups'),
    daysMax: number('maxage'),
    localTime: values.get('localtime') === true,
    compress: values.get('compress') === true,
  };
}

/** As in Go, the case of the keys does not matter, and `null` leaves the default. */
const entriesOf = (config: unknown): (readonly [string, unknown])[] =>
  Object.entries(config ?? {}).map(([key, value]) => [key.toLowerCase(), value]);

function findTypeMismatch(config: unknown): string | undefined {
  if (typeof config !== 'object' || Array.isArray(config))
    return `${typeName(config)} into Go value of type embed.logRotationConfig`;
  for (const [key, value] of entriesOf(config)) {
    const type = Object.hasOwn(types, key) ? types[key as Key] : undefined;
    if (type === undefined || value === null || fits(value, type)) continue;
    const found = type === 'int' && typeof value === 'number' ? `number ${value}` : typeName(value);
    return `${found} into Go struct field logRotationConfig.Logger.${key} of type ${type}`;
  }
  return undefined;
}

function fits(value: unknown, type: (typeof types)[Key]): boolean {
  if (type === 'int') return Number.isSafeInteger(value);
  return typeof value === (type === 'bool' ? 'boolean' : 'string');
}

function typeName(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  return typeof value === 'boolean' ? 'bool' : typeof value;
}

/** Approximates Go's JSON syntax error. It matches exactly for truncated input and for input that is not JSON at all. */
function syntaxErrorText(json: string, { offset, reason }: InvalidJson): string {
  if (offset === undefined) return reason;
  const char = json.slice(offset).trimStart().charAt(0);
  if (char === '') return 'unexpected end of JSON input';
  return `invalid character ${char === "'" ? "'\\''" : `'${char}'`} looking for beginning of value`;
}
