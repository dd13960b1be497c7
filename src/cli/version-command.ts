/** Creates the `version` command for a program. */
import { apiVersion } from '../base/version.js';
import type { Command } from './command-tree.js';

export const versionCommand = (name: string, group?: string): Command => ({
  use: 'version',
  short: `Prints the version of ${name}`,
  ...(group !== undefined && { group }),
  flags: [],
  async run(_args, _flags, output) {
    output.out(`${name} version: ${apiVersion}\nAPI version: ${apiVersion.split('.', 2).join('.')}\n`);
    return 0;
  },
});
