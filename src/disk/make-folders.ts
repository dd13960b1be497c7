import { existsSync, mkdirSync, readlinkSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { codeOf, syncFolderNow } from './platform.js';

export const privateMode = 0o700;

/**
 * Creates a directory and its missing parents. Returns the topmost one that it has created.
 *
 * Node's own recursive `mkdir` loops forever if a file system reports an existing parent as missing, as `/proc` and
 * automounts do.
 */
export function makeFolders(path: string): string | undefined {
  // As in Go, `a/../b` resolves to `b` even if `a` does not exist.
  const dir = join(path, '.');
  try {
    mkdirSync(dir, privateMode);
    return dir;
  } catch (cause) {
    if (existsSync(dir) && statSync(dir).isDirectory()) return undefined;
    if (codeOf(cause) === 'EEXIST' && !existsSync(dir))
      throw new Error(`${dir} is a link to ${readlinkSync(dir)}, which does not exist`, { cause });
    const parent = dirname(resolve(dir));
    if (existsSync(parent)) throw cause;
    const made = makeFolders(parent);
    mkdirSync(dir, privateMode);
    return made;
  }
}

/**
 * Like `makeFolders`, but also syncs the parents of all new directories. Otherwise a power failure could remove them.
 */
export function makeDurableFolders(dir: string): void {
  const made = makeFolders(dir);
  if (made === undefined) return;
  const top = dirname(resolve(made));
  for (let at = resolve(dir); at !== top && at !== dirname(at); at = dirname(at)) syncFolderNow(dirname(at));
}
