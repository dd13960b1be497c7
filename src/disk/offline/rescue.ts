/**
 * Saves the state of a stopped member as a snapshot file, from its files alone: its values, plus the unapplied entries
 * of its log. As in a forced start, that includes the entries that it did not know to be committed.
 *
 *     values -> working copy -> log applied to it -> snapshot file
 *
 * Rule: nothing is left out silently. Without `despiteDamage`, a part that cannot be read is an error. With it, each
 * such part is reported.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type ClusterId, type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { sliceCost, withBudget } from '../../base/tasks/work.js';
import type { OpenedWal } from '../../formats/wal/open.js';
import type { WalMetadata } from '../../formats/wal/records.js';
import { emptyLog, type RecoveredLog } from '../../member/log/recovered-log.js';
import { commitWholeLog } from '../../member/log/whole-log.js';
import { appliedKey, readRecordedNumber, termKey } from '../../mvcc/buckets.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { Replay } from '../../server/offline-replay.js';
import type { ErrorName } from '../../wire/errors.js';
import { logFolderOf, snapFolderOf } from '../data-dir/layout.js';
import { type SavedSnapshot, saveSnapshotFile } from '../snapshot/snapshot-file.js';
import { openStoredValues, type StoredValues } from '../values/stored-values.js';
import { identityOf, recoveredOf } from '../wal/member-log.js';
import { isRestoredLog } from '../wal/restored-log.js';
import { logExists } from '../wal/wal.js';
import { hashValues } from './database-hash.js';
import { checkOutput, workFolderOf } from './output-file.js';
import { salvageValues } from './salvage.js';
import { makeScratchFolder } from './scratch-folder.js';
import { copyValues } from './scratch-values.js';
import { newestSnapshot, openStoppedLog } from './stopped-log.js';
import { NoSpaceError, onFatal, rejectOnWriteFailure } from './tool-failure.js';
import type { Progress } from './verify/findings.js';

export interface RescueOptions {
  readonly dataDir: string;
  /** Empty if the log is inside the data directory. */
  readonly walDir: string;
  /** The snapshot file to write. */
  readonly file: string;
  readonly despiteDamage: boolean;
  readonly progress: Progress;
}

export interface RescueResult extends SavedSnapshot {
  /** One line for each part that could not be read. */
  readonly lost: readonly string[];
  /** One line for each way in which the snapshot may be wrong as a result. */
  readonly risks: readonly string[];
  /** The number of entries from an uncommitted removal of the member on, which the snapshot omits. */
  readonly omitted: number;
}

/** A placeholder identity for when the log is lost. A snapshot file does not record its member. */
const placeholderIdentity: WalMetadata = { memberId: 1n as MemberId, clusterId: 1n as ClusterId };

/** Writes the snapshot file. Rejects if any data is unreadable and `despiteDamage` is not set. */
export async function rescue(options: RescueOptions): Promise<RescueResult> {
  checkOutput(options.file);
  mkdirSync(dirname(options.file), { recursive: true, mode: 0o700 });
  const scratch = makeScratchFolder(workFolderOf(options.file));
  try {
    return await rejectOnWriteFailure(() => new Rescue(options, join(scratch.path, 'values')).run());
  } finally {
    scratch.remove();
  }
}

interface Source {
  readonly values: StoredValues;
  readonly recovered: RecoveredLog;
}

/** Hashes a stopped member's history, including the unapplied entries of its log. */
export async function hashStoppedMember(dataDir: string, revision: number): Promise<KvHash | ErrorName> {
  const scratch = makeScratchFolder(tmpdir());
  const defaults = { walDir: '', file: '', despiteDamage: false, progress() {} };
  try {
    return await new Rescue({ ...defaults, dataDir }, join(scratch.path, 'values')).replay(
      'committed',
      (_state, values) => hashInSlices(values, revision),
    );
  } finally {
    scratch.remove();
  }
}

/** Pauses between slices, so that a signal is handled. */
async function hashInSlices(values: StoredValues, revision: number): Promise<KvHash | ErrorName> {
  for (const work = withBudget(sliceCost, (budget) => hashValues(values, revision, budget)); ; await nextTurn()) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

class Rescue {
  readonly #options: RescueOptions;
  readonly #scratch: string;
  readonly #snapFolder: string;
  readonly #logFolder: string;
  readonly #lost: string[] = [];
  #risks: readonly string[] = [];

  constructor(options: RescueOptions, scratch: string) {
    this.#options = options;
    this.#scratch = scratch;
    this.#snapFolder = snapFolderOf(options.dataDir);
    this.#logFolder = logFolderOf(options);
  }

  run(): Promise<RescueResult> {
    const { file, progress } = this.#options;
    return this.replay('whole', async (state, _values, last) => {
      const saved = await saveSnapshotFile(state.dump(), file, progress);
      const omitted = state.error === undefined ? Math.max(0, last - state.applied) : 0;
      return { ...saved, lost: this.#lost, risks: this.#risks, omitted };
    });
  }

  /** Replays the log on a working copy, then calls `use` with the resulting state and the last log index. */
  async replay<T>(
    extent: 'whole' | 'committed',
    use: (state: Replay, values: StoredValues, last: number) => Promise<T>,
  ): Promise<T> {
    const { identity, log } = this.#openLog();
    const { values, recovered } = await this.#openSource(log);
    try {
      const applied = readRecordedNumber(values, appliedKey);
      const replayed = extent === 'whole' ? commitWholeLog(recovered, applied, identity.memberId) : recovered;
      const state = new Replay({ identity, values, recovered: replayed, log: silentLogger });
      while (!state.step()) await nextTurn();
      if (state.error !== undefined) this.#reportLoss(`the rest of the log: ${state.error}`);
      return await use(state, values, recovered.entries.at(-1)?.index ?? 0);
    } finally {
      await values.close();
    }
  }

  #openLog(): { readonly identity: WalMetadata; readonly log: RecoveredLog } {
    const wal = logExists(this.#logFolder) ? this.#openWal() : `there is no log in ${this.#logFolder}`;
    if (typeof wal === 'string') {
      this.#reportLoss(`the log: ${wal}`);
      return { identity: placeholderIdentity, log: emptyLog };
    }
    return { identity: identityOf(wal), log: recoveredOf(wal) };
  }

  /** Opens the log. Returns an error message if it is completely unreadable. */
  #openWal(): OpenedWal | string {
    const newest = newestSnapshot(this.#snapFolder);
    const fullLog = openStoppedLog(this.#logFolder, newest);
    if (typeof fullLog !== 'string') return fullLog;
    const untilDamage = openStoppedLog(this.#logFolder, newest, true);
    if (typeof untilDamage === 'string') return fullLog;
    this.#reportLoss(`the log after entry ${untilDamage.tail.lastIndex}, because of damage: ${fullLog}`);
    return untilDamage;
  }

  async #openSource(log: RecoveredLog): Promise<Source> {
    let values: StoredValues | undefined;
    try {
      values = await copyValues({ dataDir: this.#options.dataDir, scratch: this.#scratch }, log);
      // Scan everything now, while it is still possible to work around damage.
      if (this.#options.despiteDamage) values.scan(0, 0, Number.POSITIVE_INFINITY, () => true);
      return { values, recovered: this.#unappliedLog(values, log) };
    } catch (cause) {
      await values?.close();
      if (!this.#options.despiteDamage || cause instanceof NoSpaceError) throw cause;
      rmSync(this.#scratch, { recursive: true, force: true });
      return this.#salvage(log, cause);
    }
  }

  /** Returns the log entries after the applied index, if there are any. */
  #unappliedLog(values: StoredValues, log: RecoveredLog): RecoveredLog {
    const applied = readRecordedNumber(values, appliedKey);
    const last = log.entries.at(-1)?.index ?? log.snapshot.index;
    if (applied > 0 && applied < log.snapshot.index)
      this.#reportLoss(
        `all changes after entry ${applied}: the value store ends there, and the log continues after ${log.snapshot.index}`,
      );
    else if (applied <= last) return log;
    else if (log !== emptyLog)
      this.#reportLoss(`the end of the log: it stops at entry ${last}, but the value store is at entry ${applied}`);
    const term = readRecordedNumber(values, termKey);
    const snapshot = { index: applied, term, confState: undefined };
    return { snapshot, hardState: { term, vote: noMember, commit: applied }, entries: [] };
  }

  /**
   * Works around damaged values: replays the entire log if it was never truncated, and otherwise uses the readable
   * values.
   */
  async #salvage(log: RecoveredLog, cause: unknown): Promise<Source> {
    const fullLog = openStoppedLog(this.#logFolder, { index: 0, term: 0 }, true);
    const isComplete =
      typeof fullLog !== 'string' && fullLog.entries[0]?.index === 1 && !isRestoredLog(this.#logFolder);
    // Reading the log from the start can reveal damage before the newest snapshot.
    const isTruncated = isComplete && fullLog.tail.lastIndex < (log.entries.at(-1)?.index ?? log.snapshot.index);
    if (!isComplete || isTruncated || this.#lost.length > 0) {
      const salvaged = await this.#readableValues(log).catch((failure: unknown) => {
        if (failure instanceof NoSpaceError) throw failure;
        return undefined;
      });
      if (salvaged !== undefined) return salvaged;
    }
    if (!isComplete) throw cause;
    if (isTruncated) this.#reportLoss(`the values, and the log after entry ${fullLog.tail.lastIndex}`);
    return {
      values: openStoredValues(join(this.#scratch, 'replayed'), { onFatal }),
      recovered: recoveredOf(fullLog),
    };
  }

  /** Copies the readable values. Rejects if the catalog cannot be read. */
  async #readableValues(log: RecoveredLog): Promise<Source> {
    const place = { dataDir: this.#options.dataDir, scratch: this.#scratch };
    const hasLogAfter = (index: number) => log.snapshot.index <= index && index < (log.entries.at(-1)?.index ?? 0);
    const { values, lost, risks, canApplyLog } = await salvageValues(place, hasLogAfter);
    for (const what of lost) this.#reportLoss(what);
    this.#risks = risks;
    if (!canApplyLog) this.#reportLoss('the log, because it is unknown which of its entries the values include');
    return { values, recovered: this.#unappliedLog(values, canApplyLog ? log : emptyLog) };
  }

  #reportLoss(what: string): void {
    if (!this.#options.despiteDamage) throw new Error(`cannot read ${what}`);
    this.#lost.push(what);
  }
}
