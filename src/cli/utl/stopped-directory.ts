/** Shared flags and checks for commands that work on a stopped member's files. */

import { accessSync, constants, statSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { parseDurationMs } from '../../base/text/go-text.js';
import type { ShellFlags } from '../../base/text/shell-word.js';
import { acquireDataDir } from '../../disk/data-dir/data-dir.js';
import { lockHolder } from '../../disk/data-dir/data-dir-lock.js';
import { checkFormat } from '../../disk/data-dir/data-format.js';
import { databaseIn } from '../../disk/data-dir/go-data-dir.js';
import { valuesFolderOf } from '../../disk/data-dir/layout.js';
import { rejectUnrepaired } from '../../disk/data-dir/repair-directory.js';
import { asOwnerOf } from '../../disk/os/file-owner.js';
import { openLogger } from '../../host/logging/open-logger.js';
import type { CommandFlag, FlagValues } from '../command-tree.js';
import { text } from '../flags.js';

export const dataDirFlag: CommandFlag = text('data-dir', 'Path to the data directory of the stopped member');

export const walDirFlag: CommandFlag = text('wal-dir', 'Path to its WAL directory (use --data-dir if none given)');

/** The flags that point a suggested command at the same member's files. */
export const directoryFlags = (flags: FlagValues): ShellFlags => ({
  'data-dir': flags.get('data-dir'),
  'wal-dir': flags.get('wal-dir') || undefined,
});

/** Returns why the directory cannot be used, or undefined. */
export async function dataDirError(dataDir: string): Promise<string | undefined> {
  try {
    accessSync(join(dataDir, 'member'), constants.R_OK | constants.X_OK);
  } catch (cause) {
    const exists = (cause as NodeJS.ErrnoException).code !== 'ENOENT';
    return exists ? errorText(cause) : `${dataDir} is not a data directory: it has no "member" subdirectory`;
  }
  try {
    checkFormat(dataDir);
    rejectUnrepaired(dataDir);
  } catch (cause) {
    return cause instanceof Unservable ? `${cause.message}; ${cause.whatToDo}` : errorText(cause);
  }
  const holder = await lockHolder(dataDir);
  return holder === undefined ? undefined : `${dataDir} is in use by ${holder}: stop it first`;
}

/** Runs `action` with a stopped member's directory locked. Rejects if it has no data or the lock times out. */
export async function withDataDir<T>(
  dataDir: string,
  timeout: string,
  action: (dataDir: string, log: Logger) => Promise<T>,
): Promise<T> {
  checkFormat(dataDir);
  rejectUnrepaired(dataDir);
  // Fail instead of creating a missing directory. Like etcdutl, report the missing database file.
  if (statSync(valuesFolderOf(dataDir), { throwIfNoEntry: false }) === undefined) statSync(databaseIn(dataDir));
  const log = openLogger({ level: 'info', format: 'console', outputs: ['stderr'] });
  const waitMs = parseDurationMs(timeout) || Number.POSITIVE_INFINITY;
  // Run as the owner of `member/`, who wrote the files. The data directory itself may have a different owner.
  return asOwnerOf(join(dataDir, 'member'), async () => {
    const lock = await acquireDataDir(dataDir, log, waitMs);
    try {
      return await action(dataDir, log);
    } finally {
      lock.release();
    }
  });
}
