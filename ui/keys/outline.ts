import { percentEncoded } from '../api/bytes';
import { t } from '../app/texts';
import { readEntries } from './entries';

const entriesShown = 9;

/**
 * Lists what a prefix matches, for a preview. A folder stands for its keys, so that a thousand keys in `app/` do not
 * hide that the prefix `app` also matches `apple`.
 */
export async function outlineOf(prefix: Uint8Array, lineOf: (key: Uint8Array) => string): Promise<readonly string[]> {
  const { entries, next } = await readEntries(`under=${percentEncoded(prefix)}`, entriesShown);
  return [...entries.map(({ bytes }) => lineOf(bytes)), ...(next === undefined ? [] : [t('and more')])];
}
