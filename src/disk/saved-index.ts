/**
 * Saves the key index when a member stops in order, so that the next start need not read all values.
 *
 *     <data-dir>/member/snap/index    written completely under another name, then renamed
 *     record local/indexCheckpoint    its checksum, committed with the last values; a file that does not match is ignored
 *
 * The file is only a copy. After a crash, after a compaction, or in doubt, the index is rebuilt from the values.
 */
import { closeSync, fstatSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Bytes, equalBytes } from '../base/bytes.js';
import { buckets, savedIndexKey } from '../mvcc/buckets.js';
import { PagedKeyIndex } from '../mvcc/index/paged-key-index.js';
import { fits, readSavedIndex, type SavedIndex, writeSavedIndex } from '../mvcc/index/saved-index.js';
import type { Store } from '../mvcc/store.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { UnfinishedFile } from './unfinished-file.js';

/** With fewer revisions, a start is fast without a saved index. */
const revisionsMin = 10_000;
const unusedBytesMax = 8 << 20;

/**
 * Writes the index to its file and its checksum to a record, which the caller must commit. The store must not change in
 * the meantime. Throws if the file cannot be written, and then leaves none.
 */
export function saveIndex(folder: string, store: Store): void {
  const { index, values } = store;
  values.deleteRecord(buckets.local, savedIndexKey);
  if (!(index instanceof PagedKeyIndex) || !store.compactor.idle) return;
  if (index.liveKeys + index.history.used < revisionsMin) return;
  // Only a rebuilt index gives back the memory of keys that are gone.
  if (index.sizeBytes > 2 * index.usedBytes + unusedBytesMax) return;
  const path = join(folder, 'index');
  // The old copy is useless now, and the disk may have no room for two.
  rmSync(path, { force: true });
  const file = new UnfinishedFile(path, '.tmp');
  let last: Bytes = new Uint8Array(0);
  try {
    for (const part of writeSavedIndex(index, { revision: store.revision, compactRevision: store.compactedRevision })) {
      file.write(part);
      last = part;
    }
    file.finish();
  } finally {
    file.drop();
  }
  values.setRecord(buckets.local, savedIndexKey, last.slice());
}

/** Loads the saved index if the values have not changed since, except for additions. */
export function loadIndex(folder: string, values: ValueStore): SavedIndex | undefined {
  const sum = values.getRecord(buckets.local, savedIndexKey)?.slice();
  if (sum === undefined) return undefined;
  const loaded = readIndex(join(folder, 'index'), sum);
  if (loaded === undefined || !fits(loaded, values)) return undefined;
  return loaded;
}

function readIndex(path: string, sum: Bytes): SavedIndex | undefined {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch {
    return undefined;
  }
  let last: Bytes = new Uint8Array(0);
  const fill = (bytes: Bytes) => {
    last = bytes;
    for (let at = 0; at < bytes.length; ) {
      const read = readSync(file, bytes, at, bytes.length - at, null);
      if (read === 0) return false;
      at += read;
    }
    return true;
  };
  const loaded = readSavedIndex(fill, {}, fstatSync(file).size);
  closeSync(file);
  if (loaded !== undefined && equalBytes(last, sum)) return loaded;
  rmSync(path, { force: true });
  return undefined;
}
