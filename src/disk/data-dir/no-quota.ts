/** An empty marker file records that the cluster was founded without a quota, and so has none by default. */
import { dirname, join } from 'node:path';
import { nodeIo } from '../node-io.js';

/** Creates the marker if `shouldCreate`. Returns whether it exists. */
export function markNoQuota(dataDir: string, shouldCreate: boolean, io = nodeIo): boolean {
  const path = join(dataDir, 'member', 'no-quota');
  if (shouldCreate && !io.exists(path)) {
    io.openNow(path, 'create').closeNow();
    io.syncFolderNow(dirname(path));
  }
  return io.exists(path);
}
