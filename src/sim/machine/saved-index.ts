/**
 * The key index saved by the last orderly stop, for later starts. It replaces the file of `disk/saved-index.ts`.
 */
import { type Bytes, concatBytes } from '../../base/bytes.js';
import type { PagedKeyIndexOptions } from '../../mvcc/index/paged-key-index.js';
import {
  compactSaved,
  fits,
  indexToSave,
  readSavedIndex,
  type SavedIndex,
  writeSavedIndex,
} from '../../mvcc/index/saved-index.js';
import type { Store } from '../../mvcc/store.js';
import type { ValueStore } from '../../mvcc/value-store.js';

export class SimSavedIndex {
  /** How many starts have used the saved index. */
  loaded = 0;
  #file: Bytes | undefined;

  save(store: Store): void {
    const saved = indexToSave(store);
    if (saved !== undefined) this.#file = concatBytes([...writeSavedIndex(saved.index, saved)].flat());
  }

  /** Deletes the saved index, because the values that it belongs to have been replaced. */
  forget(): void {
    this.#file = undefined;
  }

  load(values: ValueStore, options: PagedKeyIndexOptions): SavedIndex | undefined {
    const file = this.#file;
    if (file === undefined) return undefined;
    let at = 0;
    const fill = (bytes: Bytes) => {
      bytes.set(file.subarray(at, at + bytes.length));
      at += bytes.length;
      return at <= file.length;
    };
    const loaded = readSavedIndex(fill, options);
    if (loaded === undefined || !fits(loaded, values)) return undefined;
    this.loaded++;
    return compactSaved(loaded, values);
  }
}
