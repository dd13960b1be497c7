/**
 * Reads the command line, the environment and the configuration file, and finds everything that is wrong with them.
 *
 * etcd stops at its first error. This module goes on, and lists the problems in etcd's order, so the first one is etcd's.
 * It is pure: the caller passes in everything that it reads.
 */
import { quote } from '../../../base/go-text.js';
import type { LogSettings } from '../../../host/logging/open-logger.js';
import { type FileRefusal, readConfigFile } from '../config-file/config-file.js';
import { anyOption, type Config, defaultConfig, deprecatedFlags, type OptionName } from '../options.js';
import { readLogSettings } from '../settings/log-settings.js';
import { type CommandLine, parseCommandLine } from '../sources/command-line.js';
import { configFileIn, type Environment, readEnvironment } from '../sources/environment.js';
import type { GivenOptions } from '../sources/given-options.js';
import { addImageDefaults, type ImageDefaults } from '../sources/image-defaults.js';
import { oldOptionsWarning, type Translation, translate } from '../sources/translate.js';
import { derive, raiseRaftTimeouts } from './derive.js';
import { type Note, noteText } from './note.js';
import { disableUnsupportedOptions, type Runtime, unsupportedOptionError } from './runtime-limits.js';
import { validationErrors } from './validate.js';

export type Inputs = Runtime & {
  /** The full command line, including the program name. */
  readonly argv: readonly string[];
  readonly environment: Environment;
  readonly readFile: (path: string) => FileContent;
  readonly defaultHost: string | undefined;
  readonly imageDefaults?: ImageDefaults | undefined;
};
export type FileContent =
  | { readonly ok: true; readonly content: string }
  | { readonly ok: false; readonly why: string };

export type Problem = {
  readonly why: string;
  /** A suggested correction for an unknown name. */
  readonly meant?: string | undefined;
  /** What was expected instead of a wrong value. */
  readonly hint?: string | undefined;
} & Report;

/** How etcd would report this problem if it were the first one. */
type Report =
  | { readonly report: 'usage' | 'failedToVerify' | 'impossible' }
  | { readonly report: 'stderr'; readonly exitCode: number }
  | { readonly report: 'fatal'; readonly note: Note };

export class Findings {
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
  settled: { config: Config; origins: ReadonlyMap<OptionName, string>; derived: readonly Note[] } | undefined;
  /** The options that could be parsed, even if there are problems. */
  config: Config | undefined;

  note(when: 'early' | 'late', notes: readonly Note[]): void {
    this.notes.push(...notes);
    if (this.problems.length === 0) this[when].push(...notes);
  }

  refuse(why: string, meant?: string): void {
    this.problems.push({ report: 'failedToVerify', why, meant });
  }
}

type Line = Exclude<CommandLine, { readonly kind: 'help' }>;

export function examine(inputs: Inputs, line: Line): Findings {
  const found = new Findings();
  const configFile = readToEnd(line, inputs.argv.length - 1, found);
  const path = configFile || configFileIn(inputs.environment);
  if (path) examineFile(inputs, path, found);
  else examineFlags(inputs, line.given, found);
  return found;
}

/** Collects errors past stray arguments, where Go's parser would stop. Returns the value of `--config-file`. */
function readToEnd(first: Line, argumentCount: number, found: Findings): string {
  let configFile = '';
  for (let line: CommandLine = first; line.kind !== 'help'; line = parseCommandLine(line.rest, first.given)) {
    configFile = line.configFile || configFile;
    for (const { message, ...advice } of line.faults) found.problems.push({ report: 'usage', why: message, ...advice });
    if (line.stray === undefined) break;
    // A stray argument may be part of an unquoted password, so print it only if etcd would or if it is a boolean.
    if ((line === first && line.faults.length === 0) || line.meant !== undefined)
      found.refuse(`${quote(line.stray)} is not a valid flag`, line.meant);
    else found.refuse(`argument ${argumentCount - line.rest.length} is not a valid flag`);
  }
  return configFile;
}

function examineFlags(inputs: Inputs, given: GivenOptions, found: Findings): void {
  const { notes, conflicts, errors } = readEnvironment(inputs.environment, given);
  found.note('early', notes);
  for (const note of conflicts) found.problems.push({ report: 'fatal', why: noteText(note), note });
  // Reverse the errors, because etcd reports the last one.
  for (const error of [...errors].reverse()) found.problems.push({ report: 'failedToVerify', ...error });
  const keys = new Set(given.flags);
  if (inputs.imageDefaults !== undefined) addImageDefaults(given, inputs.imageDefaults);
  const read = translated(given, found);
  const searching = read.discoverySrvName !== '' || isSearching(read);
  const config = {
    ...read,
    advertiseClientUrls:
      given.has('listenClientUrls') && !given.has('advertiseClientUrls') ? [] : read.advertiseClientUrls,
    initialCluster: searching && !given.has('initialCluster') ? '' : read.initialCluster,
  };
  checkConfig(inputs, config, { given, keys, loaded: [] }, found);
}

function examineFile(inputs: Inputs, path: string, found: Findings): void {
  const content = inputs.readFile(path);
  if (!content.ok) return found.refuse(content.why);
  const file = readConfigFile(content.content, path);
  if (!file.ok) found.problems.push(...[file, ...file.more].map(fileProblem));
  const readable = file.ok ? file : file.readable;
  if (readable === undefined) return;
  const { given, keys, notes } = readable;
  if (inputs.imageDefaults !== undefined) addImageDefaults(given, inputs.imageDefaults);
  const read = translated(given, found);
  const defaults = defaultConfig();
  const config = {
    ...read,
    initialCluster: isSearching(read) && read.initialCluster === defaults.initialCluster ? '' : read.initialCluster,
    initialClusterState: read.initialClusterState || defaults.initialClusterState,
    selfSignedCertValidity: read.selfSignedCertValidity || defaults.selfSignedCertValidity,
  };
  const loaded: Note[] = [...notes, { level: 'info', msg: fileLoaded, fields: { path } }];
  checkConfig(inputs, config, { given, keys, loaded }, found);
}

const fileProblem = ({ why, meant, hint, stderrOnly, exitCode = 1 }: FileRefusal): Problem =>
  stderrOnly === true ? { report: 'stderr', why, exitCode } : { report: 'failedToVerify', why, meant, hint };

/** Returns the configuration after translating old option names. */
function translated(given: GivenOptions, found: Findings): Config {
  const { translations, errors } = translate(given);
  found.translations = translations;
  for (const why of errors) found.refuse(why);
  const notes: Note[] = [];
  const config = raiseRaftTimeouts(given.config, notes);
  found.note('early', notes);
  // With `--discovery`, the fallback defaults to `proxy`, as in the etcd versions that supported that flag.
  const hasOldDefault = config.discovery !== '' && !given.has('discoveryFallback');
  return hasOldDefault ? { ...config, discoveryFallback: 'proxy' } : config;
}

const isSearching = ({ discovery, discoverySrv, discoveryEndpoints }: Config): boolean =>
  discovery !== '' || discoverySrv !== '' || discoveryEndpoints.length > 0;

type Read = {
  readonly given: GivenOptions;
  /** Names of the flags or file keys that were set, for the warnings about deprecated ones. */
  readonly keys: ReadonlySet<string>;
  /** The notes of the configuration file, if there is one. They are logged only if the options are valid. */
  readonly loaded: readonly Note[];
};

function checkConfig(inputs: Inputs, config: Config, { given, keys, loaded }: Read, found: Findings): void {
  found.config = config;
  const log = readLogSettings(config);
  if (log.kind === 'panic') found.problems.push({ report: 'stderr', why: log.message, exitCode: 2 });
  else if (log.kind === 'refused') found.refuse(log.why);
  else if (found.problems.length === 0) found.logging = log.settings;
  const isFirst = found.problems.length === 0;
  checkRelations(config, given, found);
  found.note('late', [...loaded, ...oldOptionsWarning(found.translations)]);
  const deprecated = deprecations(keys);
  // etcd warns about deprecated flags even if their values are invalid.
  if (isFirst && loaded.length === 0 && found.problems.length > 0) found.late.push(...deprecated);
  found.note('late', deprecated);
  const missing = unsupportedOptionError(config, given.origins);
  if (missing !== undefined) found.problems.push({ report: 'impossible', why: missing });
  const derived: Note[] = [];
  const possible = disableUnsupportedOptions(config, inputs, derived);
  if (found.problems.length === 0) {
    const settled = derive(possible, inputs.defaultHost, derived);
    const warningUnaryMs = settled.warningUnaryMs || 300;
    found.settled = { config: { ...settled, warningUnaryMs }, origins: given.origins, derived };
  }
  found.notes.push(...derived);
}

function checkRelations(config: Config, given: GivenOptions, found: Findings): void {
  // Options that failed to parse have their defaults, so further errors about them would be misleading.
  const unread = given.unread.map((name) => `--${anyOption(name).flag}`);
  const notes: Note[] = [];
  for (const why of validationErrors(config, notes)) {
    found.note('late', notes.splice(0));
    if (!unread.some((flag) => why.includes(flag))) found.refuse(why);
  }
  found.note('late', notes);
}

function deprecations(keys: ReadonlySet<string>): readonly Note[] {
  return Object.entries(deprecatedFlags)
    .filter(([flag]) => keys.has(flag))
    .map(([, msg]) => ({ level: 'warn', msg }));
}

const fileLoaded =
  'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided';
