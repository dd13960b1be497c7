/** The flags that every command accepts. They are listed only by `quoratectl options`. */

import { flagTable } from '../command-help.js';
import type { Command, CommandFlag } from '../command-tree.js';
import { withoutArguments } from '../extra-arguments.js';
import { bool, duration, int, text, texts } from '../flags.js';
import { formatFlag, formats } from '../formats.js';
import { groups } from './groups.js';

const flags: readonly CommandFlag[] = [
  texts('endpoints', 'gRPC endpoints', '127.0.0.1:2379'),
  text('context', 'use this saved context instead of the current one; "" means none'),
  bool('debug', 'enable client-side debug logging'),
  { ...formatFlag, choices: formats },
  bool('hex', 'print byte strings as hex encoded strings'),
  duration('dial-timeout', 'dial timeout for client connections', '2s'),
  duration('command-timeout', 'timeout for short running command (excluding dial timeout)', '5s'),
  duration('keepalive-time', 'keepalive time for client connections', '2s'),
  duration('keepalive-timeout', 'keepalive timeout for client connections', '6s'),
  int('max-request-bytes', 'client-side request send limit in bytes (if 0, it defaults to 2.0 MiB (2 * 1024 * 1024).)'),
  int('max-recv-bytes', 'client-side response receive limit in bytes (if 0, it defaults to "math.MaxInt32")'),
  bool('insecure-transport', 'disable transport security for client connections', 'true'),
  bool('insecure-discovery', 'accept insecure SRV records describing cluster endpoints', 'true'),
  bool(
    'insecure-skip-tls-verify',
    'skip server certificate verification (CAUTION: this option should be enabled only for testing purposes)',
  ),
  text('cert', 'identify secure client using this TLS certificate file'),
  text('key', 'identify secure client using this TLS key file'),
  text('cacert', 'verify certificates of TLS-enabled secure servers using this CA bundle'),
  text(
    'auth-jwt-token',
    'JWT token used for authentication (if this option is used, --user and --password should not be set)',
  ),
  text('user', 'username[:password] for authentication (prompt if password is not supplied)'),
  text('password', "password for authentication (if this option is used, --user option shouldn't include password)"),
  { ...text('discovery-srv', 'domain name to query for SRV records describing cluster endpoints'), short: 'd' },
  text('discovery-srv-name', 'service name to query when using DNS discovery'),
];

export const globalFlags: readonly CommandFlag[] = flags.map((flag) => ({ ...flag, hidden: true }));

export const optionsCommand: Command = {
  use: 'options',
  short: 'Show the global command-line flags',
  group: groups.utility,
  flags: [],
  run: withoutArguments(async (_args, _flags, output) => {
    output.out(`The following options can be passed to any command:\n\n${flagTable(globalFlags).join('\n')}\n`);
    return 0;
  }),
};
