/**
 * Owns a member's value store, and installs the snapshot databases that the leader sends.
 *
 * Rule: values are never behind the snapshot that the log starts from. If a crash interrupts an installation, the next
 * start repeats it. The received database is kept until then.
 */
import { join } from 'node:path';
import { BoltError } from '../../formats/bolt/format.js';
import type { DataDirectory } from '../../formats/wal/data-directory.js';
import { snapDbName } from '../../formats/wal/snap-file.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { DamagedFile } from '../damage.js';
import { restoreValues } from '../snapshot/restore-values.js';
import { recoverReplacement } from './replace-values.js';
import { openStoredValues, type StoredValues, type StoredValuesOptions } from './stored-values.js';

export class MemberValues {
  /** The object's identity is stable, even when its contents are replaced. */
  readonly store: StoredValues;
  readonly path: string;
  readonly #snapFolder: string;
  readonly #options: StoredValuesOptions;
  #restoring: Promise<void> = Promise.resolve();
  #isRestoring = false;

  constructor(folders: DataDirectory, options: StoredValuesOptions) {
    this.path = folders.values;
    this.#snapFolder = folders.snap;
    this.#options = options;
    recoverReplacement(this.path, options.io);
    this.store = openStoredValues(this.path, options);
  }

  /** Installs the received snapshot at `index` if the values are behind it. Returns false if they are not. */
  async catchUp(index: number): Promise<boolean> {
    if (readRecordedNumber(this.store, appliedKey) >= index) return false;
    await this.restore(index).catch((cause: unknown) => {
      throw cause instanceof BoltError ? new DamagedFile(this.#snapshotPathOf(index), cause.message, { cause }) : cause;
    });
    return true;
  }

  /** Replaces all values by the database received with the snapshot at `index`, once `ready` has resolved. */
  restore(index: number, ready = Promise.resolve()): Promise<void> {
    this.#isRestoring = true;
    this.#restoring = ready
      .then(() => this.#restore(index))
      .finally(() => {
        this.#isRestoring = false;
      });
    return this.#restoring;
  }

  /** Whether `close` is safe after a failed commit. During a restore it would hang, waiting for that commit. */
  get canClose(): boolean {
    return !this.#isRestoring;
  }

  async #restore(index: number): Promise<void> {
    const database = this.#snapshotPathOf(index);
    await restoreValues({ values: this.store, folder: this.path, options: this.#options, path: database, index });
    await this.store.io.remove(database);
  }

  #snapshotPathOf(index: number): string {
    return join(this.#snapFolder, snapDbName(index));
  }

  async close(): Promise<void> {
    // The restore's caller has already received this error.
    await this.#restoring.catch(() => {});
    await this.store.close();
  }
}
