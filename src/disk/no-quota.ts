/** An empty file marks the members of a cluster that was founded without a quota. It has none unless one is configured. */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncFolderNow } from './platform.js';

/** Returns whether the directory has the mark now. */
export function markNoQuota(dataDir: string, isWanted: boolean): boolean {
  const path = join(dataDir, 'member', 'no-quota');
  if (isWanted && !existsSync(path)) {
    writeFileSync(path, '', { mode: 0o600 });
    syncFolderNow(dirname(path));
  }
  return existsSync(path);
}
