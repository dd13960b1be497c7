/** Derives the flags of `quorate discovery` from the server's `--discovery-*` options, by dropping the prefix. */
import { shellWord } from '../../base/text/shell-word.js';
import type { CommandFlag, FlagValues } from '../command-tree.js';
import { duration } from '../server/options/value-types.js';
import { anyOption, type OptionName } from '../server/options.js';
import { type AccessOptions, accessOptions, withPassword } from '../server/settings/discovery.js';

const defaultEndpoint = '127.0.0.1:2379';
const flagOf = (name: OptionName): string => anyOption(name).flag.replace(/^discovery-/, '');

export const connectionFlags: readonly CommandFlag[] = accessOptions.map((name) => {
  const { type, fallback, about } = anyOption(name);
  return {
    name: flagOf(name),
    type: type.boolean ? 'bool' : type === duration ? 'duration' : 'string',
    fallback: name === 'discoveryEndpoints' ? defaultEndpoint : type.print(fallback),
    help: about,
  };
});

/** Converts flag values, which are already validated, to discovery options. */
export function parseConnectionOptions(flags: FlagValues): AccessOptions {
  const values = accessOptions.map((name) => {
    const { type, fallback } = anyOption(name);
    const read = type.parse(flags.get(flagOf(name)) ?? '', fallback);
    return [name, read.ok ? read.value : fallback];
  });
  return withPassword(Object.fromEntries(values) as AccessOptions);
}

/**
 * Returns the shell-quoted flags that a member needs to use the token. etcd accepts them too, except for the server
 * name and the auth token, which it reads only from its configuration file.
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
