/**
 * Keeps a running member from changing a data directory that is no longer its own.
 *
 * A member creates and deletes files by path. If someone moves its folders away and puts others in their place, as in a
 * hasty restore, those paths lead to the new ones. So the member pins the inode of each of its main paths, and compares
 * them before every call that changes something by path. Writes to open files need no such check.
 *
 * Rule: once a path leads to someone else's files, or `member` is missing, every further change is rejected.
 */
import { dirname, resolve, sep } from 'node:path';
import { Unservable } from '../../base/storage/unservable.js';
import type { Io, OpenMode } from '../io.js';
import { nodeIo, type PathState, PinnedInode } from '../node-io.js';
import { logFolderOf, snapFolderOf, valuesFolderOf } from './layout.js';
import type { MemberFolders } from './quarantine-member.js';

export type Ownership =
  | { readonly state: 'intact' }
  /** Part of the data is missing, and was not replaced. That is damage, which peers can repair. */
  | { readonly state: 'incomplete'; readonly path: string }
  | { readonly state: 'lost'; readonly path: string };

/** Classifies `paths`, which lists parents first. A missing `member/` is lost, because it holds the lock and vote. */
export function ownershipOf(member: string, paths: readonly (readonly [path: string, state: PathState])[]): Ownership {
  const [lost] = paths.find(([path, state]) => state === 'other' || (state === 'missing' && path === member)) ?? [];
  if (lost !== undefined) return { state: 'lost', path: lost };
  const [missing] = paths.find(([, state]) => state === 'missing') ?? [];
  return missing === undefined ? { state: 'intact' } : { state: 'incomplete', path: missing };
}

export class DirectoryLost extends Unservable {
  constructor(
    readonly path: string,
    /** Whether the member's own files are at `path` again. */
    readonly isBack: () => boolean,
    whatToDo = 'put the files that the member should use in place, and start it again; if its data is lost, see docs/how-to/recovery.md',
  ) {
    super(
      `${path} was moved, replaced or deleted while the member was running; what is there now was not changed`,
      whatToDo,
    );
  }
}

export class DirectoryGuard {
  /** The guarded `Io`, which the member must use for all changes. */
  readonly io: Io;
  readonly #member: string;
  readonly #logFolder: string;
  readonly #folders: readonly string[];
  readonly #inodes = new Map<string, PinnedInode>();
  readonly #onLost: (cause: DirectoryLost) => void;
  /** The active WAL segment. Pinning it detects a WAL folder that was emptied, as a mount point would be. */
  #segmentPath = '';
  #lostError: DirectoryLost | undefined;
  #isClosed = false;

  /** The directory must be locked. `onLost` is called once, before the first change is rejected. */
  constructor(folders: MemberFolders, onLost: (cause: DirectoryLost) => void, io = nodeIo) {
    const { dataDir } = folders;
    this.#member = resolve(dataDir, 'member');
    this.#logFolder = resolve(logFolderOf(folders));
    this.#folders = [this.#member, this.#logFolder, resolve(snapFolderOf(dataDir)), resolve(valuesFolderOf(dataDir))];
    this.#onLost = onLost;
    this.io = this.#guarded(io);
    // The values folder is pinned at its first change, because a conversion from etcd may still replace it.
    for (const folder of this.#folders.slice(0, -1)) this.#pin(folder);
  }

  check(): Ownership {
    if (this.#lostError !== undefined) return { state: 'lost', path: this.#lostError.path };
    const paths = [...this.#folders, this.#segmentPath];
    const found = ownershipOf(
      this.#member,
      paths.map((path) => [path, this.#inodes.get(path)?.stateAt(path) ?? 'unknown']),
    );
    if (found.state === 'lost') this.markLost(found.path);
    return found;
  }

  /** Rejects all further changes, because `path` was moved, replaced or deleted. */
  markLost(path: string, whatToDo?: string): void {
    this.#lostError = new DirectoryLost(path, this.#inodes.get(path)?.createMatcher(path) ?? (() => false), whatToDo);
    this.#onLost(this.#lostError);
  }

  /** Fast path for `check`: stats only the active segment, which is inside the WAL folder and usually `member`. */
  get isLogInPlace(): boolean {
    return this.#inodes.get(this.#segmentPath)?.stateAt(this.#segmentPath) === 'same';
  }

  /** Throws if the member must not change anything any more. */
  requireOwned(): void {
    this.check();
    if (this.#lostError !== undefined) throw this.#lostError;
  }

  close(): void {
    this.#isClosed = true;
    for (const path of this.#inodes.keys()) this.#unpin(path);
  }

  #guarded(io: Io): Io {
    const beforeOpen = (path: string, mode: OpenMode) => {
      if (mode !== 'read' && mode !== 'direct') this.#beforeChange(path);
    };
    return {
      ...io,
      openNow: (path, mode) => {
        beforeOpen(path, mode);
        const file = io.openNow(path, mode);
        if (mode === 'writeThrough' || mode === 'create') this.#trackSegment(path);
        return file;
      },
      open: async (path, mode) => {
        beforeOpen(path, mode);
        return io.open(path, mode);
      },
      makeFolderNow: (path) => {
        io.makeFolderNow(this.#beforeChange(path));
        this.#unpin(resolve(path));
      },
      removeNow: (path) => io.removeNow(this.#beforeReplace(path)),
      remove: async (path) => io.remove(this.#beforeReplace(path)),
      renameNow: (from, to) => {
        io.renameNow(this.#beforeReplace(from), this.#beforeReplace(to));
        this.#trackSegment(to);
      },
      rename: async (from, to) => {
        await io.rename(this.#beforeReplace(from), this.#beforeReplace(to));
        this.#trackSegment(to);
      },
      link: async (from, to) => io.link(from, this.#beforeChange(to)),
      copy: async (from, to) => io.copy(from, this.#beforeChange(to)),
      // These two must not throw, so they do nothing once the directory is lost.
      preventReflinks: (path) => (this.check().state === 'lost' ? undefined : io.preventReflinks(path)),
      touch: async (path) => (this.check().state === 'lost' ? undefined : io.touch(path)),
    };
  }

  /** Checks ownership before a change at `path`, and pins its folder if necessary. Returns `path`. */
  #beforeChange(path: string): string {
    this.requireOwned();
    const changed = resolve(path);
    for (const folder of this.#folders)
      if (!this.#inodes.has(folder) && changed.startsWith(folder + sep)) this.#pin(folder);
    return path;
  }

  /** Like `#beforeChange`, but also unpins `path`, which the member is about to remove or replace. */
  #beforeReplace(path: string): string {
    this.#unpin(resolve(this.#beforeChange(path)));
    return path;
  }

  #trackSegment(path: string): void {
    if (!path.endsWith('.wal') || dirname(resolve(path)) !== this.#logFolder) return;
    this.#unpin(this.#segmentPath);
    this.#segmentPath = resolve(path);
    this.#pin(this.#segmentPath);
  }

  #pin(path: string): void {
    const inode = this.#isClosed ? undefined : PinnedInode.at(path);
    if (inode !== undefined) this.#inodes.set(path, inode);
  }

  /** Unpins a path and everything below it. */
  #unpin(path: string): void {
    for (const [pinnedPath, inode] of this.#inodes) {
      if (pinnedPath !== path && (path === '' || !pinnedPath.startsWith(path + sep))) continue;
      inode.close();
      this.#inodes.delete(pinnedPath);
    }
  }
}
