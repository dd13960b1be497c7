/**
 * The program `quorateutl` works on files, without a server. Its commands, texts and exit codes are those of etcd's
 * `etcdutl`.
 *
 * Exit codes: 0 for success; 1 for a failure or an invalid command line; 4 for an unsupported output format; 128 for
 * wrong arguments.
 */

import { honorNohup } from '../../host/process/signals.js';
import { type Command, type CommandFlag, runCommand } from '../command-tree.js';
import { completionCommand, handleCompletion } from '../completion.js';
import { duration } from '../flags.js';
import { formatFlag } from '../formats.js';
import { helpCommand } from '../help-command.js';
import { standardOutput } from '../standard-output.js';
import { versionCommand } from '../version-command.js';
import { diffCommand } from './backup/diff.js';
import { listCommand } from './backup/list.js';
import { fetchCommand, restoreCommand } from './backup/restore.js';
import { restoreOnceCommand } from './backup/restore-once.js';
import { verifyCommand as verifyBackupCommand } from './backup/verify.js';
import { defragCommand } from './defrag-command.js';
import { hashkvCommand } from './hashkv-command.js';
import { migrateCommand } from './migrate-command.js';
import { adoptCommand, exportCommand } from './move-commands.js';
import { revertCommand } from './revert-command.js';
import { snapshotCommand } from './snapshot-command.js';
import { verifyCommand } from './verify-command.js';
import { walCommand } from './wal-command.js';

const backupCommand: Command = {
  use: 'backup <subcommand>',
  short: 'Lists, verifies and restores continuous backups',
  isExtension: true,
  flags: [],
  commands: [diffCommand, fetchCommand, listCommand, restoreCommand, restoreOnceCommand, verifyBackupCommand],
};

const flags: readonly CommandFlag[] = [
  duration('timeout', 'time to wait to obtain a file lock on db file, 0 to block indefinitely', '10s'),
  formatFlag,
];

export const quorateutl: Command = {
  use: 'quorateutl',
  short: 'An administrative command line tool for quorate.',
  flags,
  commands: [
    adoptCommand,
    backupCommand,
    completionCommand('quorateutl'),
    defragCommand,
    exportCommand,
    hashkvCommand,
    helpCommand('quorateutl'),
    migrateCommand,
    revertCommand,
    snapshotCommand,
    verifyCommand,
    versionCommand('quorateutl'),
    walCommand,
  ],
};

export async function main(argv: readonly string[]): Promise<void> {
  honorNohup('client');
  const output = standardOutput();
  process.exitCode = handleCompletion(quorateutl, argv, output) ?? (await runCommand(quorateutl, argv, output));
}
