/** Opens a stopped member's log as at startup, but read-only. */
import { silentLogger } from '../../base/logger.js';
import { type OpenedWal, openWalAt } from '../../formats/wal/open.js';
import type { PayloadLimits, StartPosition } from '../../formats/wal/replay.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import type { Snapshot } from '../../wire/raftpb/types.js';
import { checksum } from '../checksum.js';
import { nodeIo } from '../node-io.js';
import { ReadOnlyDisk } from './read-only-disk.js';

const disk = new ReadOnlyDisk();

/** The position of the newest snapshot that has a file. */
export function newestSnapshot(snapFolder: string): StartPosition | undefined {
  return new SnapDirectory(disk, snapFolder, checksum, silentLogger).newest()?.metadata;
}

/** The snapshot at `index`, unless its file is lost. */
export function snapshotAt(snapFolder: string, index: number, io = nodeIo): Snapshot | undefined {
  return new SnapDirectory(new ReadOnlyDisk({ io }), snapFolder, checksum, silentLogger).at(index);
}

/** Opens the log, or returns an error message. For `untilDamage` and `payloads`, see `OpenOptions`. */
export function openStoppedLog(
  directory: string,
  newest: StartPosition | undefined,
  untilDamage = false,
  payloads?: PayloadLimits,
): OpenedWal | string {
  const result = openWalAt({ disk, directory, checksum, untilDamage, payloads }, newest);
  // Strip the advice, which applies only to a failed startup.
  return result.ok ? result.wal : result.refusal.text.replace(/; .*/s, '');
}
