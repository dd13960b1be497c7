/**
 * The table of all server options. Flags, `ETCD_*` and `QUORATE_*` variables, the configuration file, `--help`, the page
 * `docs/reference/flags.md` and the type `Config` are all derived from it. `validate.ts` checks relations between options.
 */

import { backup } from './options/backup.js';
import { clustering } from './options/clustering.js';
import { member } from './options/member.js';
import { features, logging, monitoring, recovery, tracing, unsafe } from './options/operation.js';
import type { Option } from './options/option.js';
import { proxy } from './options/proxy.js';
import { replacement } from './options/replacement.js';
import { auth, security } from './options/security.js';

/** Groups for `--help` and `docs/reference/flags.md`. */
export const optionGroups = {
  Member: member,
  Clustering: clustering,
  'Replacing a lost member': replacement,
  Proxy: proxy,
  Security: security,
  Auth: auth,
  'Profiling and Monitoring': monitoring,
  Logging: logging,
  'Distributed tracing': tracing,
  Features: features,
  Backups: backup,
  Recovery: recovery,
  'Unsafe features': unsafe,
} as const;

export const options = {
  ...member,
  ...clustering,
  ...replacement,
  ...proxy,
  ...security,
  ...auth,
  ...monitoring,
  ...logging,
  ...tracing,
  ...features,
  ...backup,
  ...recovery,
  ...unsafe,
};

export type OptionName = keyof typeof options;
/** The effective configuration. Durations are in milliseconds, and URL lists are sorted and deduplicated. */
export type Config = { readonly [Name in OptionName]: (typeof options)[Name] extends Option<infer T> ? T : never };

export const optionNames = Object.keys(options) as OptionName[];
/** Returns an option with its value type erased, for code that iterates over the table. */
export const anyOption = (name: OptionName): Option<unknown> => options[name] as Option<unknown>;

/** Flags of earlier versions. They are parsed as booleans and ignored. */
export const ignoredFlags: readonly string[] = [
  'cluster-active-size',
  'cluster-remove-delay',
  'cluster-sync-interval',
  'config',
  'force',
  'max-result-buffer',
  'max-retry-attempts',
  'peer-heartbeat-interval',
  'peer-election-timeout',
  'retry-interval',
  'snapshot',
  'v',
  'vv',
  'test.coverprofile',
  'test.outputdir',
];

export const deprecatedFlags: Readonly<Record<string, string>> = {
  'max-snapshots': '--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.',
  'v2-deprecation':
    '--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.',
};

export function defaultConfig(): Config {
  return Object.fromEntries(optionNames.map((name) => [name, options[name].fallback])) as unknown as Config;
}

/** An option can be set by a variable with either prefix. */
export const environmentPrefixes = ['ETCD_', 'QUORATE_'] as const;

export const environmentPrefixOf = (variable: string): string | undefined =>
  environmentPrefixes.find((prefix) => variable.startsWith(prefix));

/** `listen-client-urls` -> `ETCD_LISTEN_CLIENT_URLS`. */
export function environmentName(flag: string, prefix: string = environmentPrefixes[0]): string {
  return prefix + flag.toUpperCase().replaceAll('-', '_');
}

export const environmentNames = (flag: string): readonly string[] =>
  environmentPrefixes.map((prefix) => environmentName(flag, prefix));
