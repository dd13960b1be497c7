/**
 * Reclaims the space of dropped rows by copying neighbouring value files into one without them.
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
import type { Room } from '../space/room.js';
import { packedEntryBytes } from './block-index.js';
import { blocksPerChunk, type Catalog } from './catalog.js';
import type { Writes } from './catalog-room.js';
import { type Changes, markOf } from './changes.js';
import { collect, eachDroppedSince, pickRun, pickSparsest, type RunRules, type Source } from './collect.js';
import type { HeldFiles } from './held-files.js';
import type { ValueFile } from './value-file.js';
import type { ValueFiles } from './value-files.js';

export interface CollectorParts {
  readonly folder: string;
  readonly fileBytes: number;
  readonly catalog: Catalog;
  readonly valueFiles: ValueFiles;
  readonly changes: Changes;
  /** Takes over the files that were replaced. */
  readonly held: HeldFiles;
  readonly counters: DiskCounters;
  readonly freeBytes: () => number;
  readonly room: Room | undefined;
  readonly nowMs: () => number;
  /** Whether files are worth copying before half of them is dropped. */
  readonly isCrowded: () => boolean;
  /** Called when a copy has ended, ready to be placed or not. */
  readonly copied: () => void;
  /** Called when a copy has failed that nobody has asked for. */
  readonly failed: (why: string) => void;
}

/** Gets the reason of a failure, in one line. */
export type Collected = (failed: string | undefined) => void;

/** A copy leaves this much of the disk to the log and the commits, or its own size if that is less. A `Room` keeps its own. */
const reserveBytes = 16 << 20;
/** After a failure, only a request starts a copy for this long. */
const pauseMs = 30_000;

interface Copy {
  readonly sources: readonly Source[];
  readonly into: ValueFile;
  /** Of the sources, when the copy began. */
  readonly liveBytes: number;
  isWhole: boolean;
}

/** What placing a copy changes in the catalog, at most. */
function writesOf({ sources, into }: Copy): Writes {
  const files = [into, ...sources.map(({ valueFile }) => valueFile)];
  const entries = files.reduce((sum, { index, dropLists }) => sum + 2 + index.count / blocksPerChunk + dropLists, 0);
  const liveRows = sources.reduce((sum, { valueFile }) => sum + valueFile.rows - valueFile.droppedRows, 0);
  const dropped = Math.max(0, into.rows - liveRows);
  return { entries: Math.ceil(entries), bytes: into.index.count * packedEntryBytes + 4 * dropped };
}

export class Collector {
  readonly #parts: CollectorParts;
  #copy: Copy | undefined;
  #copying: Promise<void> | undefined;
  #isStopped = false;
  /** Callbacks of `collectAll` calls that have not finished. */
  #asked: Collected[] = [];
  /** Files with this number or a higher one are newer than the last of these calls. */
  #askedUntil = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: CollectorParts) {
    this.#parts = parts;
  }

  get isCopying(): boolean {
    return this.#copy !== undefined;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Starts no more copies. The current one is still placed. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Waits for the current copy and deletes it, when there will be no commit to place it. */
  async discard(): Promise<void> {
    await this.#copying;
    this.#copy?.into.remove();
    this.#copy = undefined;
  }

  /** Reclaims even small amounts of space, in all files but the last. Calls `done` when nothing is left to reclaim. */
  collectAll(done: Collected): void {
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
    try {
      catalog.makeRoomNow(writesOf(copy));
    } catch (cause) {
      return this.#giveUp(cause);
    }
    const beganMs = performance.now();
    this.#copy = undefined;
    this.#replace(copy);
    await catalog.sync();
    const replaced = copy.sources.map(({ valueFile }) => valueFile);
    held.add(replaced, (valueFile) => valueFile.remove());
    valueFiles.measure();
    counters.commitRebalanceSeconds.observe((performance.now() - beganMs) / 1000);
  }

  /** Starts to copy the next files that are worth it. */
  begin(): void {
    if (this.#copy !== undefined || this.#isStopped) return;
    const { valueFiles, changes, fileBytes } = this.#parts;
    const eager = this.#asked.length > 0;
    if (!eager && this.#parts.nowMs() < this.#pausedUntilMs) return;
    const isCommitted = (valueFile: ValueFile) => valueFile !== valueFiles.last && !changes.hasBlocksOf(valueFile);
    const rules: RunRules = {
      fileBytes,
      eager,
      takes: (valueFile) => isCommitted(valueFile) && (!eager || valueFile.number < this.#askedUntil),
      liveBytesOf: (valueFile) => changes.liveBytesOf(valueFile),
    };
    let run = pickRun(valueFiles.all, rules);
    if (run.length === 0 && !eager && this.#parts.isCrowded()) run = pickSparsest(valueFiles.all, rules);
    if (run.length === 0) return this.finish();
    try {
      this.#start(run);
    } catch (cause) {
      this.#giveUp(cause);
    }
  }

  #start(run: readonly ValueFile[]): void {
    const { folder, valueFiles, changes, copied, room } = this.#parts;
    const liveBytes = Math.round(run.reduce((bytes, valueFile) => bytes + changes.liveBytesOf(valueFile), 0));
    const reserve = room === undefined ? Math.min(liveBytes, reserveBytes) : 0;
    this.#checkRoom(liveBytes + reserve);
    const sources = run.map((valueFile) => ({
      valueFile,
      leftOut: valueFile.droppedBits(changes.droppedIn(valueFile)),
    }));
    const copy: Copy = { sources, into: valueFiles.create(), liveBytes, isWhole: false };
    this.#copy = copy;
    const whole = () => {
      copy.isWhole = true;
    };
    const space = { checkRoom: () => this.#checkRoom(reserve), repeat: room?.repeatOptional.bind(room) };
    this.#copying = collect(folder, sources, copy.into, space)
      .then(whole, (cause: unknown) => this.#giveUp(cause))
      .finally(copied);
  }

  #checkRoom(neededBytes: number): void {
    const free = this.#parts.freeBytes();
    if (free >= neededBytes) return;
    const sizes = `needs ${printBytes(neededBytes)}, but ${printBytes(free)} are free`;
    throw new Error(`no space left on device: copying the values in ${this.#parts.folder} ${sizes}`);
  }

  #giveUp(cause: unknown): void {
    if (isBug(cause)) throw cause;
    this.#copy?.into.remove();
    this.#copy = undefined;
    this.#pausedUntilMs = this.#parts.nowMs() + pauseMs;
    if (this.#asked.length > 0) this.finish(faultText(cause));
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
    const bytesSince = files.reduce((left, { length, droppedBytes }) => left - (length - droppedBytes), liveBytes);
    const rowsSince = files.reduce((left, { rows, droppedRows }) => left - (rows - droppedRows), into.rows);
    const bytes = Math.max(0, bytesSince) / rowsSince;
    eachDroppedSince(sources, (row, valueFile, old) => {
      if (open.get(valueFile)?.has(old)) changes.drop(into, row, bytes);
      else if (into.markDropped(row, bytes)) committed.push(row);
    });
    return committed;
  }
}
