/** With `ETCDCTL_API=2`, `quoratectl` has the commands, flags, output and exit codes of etcdctl 3.4's v2 mode. */
import { apiVersion } from '../../base/version.js';
import { honorNohup } from '../../host/process/signals.js';
import type { CommandFlag, Output } from '../command-tree.js';
import { closeInput } from '../ctl/stdin.js';
import { bool, duration, text } from '../flags.js';
import { standardOutput } from '../standard-output.js';
import type { Program } from './command-line/command.js';
import { runLine } from './command-line/run-line.js';
import { authCommands } from './commands/auth.js';
import { backupCommand } from './commands/backup.js';
import { clusterHealthCommand } from './commands/cluster-health.js';
import { mkdirCommand, setdirCommand, updatedirCommand } from './commands/directories.js';
import { memberCommands } from './commands/member.js';
import { getCommand, lsCommand } from './commands/read.js';
import { rmCommand, rmdirCommand } from './commands/remove.js';
import { roleCommands } from './commands/role.js';
import { userCommands } from './commands/user.js';
import { execWatchCommand, watchCommand } from './commands/watch.js';
import { mkCommand, setCommand, updateCommand } from './commands/write.js';

const deprecated = 'DEPRECATED - "--endpoints" should be used instead';

/** The global flags, which precede the command. Most can also be set by a variable such as `ETCDCTL_ENDPOINTS`. */
const globalFlags: readonly CommandFlag[] = [
  bool('debug', 'output cURL commands which can be used to reproduce the request'),
  bool('no-sync', "don't synchronize cluster information before sending request"),
  {
    ...text('output', 'output response in the given format (`simple`, `extended` or `json`)', 'simple'),
    short: 'o',
  },
  { ...text('discovery-srv', 'domain name to query for SRV records describing cluster endpoints'), short: 'D' },
  bool('insecure-discovery', 'accept insecure SRV records describing cluster endpoints'),
  { ...text('peers', deprecated), short: 'C' },
  text('endpoint', deprecated),
  text(
    'endpoints',
    'a comma-delimited list of machine addresses in the cluster (default: "http://127.0.0.1:2379,http://127.0.0.1:4001")',
  ),
  text('cert-file', 'identify HTTPS client using this SSL certificate file'),
  text('key-file', 'identify HTTPS client using this SSL key file'),
  text('ca-file', 'verify certificates of HTTPS-enabled servers using this CA bundle'),
  { ...text('username', 'provide username[:password] and prompt if password is not supplied.'), short: 'u' },
  duration('timeout', 'connection timeout per request', '2s'),
  duration('total-timeout', 'timeout for the command execution (except watch)', '5s'),
];

export const program: Program = {
  name: 'quoratectl',
  about: 'A simple command line client for etcd.',
  version: apiVersion,
  flags: globalFlags,
  commands: [
    backupCommand,
    clusterHealthCommand,
    mkCommand,
    mkdirCommand,
    rmCommand,
    rmdirCommand,
    getCommand,
    lsCommand,
    setCommand,
    setdirCommand,
    updateCommand,
    updatedirCommand,
    watchCommand,
    execWatchCommand,
    memberCommands,
    userCommands,
    roleCommands,
    authCommands,
  ],
};

export const run = (argv: readonly string[], output: Output): Promise<number> => runLine(program, argv, output);

export async function main(argv: readonly string[]): Promise<void> {
  // Programs started by `exec-watch` must not inherit the API version.
  delete process.env.ETCDCTL_API;
  honorNohup('client');
  process.exitCode = await run(argv, standardOutput());
  closeInput();
}
