/** Loads the backup code on demand, so that a member without backups never loads it. */

import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { BackupError } from '../backup/errors.js';
import type { CreateBackups } from '../backup/member/service.js';
import type { BackupOptions } from '../backup/options.js';
import { ownFolderFault } from '../backup/store/own-folders.js';
import { memoryLimitBytes } from './process/memory-limit.js';

export interface HostBackup extends BackupOptions {
  /** Empty if the log is in the data directory. */
  readonly walDir: string;
}

interface BackupHostOptions {
  readonly backup?: HostBackup | undefined;
  readonly urls: { readonly dataDir: string; readonly advertisePeerUrls?: readonly string[] };
  readonly member: { readonly memoryLimitBytes: number };
  readonly forceNewCluster?: boolean;
}

/** Rejects if the encryption key cannot be read, or if the backup location is inside the member's own directories. */
export async function loadBackups(options: BackupHostOptions): Promise<CreateBackups | undefined> {
  const { backup, forceNewCluster = false } = options;
  const { dataDir, advertisePeerUrls } = options.urls;
  if (backup === undefined) return undefined;
  const inside = ownFolderFault(backup.to, { ...backup, dataDir });
  if (inside !== undefined) throw new BackupError(`the backup location is invalid: ${inside}`);
  const { prepareBackups } = await import('../backup/member/service.js');
  const limitBytes = Math.min(options.member.memoryLimitBytes, memoryLimitBytes());
  const place = JSON.stringify([hostname(), resolve(dataDir), advertisePeerUrls]);
  const forcedAt = forceNewCluster ? createHash('sha256').update(place).digest('hex').slice(0, 12) : '';
  return prepareBackups({ ...backup, dataDir, forcedAt, memoryLimitBytes: limitBytes });
}
