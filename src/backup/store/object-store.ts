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
   * Called once before a member writes. Creates a missing folder, but never a bucket. If a peer already has a chain
   * (`isInUse`), creation is delayed, because the folder is probably a temporarily unavailable mount.
   */
  prepare(isInUse: boolean): void;
  /**
   * Lists a folder's direct children, with files sorted by name. `folder` is empty or ends with a slash. A missing
   * folder is treated as empty, but a missing location is an error.
   */
  list(folder: string): AsyncIterable<ListedObject>;
  /**
   * Recursively lists the files whose relative paths sort after `after`, in sorted order. An unreadable subfolder is
   * listed in place of its files.
   */
  walk(folder: string, after: string): AsyncIterable<ListedObject>;
  /**
   * Throws `Missing` if the file does not exist, and `Unreadable` if the error is specific to this file. `isListed`
   * says that the path comes from a listing, so that a missing file is worth a retry.
   */
  get(path: string, isListed?: boolean): AsyncIterable<Uint8Array>;
  /** Writes a file atomically and durably. `sizeBytes` may be approximate. */
  put(path: string, pieces: Pieces, sizeBytes: number): Promise<void>;
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>;
  /** Must be called before files are put into a folder. */
  makeFolder(folder: string): Promise<void>;
  /** Removes a folder if it is empty. */
  removeFolder(folder: string): Promise<void>;
  /** Removes the leftovers of interrupted `put` calls that are older than the given time. A store may not allow this. */
  removeUnfinished(folder: string, beforeMs: number): Promise<void>;
  close(): void;
}

export async function wholeOf(pieces: Pieces): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}
