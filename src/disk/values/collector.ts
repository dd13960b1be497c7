/**
 * Reclaims the space of dropped rows by copying neighbouring value files into one without them. Copies are compressed,
 * so an idle collector also copies full files just to compress them.
 *
 *     begin: chooses the files and starts to copy them in the background
 *     place: replaces them with the copy, in one transaction of the catalog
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
import type { HeldFiles } from './held-files.js';
import type { RecodeSource } from './recode.js';
import { Recoder } from './recoder.js';
import type { ValueFile } from './value-file.js';
import type { ValueFiles } from './value-files.js';
import { burstWindowMs, WriteBurst } from './write-burst.js';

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
  /** Returns false if the disk is nearly full. */
  readonly isRoomy: () => boolean;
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
  readonly #burst = new WriteBurst();
  #cancelRetry: (() => void) | undefined;
  #copy: Copy | undefined;
  #copying: Promise<void> | undefined;
  #isStopped = false;
  /** Callbacks of `collectAll` calls that have not finished. */
  #asked: CollectCallback[] = [];
  /** Files from this number up were created after the last `collectAll` call. */
  #askedUntil = 0;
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
    this.#copy?.into.remove();
    this.#copy = undefined;
  }

  /** Reclaims even small amounts of space, in all files but the last. Calls `done` when nothing is left to reclaim. */
  collectAll(done: CollectCallback): void {
    this.#asked.push(done);
    this.#askedUntil = this.#parts.valueFiles.last.number;
  }

  /** Calls the callbacks of all `collectAll` calls. */
  finish(failed?: string): void {
    for (const done of this.#asked.splice(0)) done(failed);
  }

  /** Replaces the copied files with a finished copy. */
  async place(): Promise<void> {
    const { catalog, valueFiles, held, counters } = this.#parts;
    const copy = this.#copy;
    if (copy === undefined || !copy.isWhole) return;
    const beganMs = this.#parts.io.nowMs();
    this.#copy = undefined;
    this.#replace(copy);
    await catalog.commit();
    const replaced = copy.sources.map(({ valueFile }) => valueFile);
    held.add(replaced, (valueFile) => valueFile.remove());
    valueFiles.measure();
    counters.commitRebalanceSeconds.observe((this.#parts.io.nowMs() - beganMs) / 1000);
  }

  /** Starts copying the next files that are worth reclaiming or compressing. */
  begin(): void {
    if (this.#copy !== undefined || this.#isStopped) return;
    const { valueFiles, changes, fileBytes } = this.#parts;
    const eager = this.#asked.length > 0;
    if (!eager && this.#parts.io.nowMs() < this.#pausedUntilMs) return;
    const isCommitted = (valueFile: ValueFile) => valueFile !== valueFiles.last && !changes.hasBlocksOf(valueFile);
    const rules: RunRules = {
      fileBytes,
      eager,
      takes: (valueFile) => isCommitted(valueFile) && (!eager || valueFile.number < this.#askedUntil),
      liveBytesOf: (valueFile) => changes.liveBytesOf(valueFile),
    };
    const run = this.#runToReclaim(rules);
    if (run.length === 0) this.finish();
    // The callbacks may have stopped the collector, or requested a commit.
    if (run.length === 0 && eager) return this.#parts.copied();
    const plain = run.length === 0 ? this.#fileToCompress(rules) : undefined;
    try {
      if (plain !== undefined) plain.isRecoded = true;
      if (plain !== undefined || run.length > 0) this.#start(plain ? [plain] : run, plain !== undefined);
    } catch (cause) {
      this.#giveUp(cause, plain !== undefined);
    }
  }

  #runToReclaim(rules: RunRules): ValueFile[] {
    const { valueFiles, compression, isCrowded } = this.#parts;
    if (compression === 'undo')
      return valueFiles.all.filter((file) => file.isCompressed && rules.takes(file)).slice(0, 1);
    const run = pickRun(valueFiles.all, rules);
    return run.length === 0 && !rules.eager && isCrowded() ? pickSparsest(valueFiles.all, rules) : run;
  }

  /**
   * Picks a file to compress. It skips recent values, which watchers read, and files that a view would keep on disk
   * beside the copy.
   */
  #fileToCompress({ takes, fileBytes }: RunRules): ValueFile | undefined {
    const { valueFiles, compression, held, isRoomy } = this.#parts;
    if (compression !== 'all' || held.anyView || this.#waitsForBurst()) return undefined;
    const file = valueFiles.all.find((each) => !each.isCompressed && !each.isRecoded && takes(each));
    const isRecent = file === valueFiles.all.at(-2) && valueFiles.last.length < fileBytes / 4;
    return file !== undefined && !isRecent && isRoomy() ? file : undefined;
  }

  #waitsForBurst(): boolean {
    const { valueFiles, io, freeBytes, copied } = this.#parts;
    const bytes = valueFiles.all.reduce(
      (sum, file) => sum + (file.isCompressed || file.isRecoded ? 0 : file.length),
      0,
    );
    const { last } = valueFiles;
    const waits = this.#burst.postpones(
      io.nowMs(),
      last.number * this.#parts.fileBytes + last.length,
      bytes,
      freeBytes,
    );
    this.#cancelRetry?.();
    // Check again later, in case no commit follows the burst.
    if (waits) this.#cancelRetry = io.after(burstWindowMs, copied);
    return waits;
  }

  #start(run: readonly ValueFile[], onlyCompresses: boolean): void {
    const { folder, valueFiles, changes, copied, room, isCrowded, isRoomy } = this.#parts;
    const sum = (bytesOf: (file: ValueFile) => number) =>
      Math.round(run.reduce((bytes, file) => bytes + bytesOf(file), 0));
    const liveBytes = sum((file) => changes.liveBytesOf(file));
    const neededBytes = sum((file) => (changes.liveBytesOf(file) * file.length) / Math.max(1, file.plainBytes));
    const reserve = room === undefined ? Math.min(neededBytes, reserveBytes) : 0;
    this.#checkRoom(neededBytes + reserve);
    const sources = run.map((valueFile) => ({
      valueFile,
      leftOut: valueFile.droppedBits(changes.droppedIn(valueFile)),
    }));
    const copy: Copy = { sources, into: valueFiles.create(), liveBytes, isWhole: false };
    this.#copy = copy;
    const isUrgent = this.#asked.length > 0 || !isRoomy() || isCrowded();
    const isPostponed = !isUrgent && !onlyCompresses && !run.some((file) => file.isCompressed) && this.#waitsForBurst();
    const staysPlain = isPostponed || this.#parts.compression === 'undo';
    const compression = staysPlain ? 'none' : onlyCompresses ? 'required' : 'optional';
    const pieces = this.#recoder.run({ sources: sources.map(recodeSourceOf), liveBytes, compression }, isUrgent);
    const goOn = () => {
      if (this.#isStopped) throw new Error('the store is closing');
      this.#checkRoom(reserve);
    };
    const ended = (isWhole: boolean) => {
      copy.isWhole = isWhole;
      if (isPostponed) copy.into.isRecoded = false;
      if (!isWhole) this.#discard();
    };
    this.#copying = collect(this.#parts.io, folder, pieces, copy.into, {
      goOn,
      repeat: room?.repeatOptional.bind(room),
    })
      .then(ended, (cause: unknown) => this.#giveUp(cause, onlyCompresses))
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
      into.remove();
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
