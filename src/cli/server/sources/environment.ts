/**
 * Reads `ETCD_*` and `QUORATE_*` variables. Each sets the option of its flag, unless the flag itself was given.
 *
 * Two variables for one option, or a variable next to its own flag, are rejected, because one of the two would be
 * ignored silently.
 */

import { quote } from '../../../base/text/go-text.js';
import { redacted, redactValue } from '../../../base/text/redact.js';
import { oldFlags } from '../options/old-options.js';
import {
  anyOption,
  environmentNames,
  environmentPrefixOf,
  ignoredFlags,
  type OptionName,
  optionNames,
} from '../options.js';
import type { Note } from '../validation/note.js';
import type { GivenOptions } from './given-options.js';
import { hintFor, suggestVariable } from './hints.js';

export type Environment = Readonly<Record<string, string | undefined>>;

export type EnvironmentResult = {
  readonly notes: readonly Note[];
  /** Fatal errors for variables that conflict with a flag or another variable. */
  readonly conflicts: readonly Note[];
  /** The values that could not be parsed. */
  readonly errors: readonly VariableError[];
};

type VariableError = {
  readonly why: string;
  readonly suggestion?: string | undefined;
  readonly hint?: string | undefined;
};

type KnownFlag = { readonly flag: string; readonly option: OptionName | undefined };

/** Sorted by name, because Go visits flags in this order. */
const knownFlags: readonly KnownFlag[] = [
  ...optionNames.map((option) => ({ flag: anyOption(option).flag, option })),
  ...[...oldFlags.keys(), ...ignoredFlags, 'config-file'].map((flag) => ({ flag, option: undefined })),
].sort((a, b) => (a.flag < b.flag ? -1 : 1));

/** Returns a flag's non-empty environment variables. */
const nonEmptyVars = (environment: Environment, flag: string): readonly string[] =>
  environmentNames(flag).filter((variable) => environment[variable]);

/** Returns the path in `ETCD_CONFIG_FILE` or `QUORATE_CONFIG_FILE`, if there is one. */
export function configFileIn(environment: Environment): string | undefined {
  const [variable = ''] = nonEmptyVars(environment, 'config-file');
  return environment[variable];
}

/** Adds the options from the environment to `given`, which holds those of the command line. */
export function readEnvironment(environment: Environment, given: GivenOptions): EnvironmentResult {
  const notes: Note[] = [];
  const flagged = new Set(given.flags.flatMap(environmentNames));
  const used = new Set<string>();
  const conflicts: Note[] = [];
  const errors: VariableError[] = [];
  // Ignore the version variables, which images and build scripts set for other purposes.
  for (const key of nonEmptyVars(environment, 'version')) {
    const fields = { key, value: environment[key] ?? '' };
    notes.push({ level: 'warn', msg: 'cannot set special environment variable', fields });
    used.add(key);
  }
  // Tolerate a conflict here, because scripts export this variable from `member add` and may also set the limit.
  const maxLearners = 'ETCD_MAX_LEARNERS';
  if (environment[maxLearners] && (flagged.has(maxLearners) || nonEmptyVars(environment, 'max-learners').length > 1)) {
    const fields = { 'environment-variable': `${maxLearners}=${environment[maxLearners]}` };
    notes.push({ level: 'warn', msg: 'ignored an environment variable, because its option is also set', fields });
    used.add(maxLearners);
  }
  for (const { flag, option } of knownFlags) {
    const [variable, other] = nonEmptyVars(environment, flag).filter((each) => !used.has(each));
    if (variable === undefined || flagged.has(variable)) continue;
    if (other !== undefined) {
      conflicts.push(bothSet(variable, other));
      used.add(other);
    }
    const value = environment[variable] ?? '';
    used.add(variable);
    const old = oldFlags.get(flag);
    const read =
      option === undefined ? old && given.readOld(old, value, variable) : given.read(option, value, variable);
    if (read?.ok === false) {
      errors.push({
        why: `invalid value ${quote(redactValue(variable, value))} for ${variable}: ${read.why}`,
        suggestion: read.suggestion,
        hint: hintFor(flag, (option === undefined ? old : anyOption(option))?.type, value),
      });
      continue;
    }
    const fields = { 'variable-name': variable, 'variable-value': redactValue(variable, value) };
    notes.push({ level: 'info', msg: 'recognized and used environment variable', fields });
  }
  for (const [variable, value] of Object.entries(environment)) {
    if (used.has(variable)) continue;
    if (flagged.has(variable))
      conflicts.push({ level: 'fatal', msg: shadowedMsg, fields: { 'environment-variable': variable } });
    else if (environmentPrefixOf(variable) !== undefined) notes.push(unrecognized(variable, value));
  }
  return { notes, conflicts, errors };
}

/** Warns about an unknown variable. Its value may be a password, so it is shown only if the name resembles an option. */
function unrecognized(variable: string, value = ''): Note {
  const suggestion = suggestVariable(variable);
  const shown =
    suggestion === undefined && value !== '' ? redacted : redactValue(suggestion ?? '', redactValue(variable, value));
  const fields = { 'environment-variable': `${variable}=${shown}`, 'did-you-mean': suggestion };
  return { level: 'warn', msg: 'unrecognized environment variable', fields };
}

const bothSet = (...variables: readonly string[]): Note => ({
  level: 'fatal',
  msg: 'two environment variables set the same option; unset one of them',
  fields: { 'environment-variables': variables },
});

const shadowedMsg =
  'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))';
