/**
 * Reads flags from the environment: `ETCDCTL_ENDPOINTS` or `QUORATECTL_ENDPOINTS` for `--endpoints`. Only flags that a
 * command inherits have variables, as in etcdctl.
 */
import { redacted, redactValue } from '../../base/text/redact.js';
import { normalizeValue, valueError } from '../command-flags.js';
import type { CommandFlag, FlagValues } from '../command-tree.js';
import { exitCode, Failure } from './failure.js';

const prefixes = ['QUORATECTL_', 'ETCDCTL_'] as const;
/** Variables that `watch` reads itself. */
const watchVariables = ['WATCH_KEY', 'WATCH_RANGE_END'];
/** `ETCDCTL_API=3` is ignored without a warning, because many scripts still set it. */
const isObsolete = (variable: string, value: string) => variable === 'ETCDCTL_API' && value === '3';

export type Environment = Readonly<Record<string, string | undefined>>;

const keyOf = (flag: string): string => flag.replaceAll('-', '_').toUpperCase();

/** Returns the names of the environment variables that are set for `flag`. The last one takes precedence. */
export const variablesOf = (environment: Environment, flag: string): readonly string[] =>
  prefixes
    .map((prefix) => prefix + keyOf(flag))
    .filter((name) => environment[name] !== undefined)
    .sort();

/**
 * Returns the flag values set by environment variables, and calls `warn` for variables that have no effect.
 *
 * Throws if a variable differs from its flag in `explicitValues` (the command line), because a stale exported variable
 * may point at the wrong cluster.
 */
export function readVariables(
  environment: Environment,
  flags: readonly CommandFlag[],
  explicitValues: FlagValues,
  warn: (text: string, variable: string) => void,
): FlagValues {
  const values = new Map<string, string>();
  const byVariable = new Map(flags.map((flag) => [keyOf(flag.name), flag]));
  const names = Object.keys(environment).filter((name) => prefixes.some((prefix) => name.startsWith(prefix)));
  // `QUORATECTL_` sorts after `ETCDCTL_`, so it takes precedence.
  for (const name of names.sort()) {
    const value = environment[name] ?? '';
    const key = name.slice(name.indexOf('_') + 1);
    const flag = byVariable.get(key);
    if (flag === undefined) {
      if (!watchVariables.includes(key) && !isObsolete(name, value))
        warn('unrecognized environment variable', `${name}=${value && redacted}`);
    } else if (explicitValues.has(flag.name)) {
      // Equal values are allowed, because suggested commands repeat the flags that variables may already set.
      if (explicitValues.get(flag.name) === (environment[`QUORATECTL_${key}`] || value)) continue;
      throw new Failure(
        `environment variable ${name} conflicts with --${flag.name}: unset one of them`,
        exitCode.error,
      );
    } else if (value !== '') {
      // The default may be what the variable was meant to prevent, such as a connection without TLS.
      const error = valueError(flag, value);
      if (error !== undefined) throw new Failure(`invalid environment variable ${name}: ${error}`, exitCode.error);
      values.set(flag.name, normalizeValue(flag, value));
    }
  }
  return values;
}

/** Formats the flags as environment variables, for `--debug`. Unlike etcdctl, it hides passwords. */
export function variablesText(flags: readonly CommandFlag[], values: FlagValues): string {
  const lines = flags.map(({ name, type }) => {
    const value = redactValue(name, values.get(name) ?? '');
    return `ETCDCTL_${keyOf(name)}=${type === 'strings' ? `[${value}]` : value}\n`;
  });
  return lines.sort().join('');
}
