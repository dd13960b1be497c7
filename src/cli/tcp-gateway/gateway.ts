/**
 * `quorate gateway start` is etcd's TCP gateway, with the same flags, texts and exit codes.
 *
 * Exit codes: 0 after help, 1 for an invalid command line or if it cannot start. After SIGINT or SIGTERM it terminates
 * with that signal.
 */

import { honorNohup } from '../../host/process/signals.js';
import { type Command, runCommand } from '../command-tree.js';
import { withoutArguments } from '../extra-arguments.js';
import { bool, duration, text, texts } from '../flags.js';
import { standardOutput } from '../standard-output.js';
import { defaultEndpoint } from '../unused-discovery.js';
import { startGateway } from './start-gateway.js';

const startCommand: Command = {
  use: 'start',
  short: 'start the gateway',
  flags: [
    text('listen-addr', 'listen address', '127.0.0.1:23790'),
    text('discovery-srv', 'DNS domain used to bootstrap initial cluster'),
    text('discovery-srv-name', 'service name to query when using DNS discovery'),
    bool('insecure-discovery', 'accept insecure SRV records'),
    text(
      'trusted-ca-file',
      'path to the client server TLS CA file for verifying the endpoints, however they were found',
    ),
    texts('endpoints', 'comma separated etcd cluster endpoints', defaultEndpoint),
    duration('retry-delay', 'duration of delay before retrying failed endpoints', '1m0s'),
  ],
  run: withoutArguments((_args, flags, output) => startGateway(flags, output)),
};

export const quorate: Command = {
  use: 'quorate',
  short: 'quorate server',
  flags: [],
  mimicsServer: true,
  commands: [
    {
      use: 'gateway',
      short: 'gateway related command',
      flags: [],
      commands: [startCommand],
    },
  ],
};

/** `argv` begins with `gateway`. */
export async function runGateway(argv: readonly string[]): Promise<void> {
  honorNohup('server');
  process.exitCode = await runCommand(quorate, argv, standardOutput());
}
