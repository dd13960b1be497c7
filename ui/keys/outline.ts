import { percentEncoded } from '../api/bytes';
import { t } from '../app/texts';
import { readEntries } from './entries';

const entriesShown = 9;
const slash = 0x2f;

/**
 * Lists what a prefix matches, for a preview. The prefix `app` also matches `apple`, and a thousand keys in `app/` or
 * after `app-` must not hide that. So a folder stands for its keys, and each character that follows gets its lines.
 */
export async function outlineOf(prefix: Uint8Array, lineOf: (key: Uint8Array) => string): Promise<readonly string[]> {
  const lines: string[] = [];
  for (let from = prefix, limit = entriesShown; ; limit = 2) {
    const query = `under=${percentEncoded(prefix)}&from=${percentEncoded(from)}`;
    const { entries, next } = await readEntries(query, limit + 1);
    lines.push(...entries.slice(0, limit).map(({ bytes }) => lineOf(bytes)));
    const hidden = entries[limit];
    // Very long keys can end a page early.
    if (hidden === undefined) return next === undefined ? lines : [...lines, t('and more')];
    const following = entries[limit - 1]?.bytes[prefix.length] ?? 0xff;
    if (prefix.at(-1) === slash || following === 0xff) return [...lines, t('and more')];
    if (hidden.bytes[prefix.length] === following) lines.push(t('and more'));
    from = Uint8Array.of(...prefix, following + 1);
  }
}
