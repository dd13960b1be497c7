/**
 * Migrates a catalog of formats 1 to 3. Value files need no migration, because today's code reads those of every format.
 *
 * The migration goes one way: the new catalog is written whole, and then the old one is deleted. Nothing writes an old format.
 */
import { Unservable } from '../../base/storage/unservable.js';
import { printBytes } from '../../base/text/go-text.js';
import type { Io } from '../io.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import { catalogIn, type EntryVisitor, lmdbCatalogIn } from '../values/catalog-entries.js';
import { readLmdbCatalog } from './lmdb-catalog.js';

/** Call this before the format is raised, because the older release cannot start afterwards. */
export function requireMigrationSpace(io: Io, folder: string, spareBytes: number): void {
  const old = lmdbCatalogIn(folder);
  const neededBytes = catalogIn(folder, io) === old ? (io.statNow(old)?.sizeBytes ?? 0) : 0;
  if (neededBytes <= spareBytes) return;
  throw new Unservable(
    `no space left on device: the new data format needs ${printBytes(neededBytes)} more in ${folder}`,
    'free up space on this disk, or start the older version again',
  );
}

/** Visits the entries of the old catalog in a folder of values, if it has one. */
export function eachOldEntry(io: Io, folder: string, visit: EntryVisitor): void {
  const path = lmdbCatalogIn(folder);
  if (!io.statNow(path)?.sizeBytes) return;
  const source = new DatabaseFile(path, io);
  try {
    readLmdbCatalog(path, source, visit);
  } finally {
    source.close();
  }
}

/** The new catalog must be durable, and must have been read back. */
export function removeOldCatalog(io: Io, folder: string): void {
  for (const end of ['-lock', '']) io.removeNow(lmdbCatalogIn(folder) + end);
}
