/**
 * The folders of a data directory, in etcd's layout:
 *
 *     <data-dir>/member/wal          segments of the log
 *     <data-dir>/member/snap         snapshots (`.snap`)
 *     <data-dir>/member/snap/values  the value store
 */
import type { Disk } from './disk.js';

export interface DataDirectory {
  readonly wal: string;
  readonly snap: string;
  readonly values: string;
}

/**
 * Creates the missing directories, except for the WAL's, and fsyncs their parents so that they survive a power failure.
 * Syncs on every startup, because the previous run may have crashed between mkdir and fsync.
 */
export function makeDataDirectory(disk: Disk, path: string): DataDirectory {
  const member = `${path}/member`;
  const snap = `${member}/snap`;
  const values = `${snap}/values`;
  disk.makeDirectoryNow(values);
  for (const parent of [snap, member, path]) disk.syncDirectoryNow(parent);
  return { wal: `${member}/wal`, snap, values };
}
