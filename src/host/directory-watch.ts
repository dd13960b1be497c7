/**
 * Stops a member whose data directory was moved, replaced or deleted. It checks on a timer, because a member that only
 * writes to open files would not notice, and would go on acknowledging those writes.
 */
import type { Logger } from '../base/logger.js';
import { DamagedFile } from '../disk/damage.js';
import { every } from '../disk/io.js';
import { logFolderOf } from '../disk/member-folders.js';
import { type DirectoryLost, OwnDirectory } from '../disk/own-directory.js';
import type { MemberFolders } from '../disk/quarantine-member.js';
import { logExists } from '../disk/wal.js';

const checkEveryMs = 100;
/** Acknowledged writes rest on the log alone, so the other folders are examined only at every tenth check. */
const checksPerRound = 10;
const lostExitCode = 1;
/** etcd exits at its next purge of files, which is up to this far away. */
const restartDelayMs = 30_000;

export interface WatchedMember {
  /** Halts the member, and stops it with this error. */
  failed(cause: DirectoryLost): void;
  /** Called at each check while a part of the data is missing. */
  missing(damage: DamagedFile): void;
}

export class DirectoryWatch {
  readonly own: OwnDirectory;
  member: WatchedMember | undefined;
  readonly #stopChecking: () => void;

  constructor(folders: MemberFolders, { log, isEmbedded }: { readonly log: Logger; readonly isEmbedded: boolean }) {
    this.own = new OwnDirectory(folders, (cause) => {
      const fields = { path: cause.path, error: cause.message, 'what-to-do': cause.whatToDo };
      log.error('the data directory was moved, replaced or deleted; stopping', fields);
      this.member?.failed(cause);
      if (isEmbedded) return;
      // An orderly stop would have to write.
      if (!logExists(logFolderOf(folders))) delayRestart(log);
      this.own.io.exit(lostExitCode);
    });
    let checks = 0;
    this.#stopChecking = every(this.own.io, checkEveryMs, () => {
      if (++checks % checksPerRound !== 0 && this.own.isLogInPlace) return;
      const found = this.own.check();
      if (found.state === 'incomplete') this.member?.missing(new DamagedFile(found.path, 'it is missing'));
    });
  }

  close(): void {
    this.#stopChecking();
    this.own.close();
  }
}

/**
 * A supervisor would at once found an empty cluster in the vacant place, where someone is about to restore. The ports
 * are closed, and the thread blocks, so that nothing else happens. A signal ends the wait.
 */
function delayRestart(log: Logger & { flush?(): void }): void {
  log.warn('no data is in its place; exiting in 30 s, so that a restart finds what is restored meanwhile');
  log.flush?.();
  for (const signal of ['SIGINT', 'SIGTERM']) process.removeAllListeners(signal);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, restartDelayMs);
}
