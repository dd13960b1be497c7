/**
 * Reclaims the space of dropped rows by copying neighbouring value files into one without them. Copies are compressed,
 * so an idle collector also copies full files just to compress them.
 *
 *     begin: chooses the files and starts to copy them in the background
 *     install: replaces them with the copy, and removes files without live rows, in one transaction of the catalog
 *
 * `debt.ts` decides how much of the time is spent on copies.
 *
 * Rule: only rows that are in the catalog are copied, and only rows whose drop is in the catalog are left out. Both
 * steps therefore run between two commits.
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
import type { Catalog } from './catalog.js';
import { type Changes, updateOf } from './changes.js';
import { copyLiveRows, eachDroppedSince, pickRun, pickSparsest, type RunRules, type Source } from './collect.js';
import { type Debt, dutyCycleOf, pauseMsOf } from './debt.js';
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
  readonly held: HeldFiles;
  readonly counters: DiskCounters;
  readonly freeBytes: () => number;
  readonly reserve: DiskReserve | undefined;
  readonly compression: Compression;
  readonly mayUseThread: boolean;
  /** The total bytes appended to the store, used to detect writes. */
  readonly appendedBytes: () => number;
  /** How many more bytes open views may pin on disk before the store nears its quota. */
  readonly holdableBytes: () => number;
  /** Whether to copy files even if less than half of their data is dropped. */
  readonly isNearQuota: () => boolean;
  /** Requests the next `install` and `begin`, usually because a copy has finished or failed. */
  readonly wake: () => void;
  /** Called when a background copy fails. */
  readonly onCopyFailed: (reason: string) => void;
}

/** `all` compresses every full file, `copies` only those that are copied anyway. */
export type Compression = 'all' | 'copies';

/** Called on completion, with a one-line error message if it failed. */
export type CollectCallback = (error: string | undefined) => void;

/**
 * Caps the space that a copy must leave free for the log and commits, which is otherwise the size of the copy. A
 * `DiskReserve` applies its own margin instead.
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
    const { io, catalog, valueFiles, held, counters } = this.#deps;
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
    held.add(obsolete, (valueFile) => void removals.push(valueFile.remove()));
    valueFiles.recomputeSize();
    // The space that is now free may let a failed copy succeed.
    if (dead.length > 0) this.#pausedUntilMs = Number.NEGATIVE_INFINITY;
    if (this.#requests.length > 0) await Promise.all(removals);
    counters.commitRebalanceSeconds.observe((io.nowMs() - startedMs) / 1000);
  }

  #isCommitted(file: ValueFile): boolean {
    return file !== this.#deps.valueFiles.last && !this.#deps.changes.hasUnsealedBlocks(file);
  }

  #isDead(file: ValueFile): boolean {
    if (file.droppedRows < file.rows || !this.#isCommitted(file)) return false;
    const isCopied = this.#copy?.sources.some(({ valueFile }) => valueFile === file) === true;
    return !isCopied && this.#deps.changes.droppedIn(file).length === 0;
  }

  /** Starts copying the next files that are worth reclaiming or compressing. */
  begin(): void {
    if (this.#copy !== undefined || this.#isStopped) return;
    const { io, changes, fileBytes, wake } = this.#deps;
    const isEager = this.#requests.length > 0;
    const rules: RunRules = {
      fileBytes,
      isEager,
      isEligible: (valueFile) => this.#isCommitted(valueFile) && (!isEager || this.#requestedFiles.has(valueFile)),
      liveBytesOf: (valueFile) => changes.liveBytesOf(valueFile),
    };
    const isWriting = this.#detectRecentWrites();
    const run = this.#runToReclaim(rules);
    if (run.length === 0) this.finishRequests();
    // The callbacks may have stopped the collector, or requested a commit.
    if (run.length === 0 && isEager) return wake();
    const toCompress = run.length === 0 ? this.#fileToCompress(rules) : undefined;
    this.#cancelRetry?.();
    if (toCompress === undefined && run.length === 0) {
      this.#cancelRetry = io.after(recheckMs, wake);
      return;
    }
    const share = isEager ? 1 : this.#dutyCycle();
    const resumeAtMs = this.#lastCopy.endedMs + (isWriting ? pauseMsOf(this.#lastCopy.tookMs, share) : 0);
    const delayMs = isEager ? 0 : Math.max(resumeAtMs, this.#pausedUntilMs) - io.nowMs();
    if (delayMs > 0) {
      // Check again later, because no commit may follow.
      this.#cancelRetry = io.after(Math.min(delayMs, idleAfterMs), wake);
      return;
    }
    // Under write load, defer compression, because the surviving rows may soon be dropped too.
    const staysPlain = toCompress === undefined && isWriting && !isEager && !run.some((file) => file.isCompressed);
    try {
      if (toCompress !== undefined) toCompress.isRecoded = true;
      this.#startCopy(
        toCompress ? [toCompress] : run,
        toCompress ? 'required' : staysPlain ? 'none' : 'optional',
        share === 1,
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

  get debt(): Debt {
    const { valueFiles, compression } = this.#deps;
    const debt = { deadBytes: 0, liveBytes: 0, plainBytes: 0 };
    for (const file of valueFiles.all) {
      debt.deadBytes += file.droppedBytes;
      debt.liveBytes += file.plainBytes - file.droppedBytes;
      if (compression === 'all' && !file.isCompressed && !file.isRecoded) debt.plainBytes += file.length;
    }
    return debt;
  }

  #dutyCycle(): number {
    const { fileBytes, freeBytes, isNearQuota } = this.#deps;
    return isNearQuota() ? 1 : dutyCycleOf(this.debt, { fileBytes, freeBytes: freeBytes() });
  }

  /** Picks the files to reclaim. If the best run does not fit on the disk, picks the file with the smallest copy. */
  #runToReclaim(rules: RunRules): ValueFile[] {
    const { valueFiles, isNearQuota, freeBytes } = this.#deps;
    const run = pickRun(valueFiles.all, rules);
    if (run.length === 0) return !rules.isEager && isNearQuota() ? pickSparsest(valueFiles.all, rules) : run;
    if (this.#copyBytesOf(run) <= freeBytes()) return run;
    const singles = valueFiles.all.filter((file) => pickRun([file], rules).length > 0);
    singles.sort((a, b) => this.#copyBytesOf([a]) - this.#copyBytesOf([b]));
    return singles.length > 0 ? singles.slice(0, 1) : run;
  }

  /** The expected size of a copy. */
  #copyBytesOf(run: readonly ValueFile[]): number {
    const bytesOf = (file: ValueFile) =>
      (this.#deps.changes.liveBytesOf(file) * file.length) / Math.max(1, file.plainBytes);
    return Math.round(run.reduce((bytes, file) => bytes + bytesOf(file), 0));
  }

  /**
   * Picks a file to compress, if the copy fits on the disk. Skips recent values, which watchers read. An open view pins
   * the original on disk, so such a file is picked only if the extra space will not get the view evicted.
   */
  #fileToCompress({ isEligible, fileBytes }: RunRules): ValueFile | undefined {
    const { valueFiles, compression, held, counters, freeBytes, holdableBytes } = this.#deps;
    if (compression !== 'all') return undefined;
    const recent = valueFiles.last.length < fileBytes / 4 ? valueFiles.all.at(-2) : undefined;
    const waiting = valueFiles.all.filter(
      (file) => !file.isCompressed && !file.isRecoded && file !== recent && isEligible(file),
    );
    const free = waiting.length === 0 ? 0 : freeBytes();
    const mayBeHeld = ({ length }: ValueFile) =>
      length <= holdableBytes() && counters.heldBytes + 2 * length <= free / 2;
    return waiting.find((file) => (held.isInView(file) ? mayBeHeld(file) : this.#copyBytesOf([file]) <= free));
  }

  #startCopy(run: readonly ValueFile[], compression: RecodeTask['compression'], isUrgent: boolean): void {
    const { io, folder, valueFiles, changes, wake, reserve } = this.#deps;
    const startedMs = io.nowMs();
    const liveBytes = Math.round(run.reduce((bytes, file) => bytes + changes.liveBytesOf(file), 0));
    const neededBytes = this.#copyBytesOf(run);
    const marginBytes = reserve === undefined ? Math.min(neededBytes, marginBytesMax) : 0;
    this.#requireSpace(neededBytes + marginBytes);
    const sources = run.map((valueFile) => ({
      valueFile,
      omitted: valueFile.droppedBits(changes.droppedIn(valueFile)),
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
      if (compression === 'none') copy.into.isRecoded = false;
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
    // Retry only transient errors. A damaged file would fail again.
    if (isCompressionOnly && (isDiskFull(cause) || codeOf(cause) === 'EMFILE'))
      for (const { valueFile } of this.#copy?.sources ?? []) valueFile.isRecoded = false;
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
    const committed = this.#carryDrops(copy);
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
  #carryDrops({ sources, into, liveBytes }: Copy): number[] {
    const { changes } = this.#deps;
    const uncommitted = new Map(sources.map(({ valueFile }) => [valueFile, new Set(changes.droppedIn(valueFile))]));
    const committed: number[] = [];
    const files = sources.map(({ valueFile }) => valueFile);
    const bytesSince = files.reduce(
      (left, { plainBytes, droppedBytes }) => left - (plainBytes - droppedBytes),
      liveBytes,
    );
    const rowsSince = files.reduce((left, { rows, droppedRows }) => left - (rows - droppedRows), into.rows);
    const bytes = Math.max(0, bytesSince) / rowsSince;
    eachDroppedSince(sources, (row, valueFile, old) => {
      if (uncommitted.get(valueFile)?.has(old)) changes.drop(into, row, bytes);
      else if (into.markDropped(row, bytes)) committed.push(row);
    });
    return committed;
  }
}
