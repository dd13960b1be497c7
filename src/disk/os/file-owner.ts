/**
 * Sets file ownership for tools that run as root, so that the service can open their output. New files get the owner of
 * their directory. On Windows, files inherit their permissions instead.
 */
import { lchownSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

const isRoot = (): boolean => process.getuid?.() === 0;

/** If running as root, runs `work` as the owner of `dir`, so that new files belong to that user. */
export async function asOwnerOf<T>(dir: string, work: () => Promise<T>): Promise<T> {
  const owner = statSync(dir);
  if (!isRoot() || owner.uid === 0) return work();
  const hasSwitched = switchUser(owner, dir);
  try {
    return await work();
  } finally {
    switchToRoot();
    if (!hasSwitched) tryChown(() => chownTree(dir, owner));
  }
}

/**
 * Switches to the owner's user and group. Returns false and stays root if the owner cannot access `dir`, or if
 * switching is forbidden, as in some containers.
 */
function switchUser(owner: Owner, dir: string): boolean {
  try {
    // The group comes first, because only root may change it.
    process.setegid?.(owner.gid);
    process.seteuid?.(owner.uid);
    readdirSync(dir);
    return true;
  } catch {
    switchToRoot();
    return false;
  }
}

function switchToRoot(): void {
  process.seteuid?.(0);
  process.setegid?.(process.getgid?.() ?? 0);
}

/**
 * Recursively gives `path` the owner of its parent directory. If this process also created parents, `topmost` is the
 * highest, and they change owner too.
 *
 * If the parent belongs to root, like `/var/lib`, the owner of `original` is used instead.
 */
export function inheritOwner(path: string, topmost = path, original?: string): void {
  const parent = statSync(dirname(resolve(topmost)));
  const owner = parent.uid === 0 && original !== undefined ? statSync(original) : parent;
  if (!isRoot() || owner.uid === 0) return;
  tryChown(() => {
    chownTree(path, owner);
    for (let at = resolve(path); at !== resolve(topmost);) {
      at = dirname(at);
      lchownSync(at, owner.uid, owner.gid);
    }
  });
}

/**
 * Ignores a denied `chown`, which some containers and network file systems forbid even to root. The files are still
 * complete.
 */
function tryChown(work: () => void): void {
  try {
    work();
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).syscall !== 'lchown') throw cause;
  }
}

/** Changes the owner recursively, contents before their directory, so that nobody else can add files meanwhile. */
function chownTree(path: string, owner: Owner): void {
  if (lstatSync(path).isDirectory()) for (const name of readdirSync(path)) chownTree(join(path, name), owner);
  lchownSync(path, owner.uid, owner.gid);
}
