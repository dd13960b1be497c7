/**
 * Stops a member whose data directory was moved, replaced or deleted. It checks on a timer, because a member that only
 * writes to open files would not notice, and would go on acknowledging those writes.
 */
import type { Logger } from '../base/logger.js';
import { DamagedFile } from '../disk/damage.js';
import { every } from '../disk/io.js';
import { type DirectoryLost, OwnDirectory } from '../disk/own-directory.js';
import type { MemberFolders } from '../disk/quarantine-member.js';

const checkEveryMs = 100;
/** Acknowledged writes rest on the log alone, so the other folders are examined only at every tenth check. */
const checksPerRound = 10;
const lostExitCode = 1;

export interface WatchedMember {
  /** Halts the member, and stops it with this error. */
  failed(cause: DirectoryLost): void;
  /** Called at each check while a part of the data is missing. Returns false if no repair can bring it back. */
  missing(damage: DamagedFile): boolean;
}

export class DirectoryWatch {
  readonly own: OwnDirectory;
  member: WatchedMember | undefined;
  readonly #stopChecking: () => void;

  constructor(folders: MemberFolders, { log, isEmbedded }: { readonly log: Logger; readonly isEmbedded: boolean }) {
    this.own = new OwnDirectory(folders, (cause) => {
      const fields = { path: cause.path, error: cause.message, 'what-to-do': cause.whatToDo };
      log.error('the data directory was moved, replaced or deleted; stopping', fields);
      if (this.member !== undefined) this.member.failed(cause);
      else if (!isEmbedded) this.own.io.exit(lostExitCode);
    });
    let checks = 0;
    this.#stopChecking = every(this.own.io, checkEveryMs, () => {
      if (++checks % checksPerRound !== 0 && this.own.isLogInPlace) return;
      const found = this.own.check();
      if (found.state !== 'incomplete') return;
      if (this.member?.missing(new DamagedFile(found.path, 'it is missing')) === false) this.own.giveUp(found.path);
    });
  }

  close(): void {
    this.#stopChecking();
    this.own.close();
  }
}
