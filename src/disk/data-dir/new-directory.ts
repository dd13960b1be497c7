/**
 * Creates a data directory atomically.
 *
 *     DIR/unfinished/member    while it is being made; no member starts on such a directory
 *     DIR/member               complete and durable
 *
 * The temporary folder is inside DIR, because DIR may be a mount point.
 */
import { existsSync, readdirSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Unservable } from '../../base/storage/unservable.js';
import { quote } from '../../base/text/go-text.js';
import { leftoverIn } from '../../base/text/leftovers.js';
import { isUsedByOthers, makeScratchFolder, type ScratchFolder } from '../offline/scratch-folder.js';
import { diskWriteErrorOf, rejectOnWriteFailure } from '../offline/tool-failure.js';
import { inheritOwner } from '../os/file-owner.js';
import { makeFolders } from '../os/make-folders.js';
import { renameNow, syncFolderNow } from '../platform.js';

const tempName = 'unfinished';

/** Entries that file systems, storage servers and desktops create. A directory with only these counts as empty. */
const systemNames = ['lost+found', 'System Volume Information', '$RECYCLE.BIN'];

/**
 * Whether `createDataDir` can use `dir`: it must be missing, be empty, or hold only leftovers of an interrupted
 * attempt. `allowed` names further entries to tolerate.
 */
export function isEmptyDir(dir: string, ...allowed: readonly string[]): boolean {
  const isHarmless = (entry: string) =>
    entry === tempName
      ? hasTempFolder(dir)
      : allowed.includes(entry) || entry.startsWith('.') || systemNames.includes(entry);
  return !existsSync(dir) || readdirSync(dir).every(isHarmless);
}

/** Whether `DIR/unfinished` exists and holds only our own files, so that it is safe to delete. */
function hasTempFolder(dir: string): boolean {
  const path = join(dir, tempName);
  return existsSync(path) && statSync(path).isDirectory() && readdirSync(path).every((entry) => entry === 'member');
}

/** Returns an error if the part of `dir` that does not exist yet has leftovers of an environment file. */
export function oddNameError(dir: string): string | undefined {
  let existing = dir;
  while (!existsSync(existing) && dirname(existing) !== existing) existing = dirname(existing);
  const isRoot = dirname(existing) === existing;
  const leftover = leftoverIn(isRoot ? dir : dir.slice(existing.length));
  return (
    leftover && `${quote(dir)} contains ${leftover}: correct the name, or create the directory first if it is meant`
  );
}

/**
 * Creates a data directory, whose content `fill` writes to the given path. On failure, it cleans up and rejects. If the
 * process is interrupted, only the empty folder `unfinished` stays, so that no member starts an empty cluster there.
 *
 * `original` is the source directory, if any. Its owner also gets access to the result.
 */
export async function createDataDir<T>(dir: string, fill: (path: string) => Promise<T>, original?: string): Promise<T> {
  const nameError = oddNameError(dir);
  if (nameError !== undefined) throw new Error(nameError);
  const unfinished = resolve(dir, tempName);
  const removeData = () => rmSync(join(unfinished, 'member'), { recursive: true, force: true, maxRetries: 3 });
  let topmost = unfinished;
  let claim: ScratchFolder | undefined;
  let isAlone = false;
  try {
    topmost = resolve(makeFolders(dirname(unfinished)) ?? unfinished);
    // Two commands would write into the same temporary folder, and the first to finish would publish the mix.
    claim = makeScratchFolder(dirname(unfinished));
    isAlone = !isUsedByOthers(dirname(unfinished));
    if (!isAlone) throw new Error(`another command is writing to ${dir}`);
    // The claim turns a signal into an exit. This listener must run before the one that releases the claim.
    process.prependListener('exit', removeData);
    if (existsSync(unfinished)) rmSync(unfinished, { recursive: true, force: true });
    makeFolders(unfinished);
    // Once this is durable, no member can start on the incomplete directory, even after a crash.
    for (const folder of [dir, dirname(resolve(dir))]) syncFolderNow(folder);
    const result = await rejectOnWriteFailure(() => fill(unfinished));
    // An empty root-owned directory may be left from an interrupted attempt, so change its owner as if it were new.
    const belongsToRoot = topmost === unfinished && statSync(dir).uid === 0;
    inheritOwner(unfinished, belongsToRoot ? resolve(dir) : topmost, original);
    renameNow(join(unfinished, 'member'), join(dir, 'member'));
    syncFolderNow(dir);
    rmSync(unfinished, { recursive: true });
    claim.remove();
    return result;
  } catch (cause) {
    if (isAlone) rmSync(unfinished, { recursive: true, force: true });
    claim?.remove();
    removeEmptyFolders(dirname(unfinished), topmost);
    throw diskWriteErrorOf(dir, cause) ?? cause;
  } finally {
    process.off('exit', removeData);
  }
}

/** Removes the newly created folders from `path` up to `topmost`, unless they are no longer empty. */
export function removeEmptyFolders(path: string, topmost: string): void {
  if (path.length < topmost.length) return;
  try {
    rmdirSync(path);
  } catch {
    return;
  }
  removeEmptyFolders(dirname(path), topmost);
}

/** Where `offline/revert.ts` writes etcd's files before they take the place of `member`. */
export const revertFolderOf = (dir: string): string => join(dir, 'reverting');

/** Throws if the directory is incomplete. Call this before startup creates any missing files. */
export function rejectUnfinished(dir: string): void {
  if (existsSync(join(dir, 'member'))) return;
  if (existsSync(join(revertFolderOf(dir), 'member')))
    throw new Unservable(
      `the data directory ${dir} is incomplete, because its conversion for etcd was interrupted`,
      'run `quorateutl revert` again; both etcd and Quorate can start on the result',
    );
  if (!hasTempFolder(dir)) return;
  throw new Unservable(
    `the data directory ${dir} is incomplete, because the command that created it was interrupted`,
    'run that command again, for example `quorateutl snapshot restore`; it overwrites the incomplete directory',
  );
}
