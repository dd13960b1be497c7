/** `quorateutl backup`: works on what `--backup-to` has saved. None of these commands changes the backup. */
import type { Command } from '../../command-tree.js';
import { diffCommand } from './diff.js';
import { listCommand } from './list.js';
import { fetchCommand, restoreCommand } from './restore.js';
import { verifyCommand } from './verify.js';

export const backupCommand: Command = {
  use: 'backup <subcommand>',
  short: 'Lists, verifies and restores the continuous backups of --backup-to',
  isOwn: true,
  flags: [],
  commands: [diffCommand, fetchCommand, listCommand, restoreCommand, verifyCommand],
};
