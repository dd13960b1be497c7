/**
 * Reclaims the space of dropped rows by copying adjacent value files into one without them.
 *
 *     begin: chooses the files and starts to copy them in the background
 *     install: replaces them with the copy, and removes files without live rows, in one transaction of the catalog
 *
 * `backlog.ts` decides how much of the time is spent on copies.
 *
 * Rule: a copy contains only committed rows, and leaves out only rows whose drop is committed. Suppose that it left out
 * a row that a compaction had just dropped, and the member crashed after the install but before the next commit. The
 * member would restart in the state before the compaction, with that row missing. Both steps therefore run between
 * commits.
 *
 * Rule: a defragmentation leaves no data of a dropped row. A dictionary holds rows of other files, so it also copies each
 * file whose dictionary has such a row, and gives it a new one.
 *
 * Rule: a copy is optional. If it fails, or would fill the disk, it is deleted and the store continues.
 */

import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import { printBytes } from '../../base/text/go-text.js';
import type { Io } from '../io.js';
import type { DiskReserve } from '../space/disk-reserve.js';
import { type Backlog, dutyCycleOf, pauseMsOf } from './backlog.js';
import type { Catalog } from './catalog.js';
import { type Changes, updateOf } from './changes.js';
import { copyLiveRows, eachDroppedSince, pickAdjacentFiles, pickSparsest, type SelectionRules } from './collect.js';
import { isZstd, noDictionary } from './dictionary.js';
import type { HeldFiles } from './held-files.js';
import type { RecodeTask } from './recode.js';
import { holdsDroppedRow } from './sample.js';
import type { ValueFile } from './value-file.js';
import type { ValueFiles } from './value-files.js';

export interface CollectorDeps {
  readonly io: Io;
  readonly folder: string;
  readonly fileBytes: number;
  readonly catalog: Catalog;
  readonly valueFiles: ValueFiles;
  readonly changes: Changes;
  /** Keeps replaced files on disk while views still read them. */
  readonly heldFiles: HeldFiles;
  readonly counters: DiskCounters;
  readonly freeBytes: () => number;
  readonly reserve: DiskReserve | undefined;
  /** The total bytes appended to the store, used to detect writes. */
  readonly appendedBytes: () => number;
  readonly isLive: (main: number, sub: number) => boolean;
  /** See `RecodeTask`. */
  readonly isolatesRows: () => boolean;
  /** Whether to copy files even if less than half of their data is dropped. */
  readonly isNearQuota: () => boolean;
  /** Requests the next `install` and `begin`, usually because a copy has finished or failed. */
  readonly wake: () => void;
  /** Called when a background copy fails. */
  readonly onCopyFailed: (reason: string) => void;
}

/** Called on completion, with a one-line error message if it failed. */
export type CollectCallback = (error: string | undefined) => void;

/**
 * A copy must leave free space for the log and for commits: as much as its own size, up to this limit. If there is a
 * `DiskReserve`, its margin applies instead.
 */
const marginBytesMax = 16 << 20;
/** Background copies pause for this long after a failure. */
const failureBackoffMs = 30_000;
/** The store counts as idle after this long without a write. */
const idleAfterMs = 1000;
/** The polling interval for new work, which can appear without a commit when space is freed or a view closes. */
const recheckMs = 5000;

interface Copy extends RecodeTask {
  isComplete: boolean;
}

export class Collector {
  readonly #deps: CollectorDeps;
  /** When the last copy ended, and how long it took. */
  #lastCopy = { endedMs: 0, tookMs: 0 };
  /** The last time at which new writes were seen. */
  #lastWrite = { bytes: 0, atMs: Number.NEGATIVE_INFINITY };
  #cancelRetry: (() => void) | undefined;
  #copy: Copy | undefined;
  #copying: Promise<void> | undefined;
  #isStopped = false;
  /** Callbacks of `collectAll` calls that have not finished. */
  #requests: CollectCallback[] = [];
  /** The files that those calls cover, and whether the dictionary of each holds a dropped row. */
  readonly #requestedFiles = new Map<ValueFile, 'unchecked' | 'clean' | 'stale'>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: CollectorDeps) {
    this.#deps = deps;
  }

  get isCopying(): boolean {
    return this.#copy !== undefined;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Starts no more copies, and aborts an incomplete one. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelRetry?.();
  }

  /** Waits for the copy in flight and deletes it. Call this once no further commit can install it. */
  async close(): Promise<void> {
    await this.#copying;
    this.#discard();
  }

  #discard(): void {
    void this.#copy?.into.remove();
    this.#copy = undefined;
  }

  /** Reclaims even small amounts of space, in all files but the last. Calls `done` when nothing is left to reclaim. */
  collectAll(done: CollectCallback): void {
    this.#requests.push(done);
    for (const valueFile of this.#deps.valueFiles.all.slice(0, -1)) this.#requestedFiles.set(valueFile, 'unchecked');
    if (this.#copy !== undefined) this.#requestedFiles.set(this.#copy.into, 'unchecked');
  }

  /** Calls the callbacks of all `collectAll` calls. */
  finishRequests(error?: string): void {
    this.#requestedFiles.clear();
    for (const done of this.#requests.splice(0)) done(error);
  }

  /** Replaces the copied files with a finished copy, and removes the files that have no live rows. */
  async install(): Promise<void> {
    const { io, catalog, valueFiles, heldFiles, counters } = this.#deps;
    const startedMs = io.nowMs();
    const copy = this.#copy?.isComplete ? this.#copy : undefined;
    if (copy !== undefined) {
      this.#copy = undefined;
      this.#replace(copy);
    }
    // Removing files without live rows costs neither space nor time, so it is never delayed.
    const dead = this.#isStopped ? [] : valueFiles.all.filter((file) => this.#isDead(file));
    for (const file of dead) {
      catalog.removeValueFile(file);
      valueFiles.replace([file], undefined);
    }
    const obsolete = [...(copy?.sources.map(({ valueFile }) => valueFile) ?? []), ...dead];
    if (obsolete.length === 0) return;
    await catalog.commit();
    const removals: Promise<void>[] = [];
    heldFiles.add(obsolete, (valueFile) => void removals.push(valueFile.remove()));
    valueFiles.recomputeSize();
    // The space that is now free may let a failed copy succeed.
    if (dead.length > 0) this.#pausedUntilMs = Number.NEGATIVE_INFINITY;
    if (this.#requests.length > 0) await Promise.all(removals);
    counters.commitRebalanceSeconds.observe((io.nowMs() - startedMs) / 1000);
  }

  /** Whether the file has stopped growing, and the catalog has all its blocks. */
  #isCommitted(file: ValueFile): boolean {
    return file !== this.#deps.valueFiles.last && !this.#deps.changes.hasUnsealedBlocks(file);
  }

  /** Whether the file can be removed without a copy: all its rows are dropped, and those drops are committed. */
  #isDead(file: ValueFile): boolean {
    if (file.droppedRows < file.rows || !this.#isCommitted(file)) return false;
    const isCopied = this.#copy?.sources.some(({ valueFile }) => valueFile === file) === true;
    return !isCopied && this.#deps.changes.droppedIn(file).length === 0;
  }

  /** Starts copying the next files that are worth reclaiming. */
  begin(): void {
    if (this.#copy !== undefined || this.#isStopped) return;
    const { io, changes, fileBytes, wake } = this.#deps;
    const isDefragmenting = this.#requests.length > 0;
    if (isDefragmenting && this.#checkNextDictionary()) return;
    const rules: SelectionRules = {
      fileBytes,
      isDefragmenting,
      isEligible: (valueFile) =>
        this.#isCommitted(valueFile) && (!isDefragmenting || this.#requestedFiles.has(valueFile)),
      hasDroppedData: (valueFile) => valueFile.droppedRows > 0 || this.#requestedFiles.get(valueFile) === 'stale',
      liveBytesOf: (valueFile) => changes.liveBytesOf(valueFile),
    };
    const hasRecentWrites = this.#detectRecentWrites();
    const files = this.#filesToReclaim(rules);
    if (files.length === 0) this.finishRequests();
    // The callbacks may have stopped the collector, or requested a commit.
    if (files.length === 0 && isDefragmenting) return wake();
    this.#cancelRetry?.();
    if (files.length === 0) {
      this.#cancelRetry = io.after(recheckMs, wake);
      return;
    }
    const dutyCycle = isDefragmenting ? 1 : this.#dutyCycle();
    const resumeAtMs = this.#lastCopy.endedMs + (hasRecentWrites ? pauseMsOf(this.#lastCopy.tookMs, dutyCycle) : 0);
    const delayMs = isDefragmenting ? 0 : Math.max(resumeAtMs, this.#pausedUntilMs) - io.nowMs();
    if (delayMs > 0) {
      // Check again later, because no commit may follow.
      this.#cancelRetry = io.after(Math.min(delayMs, idleAfterMs), wake);
      return;
    }
    try {
      this.#startCopy(files);
    } catch (cause) {
      this.#onCopyError(cause);
    }
  }

  /** Checks one file for the running defragmentation, and continues in the next turn. Returns false if none is left. */
  #checkNextDictionary(): boolean {
    const { io, valueFiles, isLive, wake } = this.#deps;
    const file = valueFiles.all.find((each) => this.#requestedFiles.get(each) === 'unchecked');
    if (file === undefined) return false;
    try {
      // A dictionary of format 4 has only rows of its own file.
      const isStale =
        file.droppedRows < file.rows && isZstd(file.dictionary) && holdsDroppedRow(file.dictionary, isLive);
      this.#requestedFiles.set(file, isStale ? 'stale' : 'clean');
      void io.nextTurn().then(() => this.#isStopped || wake());
    } catch (cause) {
      this.#onCopyError(cause);
    }
    return true;
  }

  #detectRecentWrites(): boolean {
    const { io, appendedBytes } = this.#deps;
    if (appendedBytes() !== this.#lastWrite.bytes) this.#lastWrite = { bytes: appendedBytes(), atMs: io.nowMs() };
    return io.nowMs() - this.#lastWrite.atMs < idleAfterMs;
  }

  get backlog(): Backlog {
    const backlog = { deadBytes: 0, liveBytes: 0 };
    for (const file of this.#deps.valueFiles.all) {
      backlog.deadBytes += file.droppedBytes;
      backlog.liveBytes += file.plainBytes - file.droppedBytes;
    }
    return backlog;
  }

  #dutyCycle(): number {
    const { fileBytes, freeBytes, isNearQuota } = this.#deps;
    return isNearQuota() ? 1 : dutyCycleOf(this.backlog, { fileBytes, freeBytes: freeBytes() });
  }

  /** Picks the files to reclaim. If their copy does not fit on the disk, picks the file with the smallest copy. */
  #filesToReclaim(rules: SelectionRules): ValueFile[] {
    const { valueFiles, isNearQuota, freeBytes } = this.#deps;
    const files = pickAdjacentFiles(valueFiles.all, rules);
    if (files.length === 0)
      return !rules.isDefragmenting && isNearQuota() ? pickSparsest(valueFiles.all, rules) : files;
    if (this.#copyBytesOf(files) <= freeBytes()) return files;
    const singles = valueFiles.all.filter((file) => pickAdjacentFiles([file], rules).length > 0);
    singles.sort((a, b) => this.#copyBytesOf([a]) - this.#copyBytesOf([b]));
    return singles.length > 0 ? singles.slice(0, 1) : files;
  }

  /** The expected size of a copy. */
  #copyBytesOf(files: readonly ValueFile[]): number {
    const bytesOf = (file: ValueFile) =>
      (this.#deps.changes.liveBytesOf(file) * file.length) / Math.max(1, file.plainBytes);
    return Math.round(files.reduce((bytes, file) => bytes + bytesOf(file), 0));
  }

  /** Picks the dictionary of the file with the most live data, whose blocks can then be copied as they are. */
  #dictionaryToKeep(files: readonly ValueFile[]): RecodeTask['dictionary'] {
    const { changes } = this.#deps;
    const largest = files.reduce((a, b) => (changes.liveBytesOf(b) > changes.liveBytesOf(a) ? b : a));
    if (largest.droppedRows === largest.rows || this.#requestedFiles.get(largest) === 'stale') return undefined;
    const { dictionary } = largest;
    return dictionary !== noDictionary && isZstd(dictionary) ? dictionary : undefined;
  }

  #startCopy(files: readonly ValueFile[]): void {
    const { io, folder, valueFiles, changes, wake, reserve, appendedBytes, isolatesRows } = this.#deps;
    const startedMs = io.nowMs();
    const liveBytes = Math.round(files.reduce((bytes, file) => bytes + changes.liveBytesOf(file), 0));
    const neededBytes = this.#copyBytesOf(files);
    const marginBytes = reserve === undefined ? Math.min(neededBytes, marginBytesMax) : 0;
    this.#requireSpace(neededBytes + marginBytes);
    const sources = files.map((valueFile) => ({
      valueFile,
      omitted: valueFile.copyDroppedBits(changes.droppedIn(valueFile)),
    }));
    const dictionary = this.#dictionaryToKeep(files);
    const copy: Copy = { sources, liveBytes, dictionary, isolatesRows, into: valueFiles.create(), isComplete: false };
    this.#copy = copy;
    const checkAbort = () => {
      if (this.#isStopped) throw new Error('the store is closing');
      this.#requireSpace(marginBytes);
    };
    const onCopied = () => {
      copy.isComplete = true;
      this.#lastCopy = { endedMs: io.nowMs(), tookMs: io.nowMs() - startedMs };
    };
    const retry = reserve?.retryOptionalWrite.bind(reserve);
    this.#copying = copyLiveRows(copy, { io, folder, appendedBytes, checkAbort, retry })
      .then(onCopied, (cause: unknown) => this.#onCopyError(cause))
      .finally(wake);
  }

  #requireSpace(neededBytes: number): void {
    const free = this.#deps.freeBytes();
    if (free >= neededBytes) return;
    const sizes = `needs ${printBytes(neededBytes)}, but ${printBytes(free)} is free`;
    throw new Error(`no space left on device: copying the values in ${this.#deps.folder} ${sizes}`);
  }

  #onCopyError(cause: unknown): void {
    if (isBug(cause)) throw cause;
    this.#discard();
    if (this.#isStopped) return;
    this.#pausedUntilMs = this.#deps.io.nowMs() + failureBackoffMs;
    this.#cancelRetry = this.#deps.io.after(recheckMs, this.#deps.wake);
    if (this.#requests.length > 0) this.finishRequests(errorText(cause));
    else this.#deps.onCopyFailed(errorText(cause));
  }

  #replace(copy: Copy): void {
    const { sources, into } = copy;
    const { catalog, valueFiles, changes } = this.#deps;
    const committed = this.#markRowsDroppedDuringCopy(copy);
    for (const { valueFile } of sources) {
      changes.forget(valueFile);
      catalog.removeValueFile(valueFile);
    }
    const replaced = sources.map(({ valueFile }) => valueFile);
    if (into.rows === 0) {
      valueFiles.replace(replaced, undefined);
      void into.remove();
      return;
    }
    valueFiles.replace(replaced, into);
    catalog.writeUpdate(updateOf(into, 0, committed));
  }

  /**
   * Marks rows in the copy that were dropped while it was being made. Returns those whose drop is already committed,
   * because the catalog must record them now.
   */
  #markRowsDroppedDuringCopy({ sources, into, liveBytes }: Copy): number[] {
    const { changes } = this.#deps;
    const uncommitted = new Map(sources.map(({ valueFile }) => [valueFile, new Set(changes.droppedIn(valueFile))]));
    const committed: number[] = [];
    const files = sources.map(({ valueFile }) => valueFile);
    const bytesSince = files.reduce(
      (left, { plainBytes, droppedBytes }) => left - (plainBytes - droppedBytes),
      liveBytes,
    );
    const rowsSince = files.reduce((left, { rows, droppedRows }) => left - (rows - droppedRows), into.rows);
    // Only the total size of these rows is known, so each counts as the average.
    const bytes = Math.max(0, bytesSince) / rowsSince;
    eachDroppedSince(sources, (row, valueFile, old) => {
      if (uncommitted.get(valueFile)?.has(old)) changes.drop(into, row, bytes);
      else if (into.markDropped(row, bytes)) committed.push(row);
    });
    return committed;
  }
}
