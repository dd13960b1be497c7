/** Connects the repair logic to the local disk: locates the files, and recognizes errors that indicate damage. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Logger } from '../base/logger.js';
import { RepairDirectory, refuseIncomplete } from '../member/repair/directory.js';
import { isUnreadable } from '../member/repair/examination.js';
import { identityFileIn, removeIdentity } from '../member/repair/identity-file.js';
import type { Damage } from '../member/repair/status.js';
import { checksum } from './checksum.js';
import { DamagedFile } from './damage.js';
import { NodeDisk } from './disk.js';
import { blockEtcdStartup, isGoDataDir } from './go-data-dir.js';
import { makeDurableFolders } from './make-folders.js';
import { logFolderOf, snapFolderOf } from './member-folders.js';
import { codeOf } from './platform.js';

export interface RepairDirectoryConfig {
  readonly dir: string;
  /** Empty if the log is inside the data directory. */
  readonly walDir: string;
  readonly unsafeNoFsync: boolean;
  readonly isEnabled: boolean;
  readonly log: Logger;
}

/** The directory must be locked with `takeDataDir`. */
export function repairDirectory({
  dir,
  walDir,
  unsafeNoFsync,
  isEnabled,
  log,
}: RepairDirectoryConfig): RepairDirectory {
  const disk = new NodeDisk({ unsafeNoFsync });
  const memberFolder = resolve(dir, 'member');
  const wasEtcd = isGoDataDir(dir);
  // The identity file is stale, because etcd has run on this directory since it was written.
  if (existsSync(identityFileIn(memberFolder)) && wasEtcd) removeIdentity(disk, memberFolder);
  return new RepairDirectory({
    disk,
    checksum,
    memberFolder,
    logFolder: resolve(logFolderOf({ dataDir: dir, walDir })),
    walDir,
    isEnabled,
    wasEtcd,
    log,
    nowMs: () => performance.now(),
    wallMs: () => Date.now(),
    keepEtcdOut() {
      makeDurableFolders(snapFolderOf(dir));
      blockEtcdStartup(dir);
    },
  });
}

/** Extracts the damage from an exception: a failed integrity check or an unreadable sector. */
export function damageIn(cause: unknown, { options }: RepairDirectory): Damage | undefined {
  const found = (path: string, error: string, isReadError = false): Damage => {
    const isLog = path === options.logFolder || path.endsWith('.wal');
    return { cause: isLog ? 'log' : 'values', path, error, isReadError };
  };
  if (cause instanceof DamagedFile) return found(cause.path, cause.what, codeOf(cause.cause) === 'EIO');
  if (isUnreadable(cause)) return found(cause.path, cause.message, true);
  const isBadRead = cause instanceof Error && codeOf(cause) === 'EIO' && Reflect.get(cause, 'syscall') === 'read';
  const values = join(options.memberFolder, 'snap', 'values');
  return isBadRead ? found(values, cause.message, true) : undefined;
}

/** Used by offline tools. Throws `Unservable` if a repair has left the directory incomplete. */
export function refuseUnrepaired(dataDir: string): void {
  if (existsSync(join(dataDir, 'member'))) refuseIncomplete(new NodeDisk(), join(dataDir, 'member'));
}
