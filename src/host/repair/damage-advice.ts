/** What an operator can do about damage that the process does not repair. */

import { dirname } from 'node:path';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { DamagedFile } from '../../disk/damage.js';
import { DiskFull } from '../../disk/space/disk-reserve.js';
import { damageAdvice } from '../../formats/wal/open.js';
import { conflictAdvice } from '../../repair/conflict-alarm.js';
import type { RepairDirectory } from '../../repair/damage/directory.js';
import type { StopReason } from '../../repair/lifecycle/lifecycle.js';

/**
 * Returns advice for a damaged member. `autoRepair` is the value of `--auto-repair`. `--force-new-cluster` also
 * disables repairs, but implies that the peers are lost.
 */
export function adviceFor(directory: RepairDirectory, autoRepair: boolean): string {
  if (directory.canRepair) return 'start this member again; the next start repairs it from its peers';
  if (directory.knowsPeers && !autoRepair)
    return 'remove --auto-repair=false and restart to repair this member from its peers; see docs/how-to/recovery.md';
  return adviceWithoutRepair(directory);
}

function adviceWithoutRepair({ options: { memberFolder, walDir } }: RepairDirectory): string {
  const flags = { 'data-dir': dirname(memberFolder), 'wal-dir': walDir || undefined, 'despite-damage': true };
  const rescue = shellCommand('quorateutl snapshot save rescued.db', flags);
  return `${damageAdvice}, or save what can still be read with \`${rescue}\`; see docs/how-to/recovery.md`;
}

interface ExitContext {
  readonly directory: RepairDirectory | undefined;
  readonly autoRepair: boolean;
  readonly hasServer: boolean;
}

/** Returns the error that a member exits with, or undefined for a clean exit. */
export function exitErrorOf(stopReason: StopReason, { directory, autoRepair, hasServer }: ExitContext): unknown {
  switch (stopReason.kind) {
    case 'requested':
      return undefined;
    case 'removed': {
      const why = 'the member has been permanently removed from the cluster while it was halted';
      return hasServer
        ? undefined
        : new Unservable(why, 'its files are unchanged; move the data directory aside before you add the member again');
    }
    case 'failed':
      return stopReason.cause;
    case 'diskFull':
      return new DiskFull(stopReason.path);
    case 'diverged':
      return new Unservable(stopReason.conflict.error, conflictAdvice);
    case 'damaged':
      return new DamagedFile(
        stopReason.damage.path,
        stopReason.damage.error,
        directory && { advice: adviceFor(directory, autoRepair) },
      );
  }
}
