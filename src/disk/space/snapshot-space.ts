/** The space that received snapshots take on a running member's disk. `IncomingSnapshots` decides what is removed. */
import { join } from 'node:path';
import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { hex16 } from '../../formats/wal/format.js';
import { parseSnapDbName, snapDbName } from '../../formats/wal/snap-file.js';
import type { StoredDatabase } from '../../member/snapshot/incoming-snapshots.js';
import type { Io } from '../io.js';
import { IncomingFiles } from '../snapshot/incoming-files.js';
import type { MemberSpace } from './member-space.js';

export interface SnapshotSpaceDeps {
  readonly io: Io;
  readonly folder: string;
  readonly space: MemberSpace;
  readonly log: Logger;
  /** Stops the member. Its next start removes what is left. */
  readonly diskFailed: (cause: unknown) => void;
}

export class SnapshotSpace {
  readonly #deps: SnapshotSpaceDeps;

  constructor(deps: SnapshotSpaceDeps) {
    this.#deps = deps;
  }

  get areWritesBlocked(): boolean {
    return this.#deps.space.data.isWaiting;
  }

  setWaiting(isWaiting: boolean): void {
    if (isWaiting) this.#deps.space.onSnapshotRejected();
    else this.#deps.space.clearRejection();
  }

  databases(): StoredDatabase[] {
    const { io, folder } = this.#deps;
    const names = this.#tryOrWarn(() => io.listNow(folder)) ?? [];
    return names
      .flatMap((name) => parseSnapDbName(name) ?? [])
      .map((index) => ({ index, hasSnapFile: names.some((name) => name.endsWith(`-${hex16(index)}.snap`)) }));
  }

  /** Renames the database immediately, and deletes it in the background. */
  removeDatabase(index: number): void {
    const { io, folder, log, diskFailed } = this.#deps;
    const discarded = join(folder, `tmp-${io.random(2 ** 32)}-${snapDbName(index)}`);
    this.#tryOrWarn(() => {
      io.renameNow(join(folder, snapDbName(index)), discarded);
      log.info('removing an unused snapshot to make room for another', { 'snapshot-index': index });
      // Without the sync, a crash could leave part of a folder under its final name.
      io.syncFolder(folder)
        .then(() => io.remove(discarded))
        .catch(diskFailed);
    });
  }

  removeFiles(): void {
    IncomingFiles.in(this.#deps.io, this.#deps.folder).remove();
  }

  /** Runs `act`, and only logs a failure. It changed nothing, and is retried when the next snapshot does not fit. */
  #tryOrWarn<T>(act: () => T): T | undefined {
    try {
      return act();
    } catch (cause) {
      if (isBug(cause)) throw cause;
      this.#deps.log.warn('failed to remove an unused snapshot', { error: errorText(cause) });
      return undefined;
    }
  }
}
