/**
 * Keeps a checkpoint of the key index beside the values, so that a start reads only the values that came after it.
 *
 * The file is only a cache. Saving it may fail, and the index can always be rebuilt from the values.
 */
import { join } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import {
  compactSaved,
  indexToSave,
  isUsable,
  readSavedIndex,
  type SavedIndex,
  writeSavedIndex,
} from '../../mvcc/index/saved-index.js';
import type { Store } from '../../mvcc/store.js';
import { checksum } from '../checksum.js';
import { every, type Io, type OpenFile, writeFully } from '../io.js';
import { reportProgress } from '../progress-channel.js';
import { noSpaceError } from '../space/disk-reserve.js';
import type { StoredValues } from './stored-values.js';

/** Below this many revisions, startup is fast enough without a saved index. */
const revisionsMin = 10_000;
/** An index is sparse if its size exceeds twice its used bytes by more than this. */
const sparseSlackBytes = 8 << 20;
/** The startup cost of one revision, expressed in bytes of values. */
const revisionCostBytes = 1024;
/** Replaying this much at startup takes about a quarter of a second. */
const replayBytesMin = 96 << 20;
/** The maximum checkpoint age. Kubernetes compacts after five minutes, which invalidates older checkpoints. */
const ageMsMax = 4 * 60_000;
/** The maximum fraction of time spent saving checkpoints. */
const timeShareMax = 0.125;
const retryDelayMs = 30_000;
const tickMs = 500;
/**
 * How long a new checkpoint waits for the values to be committed, before it replaces the old one. A start rejects a
 * checkpoint that is ahead of the committed values, so without the wait a crash could leave none that is usable.
 */
const commitWaitMs = 200;
const syncEveryBytes = 8 << 20;

export const savedIndexPath = (valuesFolder: string): string => join(valuesFolder, 'index');

export interface IndexSaverDeps {
  readonly folder: string;
  readonly values: StoredValues;
  readonly log: Logger;
  freeBytes(): number;
}

export class IndexSaver {
  readonly #deps: IndexSaverDeps;
  readonly #io: Io;
  /** The state of the store at the last checkpoint. */
  #saved: { readonly revision: number; readonly cost: number; readonly atMs: number } | undefined;
  #pausedUntilMs = 0;
  #running: Promise<void> | undefined;
  #stopTimer: (() => void) | undefined;

  constructor(deps: IndexSaverDeps) {
    this.#deps = deps;
    this.#io = deps.values.io;
  }

  /** Loads the checkpoint. Returns undefined if it is missing or does not match the values. */
  load(): SavedIndex | undefined {
    const { folder, values } = this.#deps;
    const loaded = readIndex(savedIndexPath(folder), values);
    // Up to format 3, the file was one folder up.
    for (const path of [`${savedIndexPath(folder)}.tmp`, savedIndexPath(join(folder, '..'))]) this.#io.removeNow(path);
    if (loaded === undefined) this.#io.removeNow(savedIndexPath(folder));
    else this.#saved = { revision: loaded.revision, cost: 0, atMs: this.#io.nowMs() };
    return loaded && compactSaved(loaded, values);
  }

  /** Saves in the background from now on. `usableStore` returns undefined while the store must not be read. */
  start(usableStore: () => Store | undefined): void {
    this.#stopTimer = every(this.#io, tickMs, () => {
      const store = this.#running === undefined && this.#io.nowMs() >= this.#pausedUntilMs ? usableStore() : undefined;
      if (store === undefined || !this.#isDue(store)) return;
      this.#running = this.#save(store, commitWaitMs).then(() => {
        this.#running = undefined;
      });
    });
  }

  /** Called before the values are replaced. Resolves when the folder is no longer written to. */
  async invalidate(): Promise<void> {
    await this.#running;
    this.#saved = undefined;
  }

  /** Stops background saving. If `store` is given, saves a final checkpoint; its values must be committed. */
  async stop(store?: Store): Promise<void> {
    this.#stopTimer?.();
    await this.#running;
    if (store !== undefined) await this.#save(store, 0);
  }

  /** The cost of replaying everything appended since startup. */
  get #replayCost(): number {
    const { appendedBytes, appendedRows } = this.#deps.values;
    return appendedBytes + appendedRows * revisionCostBytes;
  }

  #isDue({ revision, compactedRevision, index, values }: Store): boolean {
    const saved = this.#saved;
    if (saved?.revision === revision) return false;
    const isLargeEnough =
      values.sizeInUseBytes() + index.liveKeys * revisionCostBytes >= this.#io.scaled(replayBytesMin);
    if (saved === undefined) return isLargeEnough;
    const isStale = compactedRevision > saved.revision || this.#io.nowMs() - saved.atMs > ageMsMax;
    if (isStale) return isLargeEnough;
    return this.#replayCost - saved.cost >= Math.max(this.#io.scaled(replayBytesMin), index.memoryBytes ?? 0);
  }

  async #save(store: Store, delayMs: number): Promise<void> {
    const { folder, values, log } = this.#deps;
    const path = savedIndexPath(folder);
    const startedMs = this.#io.nowMs();
    try {
      const saved = indexToSave(store);
      if (saved === undefined) return;
      const state = { revision: saved.revision, cost: this.#replayCost, atMs: startedMs };
      if (shouldRebuildAtNextStart(saved, values)) await this.#io.remove(path);
      else {
        await this.#write(`${path}.tmp`, saved);
        this.#pausedUntilMs = startedMs + (this.#io.nowMs() - startedMs) / timeShareMax;
        await this.#io.sleep(delayMs);
        await this.#io.rename(`${path}.tmp`, path);
        await this.#io.syncFolder(folder);
      }
      this.#saved = state;
    } catch (cause) {
      if (isBug(cause)) throw cause;
      this.#pausedUntilMs = this.#io.nowMs() + retryDelayMs;
      log.warn('failed to save the key index; the next start may take longer', { error: errorText(cause) });
      await this.#io.remove(`${path}.tmp`).catch(() => {});
    }
  }

  /** Writes a checkpoint. Its content is captured before the first `await`. */
  async #write(path: string, saved: SavedIndex): Promise<void> {
    const io = this.#io;
    if (this.#deps.freeBytes() < 2 * saved.index.sizeBytes) throw noSpaceError(`not enough room for ${path}`);
    const opened = io.open(path, 'replace');
    let syncing = Promise.resolve();
    let [length, syncedLength] = [0, 0];
    try {
      for (const parts of writeSavedIndex(saved.index, saved, { checksum, reuseBuffers: true })) {
        const file = await opened;
        for (const part of parts) {
          await writeFully(file, part, length);
          length += part.length;
        }
        if (length - syncedLength < syncEveryBytes) continue;
        // Sync as we go: one large sync at the end would delay the WAL's syncs on the same disk.
        await syncing;
        [syncing, syncedLength] = [file.sync().catch(() => {}), length];
      }
      await (await opened).sync();
    } finally {
      await syncing;
      await (await opened).close();
    }
  }
}

/**
 * Whether to keep no checkpoint, so that the next start rebuilds the index. Rebuilding frees the memory of deleted
 * keys, but is not worth reading gigabytes.
 */
function shouldRebuildAtNextStart({ index }: SavedIndex, values: StoredValues): boolean {
  const isSparse = index.sizeBytes > 2 * index.usedBytes + sparseSlackBytes;
  if (isSparse) return values.sizeInUseBytes() < 10 * replayBytesMin;
  return (
    index.liveKeys + index.history.used < revisionsMin && values.sizeInUseBytes() < values.io.scaled(replayBytesMin)
  );
}

function readIndex(path: string, values: StoredValues): SavedIndex | undefined {
  let file: OpenFile;
  try {
    file = values.io.openNow(path, 'read');
  } catch {
    return undefined;
  }
  let offset = 0;
  const fill = (bytes: Bytes) => {
    reportProgress();
    offset += bytes.length;
    try {
      return file.readNow(bytes, 0, bytes.length, offset - bytes.length) === bytes.length;
    } catch {
      return false;
    }
  };
  try {
    return readSavedIndex(fill, { checksum, accepts: (header) => isUsable(header, values) }, file.sizeNow());
  } finally {
    file.closeNow();
  }
}
