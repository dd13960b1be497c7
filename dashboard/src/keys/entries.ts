/**
 * The tree of keys as far as somebody has opened it, or the keys that a search found. A folder is read in pages, each when
 * it scrolls into view, so the tree stands at once however many keys there are.
 */
import { computed, effect, signal } from '@preact/signals';
import { ask, reasonOf } from '../api';
import { fromBase64, percentEncoded, shownKey } from '../bytes';
import { type Asked, asked, isSearch, queryFor } from './asked';

export interface Entry {
  readonly bytes: Uint8Array;
  /** The whole key as text. */
  readonly key: string;
  /** Missing for a key. Null if there are too many to count them as they were. */
  readonly keys?: number | null;
  readonly storedBytes?: number;
  readonly revision?: number;
}

interface Folder {
  readonly entries: readonly Entry[];
  /** Where the next page begins. */
  readonly next: Uint8Array | undefined;
  readonly keys: number | undefined;
}

interface Answer {
  readonly keys?: number;
  readonly entries: readonly (Omit<Entry, 'bytes'> & { readonly key: string })[];
  readonly next?: string;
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

const pageEntries = 200;
const entriesMax = 1000;
/** The name of what is at the top. No key is shown like this. */
const top = '\0';

const folders = signal<ReadonlyMap<string, Folder>>(new Map());
/** The open folders by their names. */
const open = signal<ReadonlyMap<string, Uint8Array>>(new Map());
export const refusal = signal('');
let loading = new Set<string>();

// What was read for another question does not answer this one.
effect(() => {
  asked.value;
  folders.value = new Map();
  refusal.value = '';
  loading = new Set();
});

async function read(about: Asked, name: string, from: Uint8Array | undefined, limit: number): Promise<Folder> {
  const start = from === undefined ? '' : `&from=${percentEncoded(from)}`;
  const query = queryFor(about, name === top ? undefined : open.value.get(name));
  const answer = await ask<Answer>(`quorate/keys?${query}&limit=${limit}${start}`);
  const entries = answer.entries.map(({ key, ...facts }) => {
    const own = fromBase64(key);
    return { bytes: own, key: shownKey(own), ...facts };
  });
  return { entries, keys: answer.keys, next: answer.next === undefined ? undefined : fromBase64(answer.next) };
}

/** Reads the next page of a folder, or the first. */
export async function loadMore(name = top): Promise<void> {
  const [about, under] = [asked.value, loading];
  const known = folders.value.get(name);
  if (under.has(name) || (known !== undefined && known.next === undefined)) return;
  under.add(name);
  try {
    const page = await read(about, name, known?.next, known === undefined ? pageEntries : entriesMax);
    if (asked.value !== about) return;
    folders.value = new Map(folders.value).set(name, {
      ...page,
      entries: [...(known?.entries ?? []), ...page.entries],
    });
    refusal.value = '';
  } catch (cause) {
    if (asked.value === about) refusal.value = reasonOf(cause);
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

/** Opens the folders above a key. */
export function reveal(bytes: Uint8Array): void {
  for (let at = bytes.indexOf(0x2f, 1); at >= 0; at = bytes.indexOf(0x2f, at + 1)) {
    const folder = bytes.slice(0, at + 1);
    toggle({ key: shownKey(folder), bytes: folder }, true);
  }
}

/** Reads again what is shown. Long folders, searches and what was long ago stay as they are. */
export async function refresh(): Promise<void> {
  const about = asked.value;
  if (isSearch(about) || about.revision !== 0) return;
  for (const [name, { entries }] of folders.value) {
    if (entries.length > entriesMax || loading.has(name) || (name !== top && !open.value.has(name))) continue;
    try {
      const fresh = await read(about, name, undefined, Math.max(pageEntries, entries.length));
      // A further page may have come meanwhile, or another question.
      if (folders.value.get(name)?.entries === entries) folders.value = new Map(folders.value).set(name, fresh);
    } catch {
      return;
    }
  }
}

/** Scrolling draws the tree for each frame, so this must not be worked out each time. */
export const rows = computed((): readonly TreeRow[] => {
  const found: TreeRow[] = [];
  const add = (name: string, depth: number) => {
    const folder = folders.value.get(name);
    for (const entry of folder?.entries ?? []) {
      const isOpen = entry.keys !== undefined && open.value.has(entry.key);
      // Below the top, a name is what follows its folder. At the top it is whole, also if somebody searched.
      found.push({ kind: 'entry', entry, depth, name: depth === 0 ? entry.key : entry.key.slice(name.length), isOpen });
      if (isOpen) add(entry.key, depth + 1);
    }
    // A folder that was just opened is read when this row is in view.
    if (folder === undefined || folder.next !== undefined) found.push({ kind: 'more', folder: name, depth });
  };
  add(top, 0);
  return found;
});

/** What is shown, with how many keys there are. */
export const shown = (): Folder | undefined => folders.value.get(top);
