/** The layout of a data directory. `makeDataDirectory` creates the same folders. */
import { join } from 'node:path';

export const snapFolderOf = (dataDir: string): string => join(dataDir, 'member', 'snap');
export const valuesFolderOf = (dataDir: string): string => join(snapFolderOf(dataDir), 'values');

/** An empty `walDir` means that the log is inside the data directory. */
export const logFolderOf = ({ dataDir, walDir }: { readonly dataDir: string; readonly walDir: string }): string =>
  walDir || join(dataDir, 'member', 'wal');

/** The folder in `member` that receives the old files when a restored directory was copied over them. */
export const beforeRestoreName = 'before-restore';

/** The file in `member` that records the last request handled by `quorateutl backup restore-once`. */
export const restoreMarkerName = 'restored';
export const restoreMarkerIn = (dataDir: string): string => join(dataDir, 'member', restoreMarkerName);

/** The file in `member` that records which cluster has called this member while it had no data. */
export const callRecordName = 'called-by';
export const callRecordIn = (dataDir: string): string => join(dataDir, 'member', callRecordName);

/** The file in `member` that records which cluster this member waits for, until it first serves. */
export const planRecordName = 'planned';
export const planRecordIn = (dataDir: string): string => join(dataDir, 'member', planRecordName);

/** The file that records that the member's last start had `--force-new-cluster`. */
export const forcedRecordIn = (dataDir: string): string => join(dataDir, 'member', 'forced');

/** The file that records that another process serves in this member's place. */
export const displacedRecordIn = (dataDir: string): string => join(dataDir, 'member', 'displaced');

/** The file that records which cluster has called this member just after it founded one of its own. */
export const lateCallRecordIn = (dataDir: string): string => join(dataDir, 'member', 'called-late');
