/** `backup` copies the v2 keys from a data directory of etcd 3.5 or older into a new directory. */

import { errorText } from '../../../base/error-text.js';
import { bool, text } from '../../flags.js';
import type { Command } from '../command-line/command.js';
import { badArguments } from '../failure.js';
import { limitArguments } from './only-arguments.js';

const snapshotAdvice =
  'Without ETCDCTL_API=2, "quoratectl snapshot save FILE" saves all data of a running member. With Quorate, that includes the v2 keys.';

export const backupCommand: Command = {
  name: 'backup',
  about: 'backup an etcd directory',
  arguments: ' ',
  flags: [
    text('data-dir', 'Path to the etcd data dir'),
    text('wal-dir', 'Path to the etcd wal dir'),
    text('backup-dir', 'Path to the backup dir'),
    text('backup-wal-dir', 'Path to the backup wal dir'),
    bool('with-v3', 'Backup v3 backend data'),
  ],
  async run(session) {
    limitArguments(session, 0);
    const [dataDir, backupDir] = [session.text('data-dir'), session.text('backup-dir')];
    if (dataDir === '' || backupDir === '') throw badArguments('--data-dir and --backup-dir are required');
    if (session.isOn('with-v3')) throw badArguments(`--with-v3 is not supported. ${snapshotAdvice}`);
    const { backUp } = await import('../backup/back-up.js');
    const folders = { walDir: session.text('wal-dir'), backupWalDir: session.text('backup-wal-dir') };
    await backUp({ dataDir, backupDir, ...folders }).catch((cause: unknown) => {
      throw badArguments(`${errorText(cause)}. ${snapshotAdvice}`);
    });
    session.output.err(`${backupDir} now holds the v2 keys. Start etcd 3.5 or older on it with --force-new-cluster.\n`);
  },
};
