/** Connects the repair logic to the local disk: locates the files, and recognizes errors that indicate damage. */
import { join, resolve } from 'node:path';
import type { Logger } from '../../base/logger.js';
import { segmentBytes } from '../../formats/wal/format.js';
import type { Damage } from '../../member/ports/damage.js';
import { RepairDirectory, rejectIncomplete } from '../../repair/damage/directory.js';
import { identityFileIn, removeIdentity } from '../../repair/damage/identity-file.js';
import { isUnreadable } from '../../repair/rebuild/examination.js';
import { checksum } from '../checksum.js';
import { DamagedFile } from '../damage.js';
import type { Io } from '../io.js';
import { nodeIo } from '../node-io.js';
import { makeDurableFolders } from '../os/make-folders.js';
import { NodeDisk } from '../os/node-disk.js';
import { codeOf } from '../platform.js';
import { blockEtcdStartup, isGoDataDir } from './go-data-dir.js';
import { logFolderOf, snapFolderOf } from './layout.js';

export interface RepairDirectoryConfig {
  /** Default: the operating system. */
  readonly io?: Io;
  readonly dir: string;
  /** Empty if the log is inside the data directory. */
  readonly walDir: string;
  readonly unsafeNoFsync: boolean;
  readonly isEnabled: boolean;
  readonly log: Logger;
}

/** Creates the `RepairDirectory` for `dir`, which must be locked with `acquireDataDir`. */
export function repairDirectory({
  io = nodeIo,
  dir,
  walDir,
  unsafeNoFsync,
  isEnabled,
  log,
}: RepairDirectoryConfig): RepairDirectory {
  const disk = new NodeDisk({ io, unsafeNoFsync });
  const memberFolder = resolve(dir, 'member');
  const wasEtcd = isGoDataDir(dir, io);
  // The identity file is stale, because etcd has run on this directory since it was written.
  if (io.exists(identityFileIn(memberFolder)) && wasEtcd) removeIdentity(disk, memberFolder);
  return new RepairDirectory({
    disk,
    checksum,
    memberFolder,
    logFolder: resolve(logFolderOf({ dataDir: dir, walDir })),
    segmentBytes: io.scaled(segmentBytes),
    walDir,
    isEnabled,
    wasEtcd,
    log,
    nowMs: () => io.nowMs(),
    wallMs: () => io.wallMs(),
    lockOutEtcd() {
      makeDurableFolders(snapFolderOf(dir), io);
      blockEtcdStartup(dir, io);
    },
  });
}

/** Extracts the damage from an exception: a failed integrity check or an unreadable sector. */
export function damageFromError(cause: unknown, { options }: RepairDirectory): Damage | undefined {
  const damageAt = (path: string, error: string, isReadError = false): Damage => {
    const isLog = path === options.logFolder || path.endsWith('.wal');
    return { cause: isLog ? 'log' : 'values', path, error, isReadError };
  };
  if (cause instanceof DamagedFile) return damageAt(cause.path, cause.what, codeOf(cause.cause) === 'EIO');
  if (isUnreadable(cause)) return damageAt(cause.path, cause.message, true);
  const isBadRead = cause instanceof Error && codeOf(cause) === 'EIO' && Reflect.get(cause, 'syscall') === 'read';
  const values = join(options.memberFolder, 'snap', 'values');
  return isBadRead ? damageAt(values, cause.message, true) : undefined;
}

/** Used by offline tools. Throws `Unservable` if a repair has left the directory incomplete. */
export function rejectUnrepaired(dataDir: string): void {
  if (nodeIo.exists(join(dataDir, 'member'))) rejectIncomplete(new NodeDisk(), join(dataDir, 'member'));
}
