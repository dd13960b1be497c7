/** The filter of the key browser: a search text, its mode, and the revision to read at. */
import { signal } from '@preact/signals';
import { percentEncoded, typedKey } from '../api/bytes';

/** What the typed text is: the beginning of a key, a part of it, or a regular expression. */
export type Mode = 'contains' | 'begins' | 'matches';

export interface KeyFilter {
  readonly mode: Mode;
  readonly text: string;
  /** 0 for the keys as they are. */
  readonly revision: number;
}

export const keyFilter = signal<KeyFilter>({ mode: 'contains', text: '', revision: 0 });

export function updateFilter(updateFilter: Partial<KeyFilter>): void {
  keyFilter.value = { ...keyFilter.value, ...updateFilter };
}

/** A search returns keys, and no folders. */
export const isSearch = ({ mode, text }: KeyFilter): boolean => mode !== 'begins' && text !== '';

/** The part of the query that selects the keys. `folder` is open in the tree; undefined for the top. */
export function queryFor({ mode, text, revision }: KeyFilter, folder: Uint8Array | undefined): string {
  const at = revision === 0 ? '' : `&revision=${revision}`;
  if (folder !== undefined) return `under=${percentEncoded(folder)}${at}`;
  if (text === '') return `under=${at}`;
  if (mode === 'matches') return `matches=${encodeURIComponent(text)}${at}`;
  return `${mode === 'begins' ? 'under' : 'contains'}=${percentEncoded(typedKey(text))}${at}`;
}
