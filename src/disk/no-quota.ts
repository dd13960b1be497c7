/**
 * An empty file marks the members of a cluster that was founded without a quota. Such a cluster has no quota unless one
 * is configured.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncFolderNow } from './platform.js';

/** Creates the marker if `isWanted`. Returns whether it exists. */
export function markNoQuota(dataDir: string, isWanted: boolean): boolean {
  const path = join(dataDir, 'member', 'no-quota');
  if (isWanted && !existsSync(path)) {
    writeFileSync(path, '', { mode: 0o600 });
    syncFolderNow(dirname(path));
  }
  return existsSync(path);
}
