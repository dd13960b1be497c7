/**
 * Reads the configuration file, which is YAML or JSON and replaces flags and environment completely.
 *
 * Keys match case-insensitively. A value of the wrong type is rejected with the error of Go's JSON decoder. An unknown
 * key has no effect, as in etcd, but is logged.
 */

import { closestName } from '../../../base/text/closest-name.js';
import { type Parsed, parsed, parseFailure } from '../../../base/text/go-text.js';
import { hiddenSpaceHint } from '../../value-hints.js';
import { type OldOption, oldOptions } from '../options/old-options.js';
import type { Option } from '../options/option.js';
import { jsonKind } from '../options/value-types.js';
import { anyOption, type OptionName, optionNames } from '../options.js';
import { GivenOptions } from '../sources/given-options.js';
import { hintForFile } from '../sources/hints.js';
import type { Note } from '../validation/note.js';
import { foldCase, getIgnoringCase, goFieldKeys, unsupportedFields } from './config-keys.js';
import { readYamlTable, unmarshalErrorPrefix } from './yaml-table.js';
import { isTable, type Table } from './yaml-values.js';

/** An error in the configuration file. `exitCode` is set only where etcd uses a special exit code. */
export type FileError = {
  readonly ok: false;
  readonly why: string;
  readonly suggestion?: string | undefined;
  readonly hint?: string | undefined;
  readonly stderrOnly?: boolean;
  readonly exitCode?: number;
};
type FileSettings = {
  readonly given: GivenOptions;
  /** The file's top-level keys. */
  readonly keys: ReadonlySet<string>;
  readonly notes: readonly Note[];
};
export type FileResult =
  | ({ readonly ok: true } & FileSettings)
  | (FileError & {
      /** Any further errors. etcd reports only the first. */
      readonly more: readonly FileError[];
      /** The settings that are valid. Undefined if the file is not valid YAML. */
      readonly partial?: FileSettings;
    });

/** The Go type of each nested section, for error messages. */
const groupTypes: Readonly<Record<string, string>> = {
  'socket-options': 'transport.SocketOpts',
  'client-transport-security': 'embed.securityConfig',
  'peer-transport-security': 'embed.securityConfig',
  'discovery-config': 'v3discovery.DiscoveryConfig',
  'discovery-config.client': 'clientv3.ConfigSpec',
  'discovery-config.client.secure': 'clientv3.SecureConfig',
  'discovery-config.client.auth': 'clientv3.AuthConfig',
};

/** Sorted by key, to report the same first error as etcd. */
const sortedNames = [...optionNames].sort((a, b) =>
  (anyOption(a).fileKey ?? '') < (anyOption(b).fileKey ?? '') ? -1 : 1,
);
const knownKeys: readonly string[] = [
  ...optionNames.flatMap((name) => anyOption(name).fileKey ?? []),
  ...Object.keys(groupTypes),
  ...oldOptions.flatMap(({ fileKeys }) => fileKeys),
];
const goKeys = Object.values(goFieldKeys).flatMap((path) => [path, path.replace(/\..*/, '')]);

/** Parses a configuration file. `path` is recorded as the origin of its options. */
export function readConfigFile(content: string, path: string): FileResult {
  const notes: Note[] = [];
  const root = readYamlTable(content, notes);
  if (!root.ok) return { ...root, hint: hiddenSpaceIn(content), more: [] };
  const given = new GivenOptions();
  const errors: readonly FileError[] = [
    ...unsupportedFields(root.value).map((field) =>
      parseFailure(`${field} is an internal field name of etcd: use a documented key instead`),
    ),
    ...sortedNames.flatMap((name) => readOption(root.value, name, given, path) ?? []),
    ...oldOptions.flatMap((old) => old.fileKeys.flatMap((key) => readOld(root.value, old, key, given, path) ?? [])),
  ];
  notes.push(...unknownKeys(root.value, '').map(unrecognized), ...respelledKeys(root.value));
  const partial = { given, keys: new Set(Object.keys(root.value)), notes };
  // Deduplicate, because a malformed section yields the same error for each of its keys.
  const [first, ...more] = new Map(errors.map((cause) => [cause.why, cause])).values();
  return first === undefined ? { ok: true, ...partial } : { ...first, more, partial };
}

function hiddenSpaceIn(content: string): string | undefined {
  const hints = content.split(/\r\n?|\n/).map((line) => hiddenSpaceHint(line.replace(/#.*/, '')));
  const at = hints.findIndex((hint) => hint !== undefined);
  return at < 0 ? undefined : `see line ${at + 1}: ${hints[at]}`;
}

function readOption(root: Table, name: OptionName, given: GivenOptions, path: string): FileError | undefined {
  const option = anyOption(name);
  if (option.fileKey === undefined) return undefined;
  const found = settingAt(root, option.fileKey);
  if (!found.ok) return found;
  if (found.value === undefined || found.value === null) return undefined;
  // For lists that are written as strings, etcd treats an empty string as unset.
  if (option.type.textInFile && found.value === '') return undefined;
  const value = option.type.fromFile(found.value, option.fallback);
  if (value.ok) given.set(name, value.value, path, typeof found.value === 'string' ? found.value : undefined);
  else given.invalid.push(name);
  return value.ok ? undefined : valueError(option, found.value, value);
}

function readOld(
  root: Table,
  option: OldOption,
  key: string,
  given: GivenOptions,
  path: string,
): FileError | undefined {
  const found = getIgnoringCase(root, key);
  if (found === undefined || found === null) return undefined;
  const value = option.type.fromFile(found, undefined);
  if (!value.ok) return valueError({ flag: key, fileKey: key, type: option.type }, found, value);
  given.setOld({ option, value: value.value, origin: path, key });
  return undefined;
}

/** Returns the paths of unrecognized keys that have a value. */
function unknownKeys(table: Table, prefix: string): readonly string[] {
  return Object.entries(table).flatMap(([key, value]) => {
    const path = prefix + foldCase(key);
    if (value === null) return [];
    if (!knownKeys.includes(path) && !goKeys.includes(path)) return [prefix + key];
    return isTable(value) ? unknownKeys(value, `${path}.`) : [];
  });
}

/** Warns about keys that differ only in case, which YAML does not count as duplicates. */
function respelledKeys(table: Table): readonly Note[] {
  const seen = new Set<string>();
  return Object.entries(table).flatMap(([key, value]): readonly Note[] => {
    const msg = 'the configuration file has a key in two spellings; only one may be used';
    if (seen.has(foldCase(key))) return [{ level: 'warn', msg, fields: { key } }];
    seen.add(foldCase(key));
    return isTable(value) ? respelledKeys(value) : [];
  });
}

const unrecognized = (key: string): Note => ({
  level: 'warn',
  msg: 'unrecognized key in the configuration file',
  fields: {
    key,
    'did-you-mean': closestName(key, knownKeys),
    ...(hiddenSpaceHint(key) && { hint: hiddenSpaceHint(key) }),
  },
});

function settingAt(root: Table, fileKey: string): Parsed<unknown> {
  const found = lookUp(root, fileKey);
  const goKey = goFieldKeys[fileKey];
  return found.ok && !found.value && goKey !== undefined ? lookUp(root, goKey) : found;
}

/** Returns the value at a dotted path, or undefined if there is none. */
function lookUp(root: Table, path: string): Parsed<unknown> {
  let value: unknown = root;
  const walked: string[] = [];
  for (const key of path.split('.')) {
    if (value === undefined || value === null) return parsed(undefined);
    if (!isTable(value)) {
      const group = walked.join('.');
      const owner = group.includes('transport-security') ? 'configYAML.configJSON' : 'configYAML.Config';
      return parseFailure(
        `${unmarshalErrorPrefix} ${jsonKind(value)} into Go struct field ${owner}.${group} of type ${groupTypes[group] ?? 'transport.TLSInfo'}`,
      );
    }
    value = getIgnoringCase(value, key);
    walked.push(key);
  }
  return parsed(value);
}

type OptionInfo = Pick<Option<unknown>, 'flag' | 'fileKey' | 'type'>;

/** Formats an invalid value as etcd does. For a type mismatch, `cause.why` is only the type, such as `string`. */
function valueError(option: OptionInfo, value: unknown, cause: FileError): FileError {
  const { fileKey: key = '', type } = option;
  if (type.textInFile && typeof value === 'string') return textError(option, cause);
  const goType = type.goType.replace('[]', Array.isArray(value) ? '' : '[]');
  const why = `${unmarshalErrorPrefix} ${cause.why} into Go struct field ${goStructPath(option)}.${key} of type ${goType}`;
  return { ok: false, why, hint: hintForFile(option.flag, type, value) };
}

/** Returns the path of the Go struct that holds the key, for error messages. */
function goStructPath({ fileKey: key = '', flag, type }: OptionInfo): string {
  const group = groupTypes[key.slice(0, Math.max(key.lastIndexOf('.'), 0))];
  // Unlike the other URL lists, `listen-metrics-urls` is a field of etcd's main struct.
  const isText = type.textInFile && flag !== 'listen-metrics-urls';
  if (group === undefined) return isText ? 'configYAML.configJSON' : 'configYAML.Config';
  const struct = group.replace(/^.*\./, '');
  return `${struct}.${struct === 'securityConfig' ? 'configJSON' : 'Config'}`;
}

function textError({ flag }: OptionInfo, cause: FileError): FileError {
  if (flag === 'feature-gates') return cause;
  if (flag === 'cors') {
    return { ok: false, why: `panic: new UniqueURLs should never fail: ${cause.why}`, stderrOnly: true, exitCode: 2 };
  }
  // etcd mistakenly reports invalid advertised client URLs as peer URLs, and we match it.
  const label = flag === 'advertise-client-urls' ? 'advertise-peer-urls' : flag;
  return { ok: false, why: `unexpected error setting up ${label}: ${cause.why}`, stderrOnly: true, exitCode: 1 };
}
