/**
 * Keeps a checkpoint of the key index beside the values, so that a start reads only the values that came after it.
 *
 * The file is only a cache. Saving it may fail, and the index can always be rebuilt from the values.
 */
import { closeSync, fstatSync, openSync, readSync, rmSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Bytes } from '../base/bytes.js';
import { isBug } from '../base/check.js';
import { faultText } from '../base/fault.js';
import type { Logger } from '../base/logger.js';
import {
  compactSaved,
  fits,
  indexToSave,
  readSavedIndex,
  type SavedIndex,
  writeSavedIndex,
} from '../mvcc/index/saved-index.js';
import type { Store } from '../mvcc/store.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { checksum } from './checksum.js';
import { rename, syncFile, syncFolder } from './platform.js';
import { reportProgress } from './progress-channel.js';
import { noSpaceError } from './space/room.js';
import type { StoredValues } from './values/stored-values.js';

/** Below this many revisions, startup is fast enough without a saved index. */
const revisionsMin = 10_000;
const unusedBytesMax = 8 << 20;
/** The startup cost of one revision, expressed in bytes of values. */
const revisionBytes = 1024;
/** Replaying this much at startup takes about a quarter of a second. */
const replayBytesMin = 96 << 20;
/**
 * The maximum checkpoint age. Kubernetes compacts revisions after five minutes, which invalidates older checkpoints.
 */
const ageMsMax = 4 * 60_000;
/** The maximum fraction of time spent saving checkpoints. */
const timeShareMax = 0.125;
const failedRestMs = 30_000;
const tickMs = 500;
/** How long to wait for a commit. A checkpoint is usable only once the values are committed up to its revision. */
const commitMs = 200;
const syncBytes = 8 << 20;

export const savedIndexIn = (valuesFolder: string): string => join(valuesFolder, 'index');

export interface IndexSaverParts {
  readonly folder: string;
  readonly values: StoredValues;
  readonly log: Logger;
  freeBytes(): number;
}

export class IndexSaver {
  readonly #parts: IndexSaverParts;
  /** The state of the store at the last checkpoint. */
  #saved: { readonly revision: number; readonly cost: number; readonly atMs: number } | undefined;
  #restsUntilMs = 0;
  #running: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: IndexSaverParts) {
    this.#parts = parts;
  }

  /** Loads the checkpoint. Returns undefined if it is missing or does not match the values. */
  load(): SavedIndex | undefined {
    const { folder, values } = this.#parts;
    const loaded = readIndex(savedIndexIn(folder), values);
    // Up to format 3, the file was one folder up.
    for (const path of [`${savedIndexIn(folder)}.tmp`, savedIndexIn(join(folder, '..'))]) rmSync(path, { force: true });
    if (loaded === undefined) rmSync(savedIndexIn(folder), { force: true });
    else this.#saved = { revision: loaded.revision, cost: 0, atMs: performance.now() };
    return loaded && compactSaved(loaded, values);
  }

  /** Saves in the background from now on. `usableStore` returns undefined while the store must not be read. */
  start(usableStore: () => Store | undefined): void {
    this.#timer = setInterval(() => {
      const store = this.#running === undefined && performance.now() >= this.#restsUntilMs ? usableStore() : undefined;
      if (store === undefined || !this.#isDue(store)) return;
      this.#running = this.#save(store, commitMs).then(() => {
        this.#running = undefined;
      });
    }, tickMs).unref();
  }

  /** Called before the values are replaced. Resolves when the folder is no longer written to. */
  async forget(): Promise<void> {
    await this.#running;
    this.#saved = undefined;
  }

  /** Stops background saving. If `store` is given, saves a final checkpoint; its values must be committed. */
  async stop(store?: Store): Promise<void> {
    clearInterval(this.#timer);
    await this.#running;
    if (store !== undefined) await this.#save(store, 0);
  }

  /** The cost of replaying everything appended since startup. */
  get #cost(): number {
    const { appendedBytes, appendedRows } = this.#parts.values;
    return appendedBytes + appendedRows * revisionBytes;
  }

  #isDue({ revision, compactedRevision, index, values }: Store): boolean {
    const saved = this.#saved;
    if (saved?.revision === revision) return false;
    const isWorthIt = values.sizeInUseBytes() + index.liveKeys * revisionBytes >= replayBytesMin;
    if (saved === undefined || compactedRevision > saved.revision || performance.now() - saved.atMs > ageMsMax)
      return isWorthIt;
    return this.#cost - saved.cost >= Math.max(replayBytesMin, index.memoryBytes ?? 0);
  }

  async #save(store: Store, delayMs: number): Promise<void> {
    const { folder, values, log } = this.#parts;
    const path = savedIndexIn(folder);
    const beganMs = performance.now();
    try {
      const saved = indexToSave(store);
      if (saved === undefined) return;
      const state = { revision: saved.revision, cost: this.#cost, atMs: beganMs };
      if (isBetterRebuilt(saved, values)) await rm(path, { force: true });
      else {
        await this.#write(`${path}.tmp`, saved);
        this.#restsUntilMs = beganMs + (performance.now() - beganMs) / timeShareMax;
        await sleep(delayMs);
        await rename(`${path}.tmp`, path);
        await syncFolder(folder);
      }
      this.#saved = state;
    } catch (cause) {
      if (isBug(cause)) throw cause;
      this.#restsUntilMs = performance.now() + failedRestMs;
      log.warn('failed to save the key index; the next start rebuilds it', { error: faultText(cause) });
      await rm(`${path}.tmp`, { force: true }).catch(() => {});
    }
  }

  /** Writes a checkpoint. Its content is captured before the first `await`. */
  async #write(path: string, saved: SavedIndex): Promise<void> {
    if (this.#parts.freeBytes() < 2 * saved.index.sizeBytes) throw noSpaceError(`not enough room for ${path}`);
    const opened = open(path, 'w', 0o600);
    let syncing = Promise.resolve();
    let unsynced = 0;
    try {
      for (const parts of writeSavedIndex(saved.index, saved, { checksum, reuses: true })) {
        const file = await opened;
        const { bytesWritten } = await file.writev(parts);
        if (bytesWritten < parts.reduce((sum, { length }) => sum + length, 0))
          throw noSpaceError(`short write to ${path}`);
        unsynced += bytesWritten;
        if (unsynced < syncBytes) continue;
        // One large sync at the end would hold up the log.
        await syncing;
        [syncing, unsynced] = [syncFile(file.fd).catch(() => {}), 0];
      }
      await syncFile((await opened).fd);
    } finally {
      await syncing;
      await (await opened).close();
    }
  }
}

/**
 * Whether to rebuild the index instead of loading it. Rebuilding frees the memory of deleted keys, but is not worth
 * reading gigabytes.
 */
function isBetterRebuilt({ index }: SavedIndex, values: ValueStore): boolean {
  const isSparse = index.sizeBytes > 2 * index.usedBytes + unusedBytesMax;
  if (isSparse) return values.sizeInUseBytes() < 10 * replayBytesMin;
  return index.liveKeys + index.history.used < revisionsMin && values.sizeInUseBytes() < replayBytesMin;
}

function readIndex(path: string, values: ValueStore): SavedIndex | undefined {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch {
    return undefined;
  }
  const fill = (bytes: Bytes) => {
    reportProgress();
    try {
      return readSync(file, bytes) === bytes.length;
    } catch {
      return false;
    }
  };
  try {
    return readSavedIndex(fill, { checksum, isWanted: (marks) => fits(marks, values) }, fstatSync(file).size);
  } finally {
    closeSync(file);
  }
}
