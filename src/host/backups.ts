/** Loads the code for backups, which a member without them never does. */
import type { CreateBackups } from '../backup/member/service.js';
import type { BackupOptions } from '../backup/options.js';
import { memoryLimitBytes } from './memory-limit.js';

export interface HostBackup extends BackupOptions {
  /** Empty if the log is in the data directory. */
  readonly walDir: string;
}

/** Rejects if the encryption key cannot be read. */
export async function loadBackups(backup: HostBackup | undefined, dataDir: string): Promise<CreateBackups | undefined> {
  if (backup === undefined) return undefined;
  const { prepareBackups } = await import('../backup/member/service.js');
  return prepareBackups({ ...backup, dataDir, memoryLimitBytes: memoryLimitBytes() });
}
