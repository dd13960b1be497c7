/**
 * Quarantines a member's log and values in `member/replaced`, so that its next start finds no data. Only the latest
 * such folder is kept.
 *
 * The folder is filled under the name `member/replacing`. A start that finds that name finishes the move first, so a
 * kill never leaves half of the data in use.
 */
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeDurableFolders } from '../os/make-folders.js';
import { codeOf, renameNow, syncFolderNow } from '../platform.js';
import { beforeRestoreName, logFolderOf, restoreMarkerName, snapFolderOf } from './layout.js';

export interface MemberFolders {
  readonly dataDir: string;
  /** Empty if the log is inside the data directory. */
  readonly walDir: string;
}

/** Entries that stay, because they hold no member data. `wal` and `snap` may be mount points, and are only emptied. */
const exemptNames = new Set([
  'pid',
  'lock',
  'format',
  'reserve',
  restoreMarkerName,
  beforeRestoreName,
  'wal',
  'snap',
  'damaged',
  'replaced',
  'replacing',
  'lost+found',
]);

/** Quarantines the data and returns its new path. The directory must be locked, and its storage closed. */
export function quarantineMember(folders: MemberFolders): string {
  const member = join(folders.dataDir, 'member');
  const [unfinished, finished] = [join(member, 'replacing'), join(member, 'replaced')];
  makeDurableFolders(unfinished);
  // Move the log first, oldest segment first, so that a server refuses to start on any intermediate state.
  moveEntries(logFolderOf(folders), join(unfinished, 'wal'), (name) => name.endsWith('.wal'));
  moveEntries(
    snapFolderOf(folders.dataDir),
    join(unfinished, 'snap'),
    (name) => name !== 'lost+found' && name !== 'damaged',
  );
  moveEntries(member, unfinished, (name) => !exemptNames.has(name));
  rmSync(finished, { recursive: true, force: true });
  renameNow(unfinished, finished);
  syncFolderNow(member);
  return finished;
}

export const hasQuarantine = (dataDir: string): boolean => existsSync(join(dataDir, 'member', 'replaced'));

export function finishQuarantine(folders: MemberFolders): void {
  if (existsSync(join(folders.dataDir, 'member', 'replacing'))) quarantineMember(folders);
}

/** Moves the matching entries of `from` into `to`, creating it if necessary. Copies them across file systems. */
export function moveEntries(from: string, to: string, shouldMove: (name: string) => boolean): void {
  if (!existsSync(from)) return;
  makeDurableFolders(to);
  for (const name of readdirSync(from).filter(shouldMove).sort()) {
    try {
      renameNow(join(from, name), join(to, name));
    } catch (cause) {
      if (codeOf(cause) !== 'EXDEV') throw cause;
      cpSync(join(from, name), join(to, name), { recursive: true });
      rmSync(join(from, name), { recursive: true });
    }
  }
  syncFolderNow(to);
  syncFolderNow(from);
}
