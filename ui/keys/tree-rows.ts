/** Flattens the loaded and expanded folders into the rows of the key tree. */
import { shownKey } from '../api/bytes';

export interface Entry {
  readonly bytes: Uint8Array;
  /** The whole key as text. */
  readonly key: string;
  /** A folder's key count. Null if the folder is too large to count at a past revision. Undefined for a key. */
  readonly keys?: number | null;
  readonly storedBytes?: number;
  readonly revision?: number;
}

export interface Folder {
  readonly entries: readonly Entry[];
  /** Where the next page begins. */
  readonly next: Uint8Array | undefined;
  readonly keys: number | undefined;
}

export type TreeRow =
  | {
      readonly kind: 'entry';
      readonly entry: Entry;
      readonly depth: number;
      readonly name: string;
      readonly isOpen: boolean;
    }
  | { readonly kind: 'more'; readonly folder: string; readonly depth: number };

/** The name of the root folder. It cannot collide with a displayed key. */
export const top = '\0';

export function rowsOf(folders: ReadonlyMap<string, Folder>, open: ReadonlyMap<string, unknown>): readonly TreeRow[] {
  const found: TreeRow[] = [];
  const add = (parent: Entry | undefined, depth: number) => {
    const name = parent?.key ?? top;
    const folder = folders.get(name);
    for (const entry of folder?.entries ?? []) {
      const isOpen = entry.keys !== undefined && open.has(entry.key);
      // Nested names are relative to their folder. Top-level names, including search results, are shown in full.
      found.push({
        kind: 'entry',
        entry,
        depth,
        name: parent === undefined ? entry.key : nameIn(parent, entry),
        isOpen,
      });
      if (isOpen) add(entry, depth + 1);
    }
    // A newly expanded folder is loaded when this row becomes visible.
    if (folder === undefined || folder.next !== undefined) found.push({ kind: 'more', folder: name, depth });
  };
  add(undefined, 0);
  return found;
}

/**
 * An entry's name within its folder. A binary key is escaped throughout, so its display text may not start with the
 * folder's.
 */
const nameIn = (folder: Entry, { key, bytes }: Entry): string =>
  key.startsWith(folder.key) ? key.slice(folder.key.length) : shownKey(bytes.subarray(folder.bytes.length));

/** The folders that hold a key, outermost first. A slash at the start belongs to the first folder's name. */
export function foldersAbove(key: Uint8Array): readonly Uint8Array[] {
  const found: Uint8Array[] = [];
  for (let at = key.indexOf(0x2f, 1); at >= 0; at = key.indexOf(0x2f, at + 1)) found.push(key.slice(0, at + 1));
  return found;
}
