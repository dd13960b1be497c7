/**
 * Rebuilds the state at a restore point in a scratch folder.
 *
 *     snapshot -> plain file -> value store -> entries of the change files applied, up to the target
 *
 * The result depends only on the files and the target. Each member of a new cluster restores independently and must
 * reach the same state, so pending compactions always finish before the replay returns.
 */
import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { onFatal, rejectOnWriteFailure, requireSpace } from '../../disk/offline/tool-failure.js';
import { importDatabase } from '../../disk/snapshot/restore-values.js';
import { committed, defaultFileBytes, openStoredValues, type StoredValues } from '../../disk/values/stored-values.js';
import { catchDamage, Damage } from '../errors.js';
import type { Changes } from '../format/change-file.js';
import { databaseBytesOf, type StoredChanges, type StoredFile } from '../format/names.js';
import type { Repository } from '../repository.js';
import { applyChanges, distanceTo, type FileSet, type LogTarget, tryWithFallback } from './file-set.js';
import { type RestorePoint, requireReadable } from './restore-point.js';
import { RestoredState } from './restored-state.js';

export interface ReplayOptions {
  /** A scratch folder, which is created and then removed. */
  readonly scratch: string;
  /** Called every few megabytes. It may throw to abort the restore. */
  readonly progress?: (doneBytes: number, totalBytes: number) => void;
  /** Called when the restore works around a damaged file. If unset, any damage is an error. */
  readonly onFallback?: (damage: Damage) => void;
}

const commitEveryBytes = 16 << 20;
const cacheBytes = 8 << 20;
/** Compacted data may stay on disk up to this size, or up to half of the data in use if that is more. */
const slackBytesMin = 8 << 20;
/** The target number of value files. Space is freed a file at a time, so a small database needs small files. */
const filesPerDatabase = 8;
const slicesPerTurn = 32;
/** How many files to prefetch. Change files are small, so round trips dominate a restore from S3. */
const filesAhead = 8;

/** Passes the state at `point` to `use`, with a warning if it may differ from the requested state. */
export async function withRestored<T>(
  repository: Repository,
  point: RestorePoint,
  options: ReplayOptions,
  use: (state: RestoredState, warning: string | undefined) => Promise<T>,
): Promise<T> {
  requireReadable(repository, point);
  return tryWithFallback(repository, point, options.onFallback, (files, warning) =>
    inScratch(options.scratch, databaseBytesOf(files.snapshot), async (values) => {
      const state = await new Replay(repository, values, point.target, options).run(files).catch(catchDamage);
      return state instanceof Damage ? state : { result: await use(state, warning) };
    }),
  );
}

async function inScratch<T>(
  scratch: string,
  databaseBytes: number,
  use: (values: StoredValues) => Promise<T>,
): Promise<T> {
  rmSync(scratch, { recursive: true, force: true });
  mkdirSync(scratch, { mode: 0o700 });
  let values: StoredValues | undefined;
  try {
    const fileBytes = Math.min(defaultFileBytes, Math.max(slackBytesMin, Math.floor(databaseBytes / filesPerDatabase)));
    const opened = openStoredValues(join(scratch, 'values'), { onFatal, cacheBytes, fileBytes });
    values = opened;
    return await rejectOnWriteFailure(() => use(opened));
  } finally {
    await values?.close();
    rmSync(scratch, { recursive: true, force: true });
  }
}

class Replay {
  readonly #repository: Repository;
  readonly #values: StoredValues;
  readonly #target: LogTarget;
  readonly #options: ReplayOptions;
  #doneBytes = 0;
  #totalBytes = 0;
  #uncommittedBytes = 0;
  /** The size of the data in use after the last compaction. */
  #compactedBytes = 0;
  #committing: Promise<void> = Promise.resolve();

  constructor(repository: Repository, values: StoredValues, target: LogTarget, options: ReplayOptions) {
    this.#repository = repository;
    this.#values = values;
    this.#target = target;
    this.#options = options;
  }

  async run({ snapshot, changes: files }: FileSet): Promise<RestoredState> {
    // The snapshot counts twice: it is downloaded, then imported.
    this.#totalBytes = files.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 2 * databaseBytesOf(snapshot));
    requireSpace(this.#options.scratch, 2 * databaseBytesOf(snapshot));
    await this.#import(snapshot);
    this.#compactedBytes = this.#values.sizeInUseBytes();
    let state: RestoredState | undefined;
    for await (const [file, changes] of readAhead(this.#repository, files)) {
      state ??= this.#load(snapshot, changes);
      const isReached = applyChanges(state, file, changes, this.#target);
      for (const { data } of changes.entries) this.#uncommittedBytes += data.length + 100;
      this.#reportProgress(file.sizeBytes);
      if (isReached) break;
      await this.#reclaimIfDue(state);
      await this.#commitIfDue(state);
    }
    await this.#committing;
    state ??= this.#load(snapshot, undefined);
    if (distanceTo(this.#target, state) !== 0)
      throw new Damage(
        (files.at(-1) ?? snapshot).path,
        `ends at revision ${state.revision} instead of the restore point`,
      );
    await this.#compact(state);
    return state;
  }

  async #import(snapshot: StoredFile): Promise<void> {
    const path = join(this.#options.scratch, 'snapshot.db');
    const file = openSync(path, 'w', 0o600);
    try {
      for await (const piece of this.#repository.readSnapshot(snapshot)) {
        for (let at = 0; at < piece.length;) at += writeSync(file, piece, at);
        this.#reportProgress(piece.length);
      }
    } finally {
      closeSync(file);
    }
    const downloaded = this.#doneBytes;
    await importDatabase(path, this.#values, (done) => this.#reportProgress(downloaded + done - this.#doneBytes));
    rmSync(path);
  }

  #load(snapshot: StoredFile, first: Changes | undefined): RestoredState {
    const state = new RestoredState(this.#values, first?.settings, snapshot.timeMs);
    if (state.index === snapshot.index && state.revision === snapshot.revision) return state;
    throw new Damage(snapshot.path, `is the wrong file: it has revision ${state.revision} at entry ${state.index}`);
  }

  /**
   * Compacts to keep the scratch files near the original database size. A compaction scans the entire database, so
   * compactions are batched until the data has grown enough.
   */
  async #reclaimIfDue(state: RestoredState): Promise<void> {
    const values = this.#values;
    const slackBytes = () => Math.max(slackBytesMin, this.#compactedBytes / 2);
    if (!state.hasCompactionDue || values.sizeInUseBytes() < this.#compactedBytes + slackBytes()) return;
    await this.#compact(state);
    this.#compactedBytes = values.sizeInUseBytes();
    // The commit deletes the files that have no live rows left.
    await this.#beginCommit(state);
    await this.#committing;
    // Defragment now if background reclaiming has fallen behind the replay. A failure only wastes space.
    if (values.sparseBytes > 2 * slackBytes()) await new Promise((resolve) => values.defragment(resolve));
  }

  async #compact(state: RestoredState): Promise<void> {
    let slices = 0;
    for (const _ of state.compact()) {
      if (++slices % slicesPerTurn !== 0) continue;
      this.#reportProgress(0);
      await nextTurn();
    }
  }

  /** Commits in the background, while the next entries are applied. */
  async #commitIfDue(state: RestoredState): Promise<void> {
    await nextTurn();
    if (this.#uncommittedBytes >= commitEveryBytes) await this.#beginCommit(state);
  }

  async #beginCommit(state: RestoredState): Promise<void> {
    await this.#committing;
    this.#uncommittedBytes = 0;
    state.parts.machine.record();
    this.#committing = committed(this.#values);
  }

  #reportProgress(bytes: number): void {
    this.#doneBytes += bytes;
    this.#options.progress?.(this.#doneBytes, this.#totalBytes);
  }
}

async function* readAhead(
  repository: Repository,
  files: readonly StoredChanges[],
): AsyncIterable<readonly [StoredChanges, Changes]> {
  const reading: Promise<Changes>[] = [];
  for (const [i, file] of files.entries()) {
    for (const ahead of files.slice(i + reading.length, i + filesAhead)) {
      const read = repository.readChanges(ahead);
      // A prefetch error is reported only when its file is needed.
      read.catch(() => {});
      reading.push(read);
    }
    const changes = await reading.shift();
    if (changes !== undefined) yield [file, changes];
  }
}
