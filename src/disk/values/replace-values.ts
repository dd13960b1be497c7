/**
 * Replaces a member's value store atomically.
 *
 *     values                          the store in use
 *     values, values.next             the new store is being filled; a start after a crash deletes it
 *     values.old, values.next         the new store is complete and durable; a start after a crash puts it in use
 *     values, values.old              done; the old store is deleted
 *
 * One rename leads from each state to the next.
 */
import { dirname } from 'node:path';
import type { ValueStore } from '../../mvcc/value-store.js';
import { nodeIo } from '../node-io.js';
import { openStoredValues, type StoredValues, type StoredValuesOptions } from './stored-values.js';

const nextOf = (folder: string) => `${folder}.next`;
const oldOf = (folder: string) => `${folder}.old`;

/** Completes or discards a replacement that was interrupted by a crash. Called at start, before the store is opened. */
export function recoverReplacement(folder: string, io = nodeIo): void {
  const [next, old] = [nextOf(folder), oldOf(folder)];
  if (io.exists(old) && io.exists(next)) {
    // If the folder exists, it is an empty one left by an earlier start.
    io.removeNow(folder);
    io.renameNow(next, folder);
  }
  io.removeNow(next);
  io.syncFolderNow(dirname(folder));
  io.removeNow(old);
}

/** Returns the folder that `recoverReplacement` would activate. Used by read-only tools. */
export function folderInUse(folder: string, io = nodeIo): string {
  return io.exists(oldOf(folder)) && io.exists(nextOf(folder)) ? nextOf(folder) : folder;
}

/**
 * Replaces the store with a new one. `prepare` puts files into the new folder, then `fill` writes and commits the data.
 * Nothing else may use `values` until the promise settles.
 */
export async function replaceValues(
  values: StoredValues,
  folder: string,
  options: StoredValuesOptions,
  fill: (next: ValueStore) => Promise<void>,
  prepare?: (folder: string) => Promise<void>,
): Promise<void> {
  const { io } = values;
  const [next, old] = [nextOf(folder), oldOf(folder)];
  await io.remove(next);
  await prepare?.(next);
  const filled = openStoredValues(next, options);
  try {
    await fill(filled);
  } catch (cause) {
    await filled.close();
    await io.remove(next);
    throw cause;
  }
  await filled.close();
  await io.syncFolder(next);
  const parent = dirname(folder);
  await io.syncFolder(parent);
  await values.replace(() => {
    io.renameNow(folder, old);
    io.syncFolderNow(parent);
    io.renameNow(next, folder);
    io.syncFolderNow(parent);
  });
  await io.remove(old);
}
