/**
 * The storage interface for backups, implemented by folders and buckets. Paths are relative to the location, with `/`
 * between their parts.
 */

export interface ListedObject {
  /** Relative to the listed folder. */
  readonly name: string;
  readonly isFolder: boolean;
  readonly sizeBytes: number;
}

export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface ObjectStore {
  /** The backup location, as shown in messages. */
  readonly name: string;
  /**
   * Called once by a member that will write. A folder that does not exist is created: at once, or after some time if
   * `isInUse`, because it is then probably a mount that will return. A bucket is never created.
   */
  prepare(isInUse: boolean): void;
  /**
   * Lists what is directly in a folder, with the files in the order of their names. `folder` is empty or ends with a
   * slash. A folder that does not exist is empty, but a location that does not exist is an error.
   */
  list(folder: string): AsyncIterable<ListedObject>;
  /** Lists the files in a folder and in its subfolders whose paths from there sort after `after`, in that order. An unreadable subfolder is listed itself. */
  walk(folder: string, after: string): AsyncIterable<ListedObject>;
  /** Throws `Missing` if there is no such file, and `Unreadable` if the store refuses only this one. */
  get(path: string): AsyncIterable<Uint8Array>;
  /** Writes a file atomically and durably. `sizeBytes` may be approximate. */
  put(path: string, pieces: Pieces, sizeBytes: number): Promise<void>;
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>;
  /** Must be called before files are put into a folder. */
  makeFolder(folder: string): Promise<void>;
  /** Does nothing unless the folder is empty. */
  removeFolder(folder: string): Promise<void>;
  /** Removes what interrupted calls of `put` have left in a folder before this time. */
  removeUnfinished(folder: string, beforeMs: number): Promise<void>;
  close(): void;
}

export async function wholeOf(pieces: Pieces): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}
