/**
 * With `ETCDCTL_API=2`, `quoratectl` is a drop-in replacement for the v2 mode of etcdctl 3.4, with the same commands,
 * flags, output and exit codes.
 */
import { apiVersion } from '../../base/version.js';
import type { Output } from '../command-tree.js';
import { closeInput } from '../ctl/stdin.js';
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
import { globalFlags } from './global-flags.js';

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
  process.exitCode = await run(argv, standardOutput());
  closeInput();
}
