/** Creates the `version` command for a program. */

import { apiVersion } from '../base/version.js';
import type { Command } from './command-tree.js';
import { withoutArguments } from './extra-arguments.js';

/** Scripts look for `etcdctl version:`, so a program that is invoked under etcd's name prints that name. */
export function invokedName(name: string): string {
  const etcdName = name.replace('quorate', 'etcd');
  // `process` is undefined in the dashboard's console, which runs in a browser.
  const file = globalThis.process?.argv?.[1]?.replace(/.*[/\\]/, '');
  return file?.startsWith(etcdName) ? etcdName : name;
}

export const versionCommand = (name: string, group?: string): Command => ({
  use: 'version',
  short: `Prints the version of ${name}`,
  ...(group !== undefined && { group }),
  flags: [],
  run: withoutArguments(async (_args, _flags, output) => {
    output.out(`${invokedName(name)} version: ${apiVersion}\nAPI version: ${apiVersion.split('.', 2).join('.')}\n`);
    return 0;
  }),
});
