/**
 * Reclaims the space of dropped rows by copying adjacent value files into one without them. Copies are compressed, so
 * an idle collector also copies full files just to compress them.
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
 * Rule: a copy is optional. If it fails, or would fill the disk, it is deleted and the store continues.
 */

import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import { printBytes } from '../../base/text/go-text.js';
import type { Io } from '../io.js';
import { codeOf } from '../platform.js';
import { type DiskReserve, isDiskFull } from '../space/disk-reserve.js';
import { type Backlog, dutyCycleOf, pauseMsOf } from './backlog.js';
import type { Catalog } from './catalog.js';
import { type Changes, updateOf } from './changes.js';
import {
  copyLiveRows,
  eachDroppedSince,
  pickAdjacentFiles,
  pickSparsest,
  type SelectionRules,
  type Source,
} from './collect.js';
import type { HeldFiles } from './held-files.js';
import type { RecodeSource, RecodeTask } from './recode.js';
import { Recoder } from './recoder.js';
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
  readonly compression: Compression;
  readonly mayUseThread: boolean;
  /** The total bytes appended to the store, used to detect writes. */
  readonly appendedBytes: () => number;
  /** How much the store may still grow before it nears its quota. Files that are kept for views count too. */
  readonly bytesUntilNearQuota: () => number;
  /** Whether to copy files even if less than half of their data is dropped. */
  readonly isNearQuota: () => boolean;
  /** Requests the next `install` and `begin`, usually because a copy has finished or failed. */
  readonly wake: () => void;
  /** Called when a background copy fails. */
  readonly onCopyFailed: (reason: string) => void;
}

/** `all` compresses every full file. `whenReclaiming` compresses only files that are copied to reclaim space. */
export type Compression = 'all' | 'whenReclaiming';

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

interface Copy {
  readonly sources: readonly Source[];
  readonly into: ValueFile;
  /** The live size of the source files when the copy began. */
  readonly liveBytes: number;
  isComplete: boolean;
}

const isTransientError = (cause: unknown): boolean => isDiskFull(cause) || codeOf(cause) === 'EMFILE';

const awaitsCompression = (file: ValueFile): boolean => !file.isCompressed && !file.wasCompressionTried;

const recodeSourceOf = ({ valueFile: { path, index, length, rows }, omitted }: Source): RecodeSource => ({
  path,
  index: index.pack(0, index.count),
  length,
  rows,
  omitted,
});

export class Collector {
  readonly #deps: CollectorDeps;
  readonly #recoder: Recoder;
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
  /** The files that those calls cover. */
  readonly #requestedFiles = new Set<ValueFile>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: CollectorDeps) {
    this.#deps = deps;
    this.#recoder = new Recoder(deps.io, deps.mayUseThread);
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
    await this.#recoder.close();
  }

  #discard(): void {
    void this.#copy?.into.remove();
    this.#copy = undefined;
  }

  /** Reclaims even small amounts of space, in all files but the last. Calls `done` when nothing is left to reclaim. */
  collectAll(done: CollectCallback): void {
    this.#requests.push(done);
    for (const valueFile of this.#deps.valueFiles.all.slice(0, -1)) this.#requestedFiles.add(valueFile);
    if (this.#copy !== undefined) this.#requestedFiles.add(this.#copy.into);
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

  /** Starts copying the next files that are worth reclaiming or compressing. */
  begin(): void {
    if (this.#copy !== undefined || this.#isStopped) return;
    const { io, changes, fileBytes, wake } = this.#deps;
    const isDefragmenting = this.#requests.length > 0;
    const rules: SelectionRules = {
      fileBytes,
      isDefragmenting,
      isEligible: (valueFile) =>
        this.#isCommitted(valueFile) && (!isDefragmenting || this.#requestedFiles.has(valueFile)),
      liveBytesOf: (valueFile) => changes.liveBytesOf(valueFile),
    };
    const hasRecentWrites = this.#detectRecentWrites();
    const files = this.#filesToReclaim(rules);
    if (files.length === 0) this.finishRequests();
    // The callbacks may have stopped the collector, or requested a commit.
    if (files.length === 0 && isDefragmenting) return wake();
    const toCompress = files.length === 0 ? this.#fileToCompress(rules) : undefined;
    this.#cancelRetry?.();
    if (toCompress === undefined && files.length === 0) {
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
    // Under write load, defer compression, because the surviving rows may soon be dropped too.
    const isBackgroundReclaim = toCompress === undefined && !isDefragmenting;
    const skipsCompression = isBackgroundReclaim && hasRecentWrites && !files.some((file) => file.isCompressed);
    try {
      if (toCompress !== undefined) toCompress.wasCompressionTried = true;
      this.#startCopy(
        toCompress ? [toCompress] : files,
        toCompress ? 'required' : skipsCompression ? 'none' : 'optional',
        dutyCycle === 1,
      );
    } catch (cause) {
      this.#onCopyError(cause, toCompress !== undefined);
    }
  }

  #detectRecentWrites(): boolean {
    const { io, appendedBytes } = this.#deps;
    if (appendedBytes() !== this.#lastWrite.bytes) this.#lastWrite = { bytes: appendedBytes(), atMs: io.nowMs() };
    return io.nowMs() - this.#lastWrite.atMs < idleAfterMs;
  }

  get backlog(): Backlog {
    const { valueFiles, compression } = this.#deps;
    const backlog = { deadBytes: 0, liveBytes: 0, plainBytes: 0 };
    for (const file of valueFiles.all) {
      backlog.deadBytes += file.droppedBytes;
      backlog.liveBytes += file.plainBytes - file.droppedBytes;
      if (compression === 'all' && awaitsCompression(file)) backlog.plainBytes += file.length;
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

  /**
   * Picks a file to compress, if the copy fits on the disk. Skips the newest values, which watchers still read.
   *
   * If an open view includes the file, the original stays on disk beside its copy, so compressing it takes space at
   * first. That could make `HeldFiles` evict the view, and abort a snapshot transfer for the sake of optional work.
   * Such a file is therefore picked only if there is ample space, both on the disk and under the quota.
   */
  #fileToCompress({ isEligible, fileBytes }: SelectionRules): ValueFile | undefined {
    const { valueFiles, compression, heldFiles, counters, freeBytes, bytesUntilNearQuota } = this.#deps;
    if (compression !== 'all') return undefined;
    const recent = valueFiles.last.length < fileBytes / 4 ? valueFiles.all.at(-2) : undefined;
    const mayCompress = (file: ValueFile) => awaitsCompression(file) && isEligible(file);
    const waiting = valueFiles.all.filter((file) => file !== recent && mayCompress(file));
    const free = waiting.length === 0 ? 0 : freeBytes();
    const canKeepBoth = ({ length }: ValueFile) =>
      length <= bytesUntilNearQuota() && counters.heldBytes + 2 * length <= free / 2;
    return waiting.find((file) => (heldFiles.isInView(file) ? canKeepBoth(file) : this.#copyBytesOf([file]) <= free));
  }

  #startCopy(files: readonly ValueFile[], compression: RecodeTask['compression'], isUrgent: boolean): void {
    const { io, folder, valueFiles, changes, wake, reserve } = this.#deps;
    const startedMs = io.nowMs();
    const liveBytes = Math.round(files.reduce((bytes, file) => bytes + changes.liveBytesOf(file), 0));
    const neededBytes = this.#copyBytesOf(files);
    const marginBytes = reserve === undefined ? Math.min(neededBytes, marginBytesMax) : 0;
    this.#requireSpace(neededBytes + marginBytes);
    const sources = files.map((valueFile) => ({
      valueFile,
      omitted: valueFile.copyDroppedBits(changes.droppedIn(valueFile)),
    }));
    const copy: Copy = { sources, into: valueFiles.create(), liveBytes, isComplete: false };
    this.#copy = copy;
    const pieces = this.#recoder.run({ sources: sources.map(recodeSourceOf), liveBytes, compression }, isUrgent);
    const checkAbort = () => {
      if (this.#isStopped) throw new Error('the store is closing');
      this.#requireSpace(marginBytes);
    };
    const onCopied = (isComplete: boolean) => {
      copy.isComplete = isComplete;
      this.#lastCopy = { endedMs: io.nowMs(), tookMs: io.nowMs() - startedMs };
      if (compression === 'none') copy.into.wasCompressionTried = false;
      if (!isComplete) this.#discard();
    };
    this.#copying = copyLiveRows(io, folder, pieces, copy.into, {
      checkAbort,
      retry: reserve?.retryOptionalWrite.bind(reserve),
    })
      .then(onCopied, (cause: unknown) => this.#onCopyError(cause, compression === 'required'))
      .finally(wake);
  }

  #requireSpace(neededBytes: number): void {
    const free = this.#deps.freeBytes();
    if (free >= neededBytes) return;
    const sizes = `needs ${printBytes(neededBytes)}, but ${printBytes(free)} is free`;
    throw new Error(`no space left on device: copying the values in ${this.#deps.folder} ${sizes}`);
  }

  #onCopyError(cause: unknown, isCompressionOnly: boolean): void {
    if (isBug(cause)) throw cause;
    // Let a later attempt compress the file only after a transient error. A damaged file would fail every time.
    if (isCompressionOnly && isTransientError(cause))
      for (const { valueFile } of this.#copy?.sources ?? []) valueFile.wasCompressionTried = false;
    this.#discard();
    if (this.#isStopped) return;
    this.#pausedUntilMs = this.#deps.io.nowMs() + failureBackoffMs;
    this.#cancelRetry = this.#deps.io.after(recheckMs, this.#deps.wake);
    if (this.#requests.length > 0 && !isCompressionOnly) this.finishRequests(errorText(cause));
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
