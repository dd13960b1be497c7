/** Loads the backup code on demand, so that a member without backups never loads it. */

import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BackupError } from '../backup/errors.js';
import type { CreateBackups } from '../backup/member/service.js';
import type { BackupOptions } from '../backup/options.js';
import { checkOutsideOwnFolders } from '../backup/store/own-folders.js';
import { trackMemoryLimit } from './process/memory-limit.js';

export interface HostBackup extends BackupOptions {
  /** Empty if the log is in the data directory. */
  readonly walDir: string;
}

interface BackupHostOptions {
  readonly backup?: HostBackup | undefined;
  readonly urls: { readonly dataDir: string };
  readonly member: { readonly memoryLimitBytes: number };
  readonly memoryLimitBytes?: (() => number) | undefined;
  readonly forceNewCluster?: boolean;
}

/** Rejects if the encryption key cannot be read, or if the backup location is inside the member's own directories. */
export async function loadBackups(options: BackupHostOptions): Promise<CreateBackups | undefined> {
  const { backup, forceNewCluster = false } = options;
  const { dataDir } = options.urls;
  const forcedId = loadOrCreateForcedId(dataDir, forceNewCluster && backup !== undefined);
  if (backup === undefined) return undefined;
  const error = checkOutsideOwnFolders(backup.to, { ...backup, dataDir });
  if (error !== undefined) throw new BackupError(`the backup location is invalid: ${error}`);
  const { prepareBackups } = await import('../backup/member/service.js');
  const processLimitBytes = trackMemoryLimit();
  const memoryLimitBytes = () =>
    Math.min(options.memoryLimitBytes?.() ?? options.member.memoryLimitBytes, processLimitBytes());
  return prepareBackups({ ...backup, dataDir, forcedId, memoryLimitBytes });
}

/**
 * Returns an ID that is stable across consecutive starts with `--force-new-cluster`, or '' without the flag. If the
 * ID's file is lost or cannot be written, the only effect is that the next forced start begins a new chain.
 */
function loadOrCreateForcedId(dataDir: string, isForced: boolean): string {
  // This name is stored data: released versions have written it.
  const path = join(dataDir, 'member', '.forced-start');
  const newId = randomBytes(6).toString('hex');
  try {
    if (!isForced) rmSync(path, { force: true });
    else if (!existsSync(path) && existsSync(join(dataDir, 'member', 'format'))) writeFileSync(path, newId);
    return isForced ? readFileSync(path, 'utf8') || newId : '';
  } catch {
    return isForced ? newId : '';
  }
}
