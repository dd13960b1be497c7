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
import { existsSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ValueStore } from '../../mvcc/value-store.js';
import { renameNow, syncFolderNow } from '../platform.js';
import { openStoredValues, type StoredValues, type StoredValuesOptions } from './stored-values.js';

const nextOf = (folder: string) => `${folder}.next`;
const oldOf = (folder: string) => `${folder}.old`;
/** On Windows, a virus scanner may keep a file from being deleted for a moment. */
const whole = { recursive: true, force: true, maxRetries: 5 };

/** Completes or discards a replacement that was interrupted by a crash. Called at start, before the store is opened. */
export function settleReplacement(folder: string): void {
  const [next, old] = [nextOf(folder), oldOf(folder)];
  if (existsSync(old) && existsSync(next)) {
    // If the folder exists, it is an empty one left by an earlier start.
    rmSync(folder, whole);
    renameNow(next, folder);
  }
  rmSync(next, whole);
  syncFolderNow(dirname(folder));
  rmSync(old, whole);
}

/** Returns the folder that `settleReplacement` would activate. Used by read-only tools. */
export function folderInUse(folder: string): string {
  return existsSync(oldOf(folder)) && existsSync(nextOf(folder)) ? nextOf(folder) : folder;
}

/**
 * `fill` writes everything to the new store and commits it, after `prepare` has put files into its folder. Nothing else may use `values` until the promise settles.
 */
export async function replaceValues(
  values: StoredValues,
  folder: string,
  options: StoredValuesOptions,
  fill: (next: ValueStore) => Promise<void>,
  prepare?: (folder: string) => Promise<void>,
): Promise<void> {
  const [next, old] = [nextOf(folder), oldOf(folder)];
  rmSync(next, whole);
  await prepare?.(next);
  const filled = openStoredValues(next, options);
  try {
    await fill(filled);
  } catch (cause) {
    await filled.close();
    rmSync(next, whole);
    throw cause;
  }
  await filled.close();
  syncFolderNow(next);
  const parent = dirname(folder);
  syncFolderNow(parent);
  await values.replace(() => {
    renameNow(folder, old);
    syncFolderNow(parent);
    renameNow(next, folder);
    syncFolderNow(parent);
  });
  await rm(old, whole);
}
