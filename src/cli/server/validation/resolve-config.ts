/**
 * Reads the command line, the environment and the configuration file, and finds everything that is wrong with them.
 *
 * etcd stops at its first error. This module collects all of them in etcd's order, so that the first error matches
 * etcd's. It is pure: the caller passes in everything that it reads.
 */

import { quote } from '../../../base/text/go-text.js';
import type { LogSettings } from '../../../host/logging/open-logger.js';
import { type FileError, readConfigFile } from '../config-file/config-file.js';
import { anyOption, type Config, defaultConfig, deprecatedFlags, type OptionName } from '../options.js';
import { readLogSettings } from '../settings/log-settings.js';
import { type CommandLine, parseCommandLine } from '../sources/command-line.js';
import { configFileIn, type Environment, readEnvironment } from '../sources/environment.js';
import type { GivenOptions } from '../sources/given-options.js';
import { addImageDefaults, type ImageDefaults } from '../sources/image-defaults.js';
import { oldOptionsWarning, type Translation, translate } from '../sources/translate.js';
import { deriveDefaults, raiseRaftTimeouts } from './derive.js';
import { type ListDirectory, leftoverErrors } from './leftovers.js';
import { type Note, noteText } from './note.js';
import { disableUnsupportedOptions, type Runtime, unsupportedOptionError } from './runtime-limits.js';
import { validationErrors } from './validate.js';

export type Inputs = Runtime & {
  /** The full command line, including the program name. */
  readonly argv: readonly string[];
  readonly environment: Environment;
  readonly readFile: (path: string) => FileContent;
  /** Undefined if the member's directories are on another machine. */
  readonly listDirectory?: ListDirectory;
  readonly defaultHost: string | undefined;
  readonly imageDefaults?: ImageDefaults | undefined;
};
export type FileContent =
  { readonly ok: true; readonly content: string } | { readonly ok: false; readonly why: string };

export type Problem = {
  readonly why: string;
  /** A suggested correction for an unknown name. */
  readonly suggestion?: string | undefined;
  /** What was expected instead of a wrong value. */
  readonly hint?: string | undefined;
} & Report;

/** How etcd would report this problem if it were the first one. */
type Report =
  | { readonly report: 'usage' | 'failedToVerify' | 'impossible' }
  | { readonly report: 'stderr'; readonly exitCode: number }
  | { readonly report: 'fatal'; readonly note: Note };

export class Resolution {
  readonly problems: Problem[] = [];
  /** All notes. `early` and `late` hold only those to be logged, which stop at the first problem. */
  readonly notes: Note[] = [];
  /** Notes to log with the default log settings. */
  readonly early: Note[] = [];
  /** Notes to log with the `logging` settings, if those are set. */
  readonly late: Note[] = [];
  logging: LogSettings | undefined;
  translations: readonly Translation[] = [];
  /** The final configuration, if there are no problems. `derived` holds the notes to log after the "Running" line. */
  resolved: { config: Config; origins: ReadonlyMap<OptionName, string>; derived: readonly Note[] } | undefined;
  /** The options that could be parsed, even if there are problems. */
  config: Config | undefined;

  note(when: 'early' | 'late', notes: readonly Note[]): void {
    this.notes.push(...notes);
    if (this.problems.length === 0) this[when].push(...notes);
  }

  reject(why: string, suggestion?: string): void {
    this.problems.push({ report: 'failedToVerify', why, suggestion });
  }
}

type ParsedFlags = Exclude<CommandLine, { readonly kind: 'help' }>;

export function resolveConfig(inputs: Inputs, line: ParsedFlags): Resolution {
  const result = new Resolution();
  const configFile = collectFlagErrors(line, inputs.argv.length - 1, result);
  const path = configFile || configFileIn(inputs.environment);
  if (path) resolveFile(inputs, path, result);
  else resolveFlags(inputs, line.given, result);
  return result;
}

/** Collects errors past stray arguments, where Go's parser would stop. Returns the value of `--config-file`. */
function collectFlagErrors(first: ParsedFlags, argumentCount: number, result: Resolution): string {
  let configFile = '';
  for (let line: CommandLine = first; line.kind !== 'help'; line = parseCommandLine(line.rest, first.given)) {
    configFile = line.configFile || configFile;
    for (const { message, ...advice } of line.errors)
      result.problems.push({ report: 'usage', why: message, ...advice });
    if (line.stray === undefined) break;
    // A stray argument may be part of an unquoted password, so print it only if etcd would or if it is a boolean.
    if ((line === first && line.errors.length === 0) || line.suggestion !== undefined)
      result.reject(`${quote(line.stray)} is not a valid flag`, line.suggestion);
    else result.reject(`argument ${argumentCount - line.rest.length} is not a valid flag`);
  }
  return configFile;
}

function resolveFlags(inputs: Inputs, given: GivenOptions, result: Resolution): void {
  const { notes, conflicts, errors } = readEnvironment(inputs.environment, given);
  result.note('early', notes);
  for (const note of conflicts) result.problems.push({ report: 'fatal', why: noteText(note), note });
  // Reverse the errors, because etcd reports the last one.
  for (const error of [...errors].reverse()) result.problems.push({ report: 'failedToVerify', ...error });
  const keys = new Set(given.flags);
  if (inputs.imageDefaults !== undefined) addImageDefaults(given, inputs.imageDefaults);
  const read = translateConfig(given, result);
  const isDiscovering = read.discoverySrvName !== '' || usesDiscovery(read);
  const config = {
    ...read,
    advertiseClientUrls:
      given.has('listenClientUrls') && !given.has('advertiseClientUrls') ? [] : read.advertiseClientUrls,
    initialCluster: isDiscovering && !given.has('initialCluster') ? '' : read.initialCluster,
  };
  checkConfig(inputs, config, { given, keys, fileNotes: [] }, result);
}

function resolveFile(inputs: Inputs, path: string, result: Resolution): void {
  const content = inputs.readFile(path);
  if (!content.ok) return result.reject(content.why);
  const file = readConfigFile(content.content, path);
  if (!file.ok) result.problems.push(...[file, ...file.more].map(fileProblem));
  const partial = file.ok ? file : file.partial;
  if (partial === undefined) return;
  const { given, keys, notes } = partial;
  if (inputs.imageDefaults !== undefined) addImageDefaults(given, inputs.imageDefaults);
  const read = translateConfig(given, result);
  const defaults = defaultConfig();
  const config = {
    ...read,
    initialCluster: usesDiscovery(read) && read.initialCluster === defaults.initialCluster ? '' : read.initialCluster,
    initialClusterState: read.initialClusterState || defaults.initialClusterState,
    selfSignedCertValidity: read.selfSignedCertValidity || defaults.selfSignedCertValidity,
  };
  const fileNotes: Note[] = [...notes, { level: 'info', msg: fileLoadedMsg, fields: { path } }];
  checkConfig(inputs, config, { given, keys, fileNotes }, result);
}

const fileProblem = ({ why, suggestion, hint, stderrOnly, exitCode = 1 }: FileError): Problem =>
  stderrOnly === true ? { report: 'stderr', why, exitCode } : { report: 'failedToVerify', why, suggestion, hint };

/** Returns the configuration after translating old option names. */
function translateConfig(given: GivenOptions, result: Resolution): Config {
  const { translations, errors } = translate(given);
  result.translations = translations;
  for (const why of errors) result.reject(why);
  const notes: Note[] = [];
  const config = raiseRaftTimeouts(given.config, notes);
  result.note('early', notes);
  // With `--discovery`, the fallback defaults to `proxy`, as in the etcd versions that supported that flag.
  const hasOldDefault = config.discovery !== '' && !given.has('discoveryFallback');
  return hasOldDefault ? { ...config, discoveryFallback: 'proxy' } : config;
}

const usesDiscovery = ({ discovery, discoverySrv, discoveryEndpoints }: Config): boolean =>
  discovery !== '' || discoverySrv !== '' || discoveryEndpoints.length > 0;

type Source = {
  readonly given: GivenOptions;
  /** Names of the flags or file keys that were set, for the warnings about deprecated ones. */
  readonly keys: ReadonlySet<string>;
  /** The notes of the configuration file, if there is one. They are logged only if the options are valid. */
  readonly fileNotes: readonly Note[];
};

function checkConfig(inputs: Inputs, config: Config, { given, keys, fileNotes }: Source, result: Resolution): void {
  result.config = config;
  const log = readLogSettings(config);
  if (log.kind === 'panic') result.problems.push({ report: 'stderr', why: log.message, exitCode: 2 });
  else if (log.kind === 'refused') result.reject(log.reason);
  else if (result.problems.length === 0) result.logging = log.settings;
  const isFirst = result.problems.length === 0;
  checkRelations(config, given, result);
  if (inputs.listDirectory !== undefined) {
    const notes: Note[] = [];
    for (const why of leftoverErrors(config, given.origins, inputs.listDirectory, notes)) result.reject(why);
    result.note('late', notes);
  }
  result.note('late', [...fileNotes, ...oldOptionsWarning(result.translations)]);
  const deprecated = deprecations(keys);
  // etcd warns about deprecated flags even if their values are invalid.
  if (isFirst && fileNotes.length === 0 && result.problems.length > 0) result.late.push(...deprecated);
  result.note('late', deprecated);
  const unsupported = unsupportedOptionError(config, given.origins);
  if (unsupported !== undefined) result.problems.push({ report: 'impossible', why: unsupported });
  const derived: Note[] = [];
  const supported = disableUnsupportedOptions(config, inputs, derived);
  if (result.problems.length === 0) {
    const resolved = deriveDefaults(supported, inputs.defaultHost, derived);
    const warningUnaryMs = resolved.warningUnaryMs || 300;
    result.resolved = { config: { ...resolved, warningUnaryMs }, origins: given.origins, derived };
  }
  result.notes.push(...derived);
}

function checkRelations(config: Config, given: GivenOptions, result: Resolution): void {
  // Options that failed to parse have their defaults, so further errors about them would be misleading.
  const invalid = given.invalid.map((name) => `--${anyOption(name).flag}`);
  const notes: Note[] = [];
  for (const why of validationErrors(config, notes)) {
    result.note('late', notes.splice(0));
    if (!invalid.some((flag) => why.includes(flag))) result.reject(why);
  }
  result.note('late', notes);
}

function deprecations(keys: ReadonlySet<string>): readonly Note[] {
  return Object.entries(deprecatedFlags)
    .filter(([flag]) => keys.has(flag))
    .map(([, msg]) => ({ level: 'warn', msg }));
}

const fileLoadedMsg =
  'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided';
