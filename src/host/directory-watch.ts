/**
 * Stops a member whose data directory was moved, replaced or deleted. It checks on a timer, because a member that only
 * writes to open files would not notice, and would go on acknowledging those writes.
 */
import type { Logger } from '../base/logger.js';
import { DamagedFile } from '../disk/damage.js';
import { DirectoryGuard, type DirectoryLost } from '../disk/data-dir/directory-guard.js';
import type { MemberFolders } from '../disk/data-dir/quarantine-member.js';
import { every } from '../disk/io.js';
import { damagedMessage } from '../disk/storage-failures.js';

const checkEveryMs = 100;
/** Acknowledged writes depend only on the WAL, so the other folders are checked only every tenth time. */
const fullCheckEvery = 10;
const lostExitCode = 1;
const lostMessage = 'the data directory was moved, replaced or deleted; stopping';

export interface WatchedMember {
  /** Halts the member, and stops it with this error. */
  onLost(cause: DirectoryLost): void;
  /** Called at each check while a part of the data is missing. Returns advice if no repair can bring it back. */
  onMissing(damage: DamagedFile): string | undefined;
}

export class DirectoryWatch {
  readonly guard: DirectoryGuard;
  member: WatchedMember | undefined;
  readonly #stopChecking: () => void;
  /** Set if a missing file or folder stops the member. It is logged as damage, as it would be on a failed write. */
  #damage: DamagedFile | undefined;

  constructor(folders: MemberFolders, { log, isEmbedded }: { readonly log: Logger; readonly isEmbedded: boolean }) {
    this.guard = new DirectoryGuard(folders, (cause) => {
      const fields = { path: cause.path, error: this.#damage?.what ?? cause.message, 'what-to-do': cause.whatToDo };
      log.error(this.#damage === undefined ? lostMessage : damagedMessage, fields);
      if (this.member !== undefined) this.member.onLost(cause);
      else if (!isEmbedded) this.guard.io.exit(lostExitCode);
    });
    let checks = 0;
    this.#stopChecking = every(this.guard.io, checkEveryMs, () => {
      if (++checks % fullCheckEvery !== 0 && this.guard.isLogInPlace) return;
      const found = this.guard.check();
      if (found.state !== 'incomplete') return;
      const damage = new DamagedFile(found.path, 'it is missing');
      const advice = this.member?.onMissing(damage);
      if (advice === undefined) return;
      this.#damage = damage;
      this.guard.markLost(found.path, advice);
    });
  }

  close(): void {
    this.#stopChecking();
    this.guard.close();
  }
}
