/**
 * `quorate discovery` creates and inspects discovery tokens, through which the members of a new cluster find each
 * other. The tokens are stored in a running etcd or Quorate cluster.
 *
 * Exit codes: 0 for success, 1 for a failure or an invalid command line.
 */

import { randomUUID } from 'node:crypto';
import { errorText } from '../../base/error-text.js';
import { silentLogger } from '../../base/logger.js';
import { visibleText } from '../../base/text/visible-text.js';
import { RegistryClient } from '../../host/bootstrap/discovery/registry-client.js';
import { honorNohup } from '../../host/process/signals.js';
import { type Command, type FlagValues, type Output, runCommand } from '../command-tree.js';
import { uint } from '../flags.js';
import { accessOf } from '../server/settings/discovery.js';
import { standardOutput } from '../standard-output.js';
import { table } from '../table.js';
import { connectionFlags, memberFlags, parseConnectionOptions } from './connection-flags.js';

const newCommand: Command = {
  use: 'new',
  short: 'Creates a token for a new cluster, and prints the flags that its members need',
  flags: [uint('size', 'Number of members of the new cluster', '3')],
  async run(args, flags, output) {
    const size = Number(flags.get('size'));
    if (args.length > 0) return fail(output, 'discovery new takes no arguments');
    if (size === 0 || !Number.isSafeInteger(size)) return fail(output, `invalid cluster size ${size}`);
    const token = randomUUID();
    return withRegistry(token, flags, output, async (registry) => {
      await registry.setSize(size);
      return `${memberFlags(token, parseConnectionOptions(flags))}\n`;
    });
  },
};

const statusCommand: Command = {
  use: 'status <token>',
  short: 'Shows which members have registered with a token',
  flags: [],
  async run([token, ...rest], flags, output) {
    if (token === undefined || rest.length > 0) return fail(output, 'discovery status takes one argument: the token');
    return withRegistry(token, flags, output, async (registry) => {
      const { size, registrants } = await registry.read();
      if (size === undefined) throw new Error(`there is no token ${token}`);
      const rows = registrants.map(({ id, urls }) => [id, urls].map(visibleText));
      const count = `${rows.length} of ${size} members have registered\n`;
      return rows.length === 0 ? count : `${count}${table(['id', 'member'], rows)}`;
    });
  },
};

export const quorate: Command = {
  use: 'quorate',
  short: 'A key-value store for the data that a distributed system depends on',
  flags: [],
  commands: [
    {
      use: 'discovery',
      short: 'Creates and inspects discovery tokens for new clusters',
      flags: connectionFlags,
      commands: [newCommand, statusCommand],
    },
  ],
};

/** `argv` begins with `discovery`. */
export async function runDiscovery(argv: readonly string[]): Promise<void> {
  honorNohup('server');
  process.exitCode = await runCommand(quorate, argv, standardOutput());
}

/** Runs `use` with a registry client, prints its result and returns the exit code. */
async function withRegistry(
  token: string,
  flags: FlagValues,
  output: Output,
  use: (registry: RegistryClient) => Promise<string>,
): Promise<number> {
  try {
    using registry = new RegistryClient(token, accessOf(parseConnectionOptions(flags)), silentLogger);
    output.out(await use(registry));
    return 0;
  } catch (cause) {
    return fail(output, errorText(cause));
  }
}

function fail(output: Output, reason: string): number {
  output.err(`Error: ${reason}\n`);
  return 1;
}
