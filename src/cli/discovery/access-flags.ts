/** The server's options for access to the discovery cluster, as flags of `quorate discovery`: without their prefix. */
import { shellWord } from '../../base/shell-word.js';
import type { CommandFlag, FlagValues } from '../command-tree.js';
import { duration } from '../server/options/value-types.js';
import { anyOption, type OptionName } from '../server/options.js';
import { type AccessOptions, accessOptions, withPassword } from '../server/settings/discovery.js';

const defaultEndpoint = '127.0.0.1:2379';
const flagOf = (name: OptionName): string => anyOption(name).flag.replace(/^discovery-/, '');

export const accessFlags: readonly CommandFlag[] = accessOptions.map((name) => {
  const { type, fallback, about } = anyOption(name);
  return {
    name: flagOf(name),
    type: type.boolean ? 'bool' : type === duration ? 'duration' : 'string',
    fallback: name === 'discoveryEndpoints' ? defaultEndpoint : type.print(fallback),
    help: about,
  };
});

/** The command line has already been checked. */
export function readAccess(flags: FlagValues): AccessOptions {
  const values = accessOptions.map((name) => {
    const { type, fallback } = anyOption(name);
    const read = type.parse(flags.get(flagOf(name)) ?? '', fallback);
    return [name, read.ok ? read.value : fallback];
  });
  return withPassword(Object.fromEntries(values) as AccessOptions);
}

/**
 * Returns the flags that give a member the same access, ready for a shell. Go members understand them too, except for
 * the server name and the signed token, which they read from their configuration file only.
 */
export function memberFlags(token: string, access: AccessOptions): string {
  const flags = [`--discovery-token=${token}`];
  for (const name of accessOptions) {
    const { flag, type, fallback } = anyOption(name);
    const value = type.print(access[name]);
    if (value !== type.print(fallback)) flags.push(`--${flag}=${value}`);
  }
  return flags.map(shellWord).join(' ');
}
