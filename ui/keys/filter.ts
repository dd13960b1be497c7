/** The filter of the key browser: a search text, its mode, and the revision to read at. */
import { signal } from '@preact/signals';
import { percentEncoded, typedKey } from '../api/bytes';

/** How the search text is matched: as a substring, a prefix or a regular expression. */
export type Mode = 'contains' | 'begins' | 'matches';

export interface KeyFilter {
  readonly mode: Mode;
  readonly text: string;
  /** The revision to read at, or 0 for the latest. */
  readonly revision: number;
}

export const keyFilter = signal<KeyFilter>({ mode: 'contains', text: '', revision: 0 });

export function updateFilter(updateFilter: Partial<KeyFilter>): void {
  keyFilter.value = { ...keyFilter.value, ...updateFilter };
}

/** Search results contain only keys, not folders. */
export const isSearch = ({ mode, text }: KeyFilter): boolean => mode !== 'begins' && text !== '';

/** Builds the query parameters that select the keys. `folder` is the expanded folder, or undefined for the root. */
export function queryFor({ mode, text, revision }: KeyFilter, folder: Uint8Array | undefined): string {
  const at = revision === 0 ? '' : `&revision=${revision}`;
  if (folder !== undefined) return `under=${percentEncoded(folder)}${at}`;
  if (text === '') return `under=${at}`;
  if (mode === 'matches') return `matches=${encodeURIComponent(text)}${at}`;
  return `${mode === 'begins' ? 'under' : 'contains'}=${percentEncoded(typedKey(text))}${at}`;
}
