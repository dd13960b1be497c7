/**
 * The expanded part of the key tree, or the results of a search. Folders are loaded in pages as they scroll into view,
 * so the tree appears immediately however many keys there are.
 */
import { computed, effect, signal } from '@preact/signals';
import { fetchJson } from '../api/api';
import { fromBase64, percentEncoded, shownKey } from '../api/bytes';
import { errorMessage } from '../api/errors';
import { type KeyFilter, keyFilter, queryFor } from './filter';
import { type Entry, type Folder, foldersAbove, rowsOf, top } from './tree-rows';

interface Answer {
  readonly keys?: number;
  readonly entries: readonly (Omit<Entry, 'bytes'> & { readonly key: string })[];
  readonly next?: string;
}

const pageEntries = 200;
const entriesMax = 1000;

const folders = signal<ReadonlyMap<string, Folder>>(new Map());
/** The expanded folders, keyed by name. */
const open = signal<ReadonlyMap<string, Uint8Array>>(new Map());
export const refusal = signal('');
let loading = new Set<string>();

// Discard the loaded folders when the filter changes.
effect(() => {
  keyFilter.value;
  folders.value = new Map();
  refusal.value = '';
  loading = new Set();
});

/** Reads a page of entries. `query` selects them. */
export async function readEntries(query: string, limit: number): Promise<Folder> {
  const answer = await fetchJson<Answer>(`quorate/keys?${query}&limit=${limit}`);
  const entries = answer.entries.map(({ key, ...facts }) => {
    const own = fromBase64(key);
    return { bytes: own, key: shownKey(own), ...facts };
  });
  return { entries, keys: answer.keys, next: answer.next === undefined ? undefined : fromBase64(answer.next) };
}

function read(about: KeyFilter, name: string, from: Uint8Array | undefined, limit: number): Promise<Folder> {
  const start = from === undefined ? '' : `&from=${percentEncoded(from)}`;
  return readEntries(queryFor(about, name === top ? undefined : open.value.get(name)) + start, limit);
}

/** Loads a folder's next page, or its first if none is loaded. */
export async function loadMore(name = top): Promise<void> {
  const [about, under] = [keyFilter.value, loading];
  const known = folders.value.get(name);
  if (under.has(name) || (known !== undefined && known.next === undefined)) return;
  under.add(name);
  try {
    const page = await read(about, name, known?.next, known === undefined ? pageEntries : entriesMax);
    if (keyFilter.value !== about) return;
    folders.value = new Map(folders.value).set(name, {
      ...page,
      entries: [...(known?.entries ?? []), ...page.entries],
    });
    refusal.value = '';
  } catch (cause) {
    if (keyFilter.value === about) refusal.value = errorMessage(cause);
  } finally {
    under.delete(name);
  }
}

export function toggle({ key, bytes }: Pick<Entry, 'key' | 'bytes'>, isOpen = !open.value.has(key)): void {
  const changed = new Map(open.value);
  if (isOpen) changed.set(key, bytes);
  else changed.delete(key);
  open.value = changed;
}

/** Expands the folders that contain a key. */
export function reveal(bytes: Uint8Array): void {
  for (const folder of foldersAbove(bytes)) toggle({ key: shownKey(folder), bytes: folder }, true);
}

/** Reads a folder from its start, as far as it was loaded. */
async function readAgain(about: KeyFilter, name: string, count: number): Promise<Folder> {
  let folder = await read(about, name, undefined, Math.min(entriesMax, Math.max(pageEntries, count)));
  while (folder.next !== undefined && folder.entries.length < count) {
    const page = await read(about, name, folder.next, Math.min(entriesMax, count - folder.entries.length));
    folder = { ...page, entries: [...folder.entries, ...page.entries] };
  }
  return folder;
}

/** Reloads the expanded folders, or the results of the search. A past revision never changes. */
export async function refresh(): Promise<void> {
  const about = keyFilter.value;
  if (about.revision !== 0) return;
  for (const [name, { entries }] of folders.value) {
    if (loading.has(name) || (name !== top && !open.value.has(name))) continue;
    try {
      const fresh = await readAgain(about, name, entries.length);
      // Another page may have loaded meanwhile, or the filter may have changed.
      if (folders.value.get(name)?.entries !== entries) continue;
      folders.value = new Map(folders.value).set(name, fresh);
      refusal.value = '';
    } catch (cause) {
      if (keyFilter.value === about) refusal.value = errorMessage(cause);
      return;
    }
  }
}

/** The tree's rows. They are memoized, because scrolling renders the tree on every frame. */
export const rows = computed(() => rowsOf(folders.value, open.value));

/** The top-level listing, with its key count. */
export const shown = (): Folder | undefined => folders.value.get(top);
