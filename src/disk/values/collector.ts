/**
 * Reclaims the space of dropped rows by copying neighbouring value files into one without them. Copies are compressed,
 * so an idle collector also copies full files just to compress them.
 *
 *     begin: chooses the files and starts to copy them in the background
 *     place: replaces them with the copy, and removes files without live rows, in one transaction of the catalog
 *
 * `debt.ts` decides how much of the time is spent on copies.
 *
 * Rule: only rows that are in the catalog are copied, and only rows whose drop is in the catalog are left out. Both
 * steps therefore run between two commits.
 *
 * Rule: a copy is optional. If it fails, or would fill the disk, it is deleted and the store goes on.
 */

import { isBug } from '../../base/check.js';
import type { DiskCounters } from '../../base/counters.js';
import { faultText } from '../../base/fault.js';
import { printBytes } from '../../base/go-text.js';
import type { Io } from '../io.js';
import { codeOf } from '../platform.js';
import { type DiskReserve, isDiskFull } from '../space/room.js';
import type { Catalog } from './catalog.js';
import { type Changes, markOf } from './changes.js';
import { collect, eachDroppedSince, pickRun, pickSparsest, type RunRules, type Source } from './collect.js';
import { type Debt, restMsOf, shareOf } from './debt.js';
import type { HeldFiles } from './held-files.js';
import type { RecodeSource, RecodeTask } from './recode.js';
import { Recoder } from './recoder.js';
import type { ValueFile } from './value-file.js';
import type { ValueFiles } from './value-files.js';

export interface CollectorParts {
  readonly io: Io;
  readonly folder: string;
  readonly fileBytes: number;
  readonly catalog: Catalog;
  readonly valueFiles: ValueFiles;
  readonly changes: Changes;
  /** Takes over the files that were replaced. */
  readonly held: HeldFiles;
  readonly counters: DiskCounters;
  readonly freeBytes: () => number;
  readonly room: DiskReserve | undefined;
  readonly compression: Compression;
  readonly mayUseThread: boolean;
  /** Grows with every write. */
  readonly appendedBytes: () => number;
  /** How much more data views may keep on disk before the store nears its quota. */
  readonly holdableBytes: () => number;
  /** Whether to copy files even if less than half of their data is dropped. */
  readonly isCrowded: () => boolean;
  /** Asks for the next `place` and `begin`, usually because a copy has finished or failed. */
  readonly copied: () => void;
  /** Called when a background copy fails. */
  readonly failed: (why: string) => void;
}

/** `all` compresses every full file, `copies` only those that are copied anyway. With `undo`, `collectAll` decompresses. */
export type Compression = 'all' | 'copies' | 'undo';

/** Called on completion, with a one-line error message if it failed. */
export type CollectCallback = (failed: string | undefined) => void;

/**
 * A copy leaves this much of the disk to the log and the commits, or its own size if that is less. A `DiskReserve`
 * applies its own margin instead.
 */
const reserveBytes = 16 << 20;
/** Background copies pause for this long after a failure. */
const pauseMs = 30_000;
/** The store counts as idle after this long without a write. */
const idleMs = 1000;
/** Work can also become possible without a commit, when space is freed or a view closes. */
const recheckMs = 5000;

interface Copy {
  readonly sources: readonly Source[];
  readonly into: ValueFile;
  /** The live size of the source files when the copy began. */
  readonly liveBytes: number;
  isWhole: boolean;
}

const recodeSourceOf = ({ valueFile: { path, index, length, rows }, leftOut }: Source): RecodeSource => ({
  path,
  index: index.pack(0, index.count),
  length,
  rows,
  leftOut,
});

export class Collector {
  readonly #parts: CollectorParts;
  readonly #recoder: Recoder;
  /** When the last copy ended, and how long it took. */
  #last = { endedMs: 0, tookMs: 0 };
  /** The last time at which new writes were seen. */
  #written = { bytes: 0, atMs: Number.NEGATIVE_INFINITY };
  #cancelRetry: (() => void) | undefined;
  #copy: Copy | undefined;
  #copying: Promise<void> | undefined;
  #isStopped = false;
  /** Callbacks of `collectAll` calls that have not finished. */
  #asked: CollectCallback[] = [];
  /** The files that those calls cover. */
  readonly #askedFiles = new Set<ValueFile>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: CollectorParts) {
    this.#parts = parts;
    this.#recoder = new Recoder(parts.io, parts.mayUseThread);
  }

  get isCopying(): boolean {
    return this.#copy !== undefined;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Starts no more copies, and gives up one that is not complete. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelRetry?.();
  }

  /** Waits for the current copy and deletes it, when there will be no commit to place it. */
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
    this.#asked.push(done);
    for (const valueFile of this.#parts.valueFiles.all.slice(0, -1)) this.#askedFiles.add(valueFile);
    if (this.#copy !== undefined) this.#askedFiles.add(this.#copy.into);
  }

  /** Calls the callbacks of all `collectAll` calls. */
  finish(failed?: string): void {
    this.#askedFiles.clear();
    for (const done of this.#asked.splice(0)) done(failed);
  }

  /** Replaces the copied files with a finished copy, and removes the files that have no live rows. */
  async place(): Promise<void> {
    const { io, catalog, valueFiles, held, counters } = this.#parts;
    const beganMs = io.nowMs();
    const copy = this.#copy?.isWhole ? this.#copy : undefined;
    if (copy !== undefined) {
      this.#copy = undefined;
      this.#replace(copy);
    }
    // These need neither space nor time, so nothing delays them.
    const dead = this.#isStopped ? [] : valueFiles.all.filter((file) => this.#isDead(file));
    for (const file of dead) {
      catalog.removeValueFile(file);
      valueFiles.replace([file], undefined);
    }
    const gone = [...(copy?.sources.map(({ valueFile }) => valueFile) ?? []), ...dead];
    if (gone.length === 0) return;
    await catalog.commit();
    const removals: Promise<void>[] = [];
    held.add(gone, (valueFile) => void removals.push(valueFile.remove()));
    valueFiles.measure();
    // The space that is now free may let a copy succeed that has failed.
    if (dead.length > 0) this.#pausedUntilMs = Number.NEGATIVE_INFINITY;
    if (this.#asked.length > 0) await Promise.all(removals);
    counters.commitRebalanceSeconds.observe((io.nowMs() - beganMs) / 1000);
  }

  #isCommitted(file: ValueFile): boolean {
    return file !== this.#parts.valueFiles.last && !this.#parts.changes.hasBlocksOf(file);
  }

  #isDead(file: ValueFile): boolean {
    if (file.droppedRows < file.rows || !this.#isCommitted(file)) return false;
    const isCopied = this.#copy?.sources.some(({ valueFile }) => valueFile === file) === true;
    return !isCopied && this.#parts.changes.droppedIn(file).length === 0;
  }

  /** Starts copying the next files that are worth reclaiming or compressing. */
  begin(): void {
    if (this.#copy !== undefined || this.#isStopped) return;
    const { io, changes, fileBytes, copied } = this.#parts;
    const eager = this.#asked.length > 0;
    const rules: RunRules = {
      fileBytes,
      eager,
      takes: (valueFile) => this.#isCommitted(valueFile) && (!eager || this.#askedFiles.has(valueFile)),
      liveBytesOf: (valueFile) => changes.liveBytesOf(valueFile),
    };
    const isWriting = this.#isWriting();
    const run = this.#runToReclaim(rules);
    if (run.length === 0) this.finish();
    // The callbacks may have stopped the collector, or requested a commit.
    if (run.length === 0 && eager) return copied();
    const plain = run.length === 0 ? this.#fileToCompress(rules) : undefined;
    this.#cancelRetry?.();
    if (plain === undefined && run.length === 0) {
      this.#cancelRetry = io.after(recheckMs, copied);
      return;
    }
    const share = eager ? 1 : this.#share();
    const restsUntilMs = this.#last.endedMs + (isWriting ? restMsOf(this.#last.tookMs, share) : 0);
    const restMs = eager ? 0 : Math.max(restsUntilMs, this.#pausedUntilMs) - io.nowMs();
    if (restMs > 0) {
      // Look again later, because no commit may follow.
      this.#cancelRetry = io.after(Math.min(restMs, idleMs), copied);
      return;
    }
    // Rows that have outlived their neighbours may soon be dropped too, so their compression waits its own turn.
    const staysPlain = plain === undefined && isWriting && !eager && !run.some((file) => file.isCompressed);
    try {
      if (plain !== undefined) plain.isRecoded = true;
      this.#start(plain ? [plain] : run, plain ? 'required' : staysPlain ? 'none' : 'optional', share === 1);
    } catch (cause) {
      this.#giveUp(cause, plain !== undefined);
    }
  }

  #isWriting(): boolean {
    const { io, appendedBytes } = this.#parts;
    if (appendedBytes() !== this.#written.bytes) this.#written = { bytes: appendedBytes(), atMs: io.nowMs() };
    return io.nowMs() - this.#written.atMs < idleMs;
  }

  get debt(): Debt {
    const { valueFiles, compression } = this.#parts;
    const debt = { deadBytes: 0, liveBytes: 0, plainBytes: 0 };
    for (const file of valueFiles.all) {
      debt.deadBytes += file.droppedBytes;
      debt.liveBytes += file.plainBytes - file.droppedBytes;
      if (compression === 'all' && !file.isCompressed && !file.isRecoded) debt.plainBytes += file.length;
    }
    return debt;
  }

  #share(): number {
    const { fileBytes, freeBytes, isCrowded } = this.#parts;
    return isCrowded() ? 1 : shareOf(this.debt, { fileBytes, freeBytes: freeBytes() });
  }

  /** If the disk has no room for the best run, it is the file that needs the least. */
  #runToReclaim(rules: RunRules): ValueFile[] {
    const { valueFiles, compression, isCrowded, freeBytes } = this.#parts;
    if (compression === 'undo')
      return valueFiles.all.filter((file) => file.isCompressed && rules.takes(file)).slice(0, 1);
    const run = pickRun(valueFiles.all, rules);
    if (run.length === 0) return !rules.eager && isCrowded() ? pickSparsest(valueFiles.all, rules) : run;
    if (this.#copyBytesOf(run) <= freeBytes()) return run;
    const singles = valueFiles.all.filter((file) => pickRun([file], rules).length > 0);
    singles.sort((a, b) => this.#copyBytesOf([a]) - this.#copyBytesOf([b]));
    return singles.length > 0 ? singles.slice(0, 1) : run;
  }

  /** The expected size of a copy. */
  #copyBytesOf(run: readonly ValueFile[]): number {
    const bytesOf = (file: ValueFile) =>
      (this.#parts.changes.liveBytesOf(file) * file.length) / Math.max(1, file.plainBytes);
    return Math.round(run.reduce((bytes, file) => bytes + bytesOf(file), 0));
  }

  /**
   * Picks a file to compress, if the disk has room for the copy. It skips recent values, which watchers read. A view
   * keeps the original on disk, so that is done only if it leaves the view enough room to finish.
   */
  #fileToCompress({ takes, fileBytes }: RunRules): ValueFile | undefined {
    const { valueFiles, compression, held, counters, freeBytes, holdableBytes } = this.#parts;
    if (compression !== 'all') return undefined;
    const recent = valueFiles.last.length < fileBytes / 4 ? valueFiles.all.at(-2) : undefined;
    const waiting = valueFiles.all.filter(
      (file) => !file.isCompressed && !file.isRecoded && file !== recent && takes(file),
    );
    const free = waiting.length === 0 ? 0 : freeBytes();
    const mayBeHeld = ({ length }: ValueFile) =>
      length <= holdableBytes() && counters.heldBytes + 2 * length <= free / 2;
    return waiting.find((file) => (held.isShown(file) ? mayBeHeld(file) : this.#copyBytesOf([file]) <= free));
  }

  #start(run: readonly ValueFile[], wanted: RecodeTask['compression'], isUrgent: boolean): void {
    const { io, folder, valueFiles, changes, copied, room } = this.#parts;
    const beganMs = io.nowMs();
    const liveBytes = Math.round(run.reduce((bytes, file) => bytes + changes.liveBytesOf(file), 0));
    const neededBytes = this.#copyBytesOf(run);
    const reserve = room === undefined ? Math.min(neededBytes, reserveBytes) : 0;
    this.#checkRoom(neededBytes + reserve);
    const sources = run.map((valueFile) => ({
      valueFile,
      leftOut: valueFile.droppedBits(changes.droppedIn(valueFile)),
    }));
    const copy: Copy = { sources, into: valueFiles.create(), liveBytes, isWhole: false };
    this.#copy = copy;
    const compression = this.#parts.compression === 'undo' ? 'none' : wanted;
    const pieces = this.#recoder.run({ sources: sources.map(recodeSourceOf), liveBytes, compression }, isUrgent);
    const goOn = () => {
      if (this.#isStopped) throw new Error('the store is closing');
      this.#checkRoom(reserve);
    };
    const ended = (isWhole: boolean) => {
      copy.isWhole = isWhole;
      this.#last = { endedMs: io.nowMs(), tookMs: io.nowMs() - beganMs };
      if (wanted === 'none') copy.into.isRecoded = false;
      if (!isWhole) this.#discard();
    };
    this.#copying = collect(io, folder, pieces, copy.into, {
      goOn,
      repeat: room?.repeatOptional.bind(room),
    })
      .then(ended, (cause: unknown) => this.#giveUp(cause, wanted === 'required'))
      .finally(copied);
  }

  #checkRoom(neededBytes: number): void {
    const free = this.#parts.freeBytes();
    if (free >= neededBytes) return;
    const sizes = `needs ${printBytes(neededBytes)}, but ${printBytes(free)} is free`;
    throw new Error(`no space left on device: copying the values in ${this.#parts.folder} ${sizes}`);
  }

  #giveUp(cause: unknown, onlyCompresses: boolean): void {
    if (isBug(cause)) throw cause;
    // Retry only transient errors. A damaged file would fail again.
    if (onlyCompresses && (isDiskFull(cause) || codeOf(cause) === 'EMFILE'))
      for (const { valueFile } of this.#copy?.sources ?? []) valueFile.isRecoded = false;
    this.#discard();
    if (this.#isStopped) return;
    this.#pausedUntilMs = this.#parts.io.nowMs() + pauseMs;
    this.#cancelRetry = this.#parts.io.after(recheckMs, this.#parts.copied);
    if (this.#asked.length > 0 && !onlyCompresses) this.finish(faultText(cause));
    else this.#parts.failed(faultText(cause));
  }

  #replace(copy: Copy): void {
    const { sources, into } = copy;
    const { catalog, valueFiles, changes } = this.#parts;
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
    catalog.writeMark(markOf(into, 0, committed));
  }

  /**
   * Marks rows in the copy that were dropped while it was being made. Returns those whose drop is already committed,
   * because the catalog must record them now.
   */
  #carryDrops({ sources, into, liveBytes }: Copy): number[] {
    const { changes } = this.#parts;
    const open = new Map(sources.map(({ valueFile }) => [valueFile, new Set(changes.droppedIn(valueFile))]));
    const committed: number[] = [];
    const files = sources.map(({ valueFile }) => valueFile);
    const bytesSince = files.reduce(
      (left, { plainBytes, droppedBytes }) => left - (plainBytes - droppedBytes),
      liveBytes,
    );
    const rowsSince = files.reduce((left, { rows, droppedRows }) => left - (rows - droppedRows), into.rows);
    const bytes = Math.max(0, bytesSince) / rowsSince;
    eachDroppedSince(sources, (row, valueFile, old) => {
      if (open.get(valueFile)?.has(old)) changes.drop(into, row, bytes);
      else if (into.markDropped(row, bytes)) committed.push(row);
    });
    return committed;
  }
}
