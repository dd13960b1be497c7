import { dirname, join, resolve } from 'node:path';
import { nodeIo } from '../node-io.js';
import { codeOf } from '../platform.js';

export const privateMode = 0o700;

/**
 * Creates a directory and its missing parents. Returns the topmost one that it has created.
 *
 * Node's own recursive `mkdir` loops forever if a file system reports an existing parent as missing, as `/proc` and
 * automounts do.
 */
export function makeFolders(path: string, io = nodeIo): string | undefined {
  // As in Go, `a/../b` resolves to `b` even if `a` does not exist.
  const dir = join(path, '.');
  try {
    io.makeFolderNow(dir);
    return dir;
  } catch (cause) {
    if (io.exists(dir) && io.statNow(dir)?.isFolder) return undefined;
    if (codeOf(cause) === 'EEXIST' && !io.exists(dir))
      throw new Error(`${dir} is a link to ${io.linkTargetOf(dir)}, which does not exist`, { cause });
    const parent = dirname(resolve(dir));
    if (io.exists(parent)) throw cause;
    const topmost = makeFolders(parent, io);
    io.makeFolderNow(dir);
    return topmost;
  }
}

/** Like `makeFolders`, but also syncs the parents of new directories, so that they survive a power failure. */
export function makeDurableFolders(dir: string, io = nodeIo): void {
  const topmost = makeFolders(dir, io);
  if (topmost === undefined) return;
  const top = dirname(resolve(topmost));
  for (let at = resolve(dir); at !== top && at !== dirname(at); at = dirname(at)) io.syncFolderNow(dirname(at));
}
