/** The dialog that deletes a folder. It deletes nothing if one of the keys was written after the preview. */
import { shellCommand } from '../../src/base/text/shell-word';
import type { Locks } from '../../src/http/ui-api/views';
import { fetchJson } from '../api/api';
import { percentEncoded, shownKey, typedKey } from '../api/bytes';
import { t } from '../app/texts';
import type { Review } from '../components/action';
import { type Confirmation, textIn } from '../components/confirmation';
import { whole } from '../components/format';
import { refresh } from './entries';
import { lockWarning } from './lock-warning';
import { outlineOf } from './outline';
import { countUnder, removeUnder } from './store';

export function deleteFolderDialog(folder: string): Confirmation {
  const prefixIn = (form: FormData) => typedKey(textIn(form, 'folder').replace(/\/?$/, '/'));
  return {
    title: t('Delete a folder'),
    consequence: t(
      'Clients will no longer find the keys in this folder. Their values remain readable until the next compaction.',
    ),
    command: (form) => shellCommand('quoratectl del --prefix', prefixIn(form)),
    label: t('Preview'),
    fields: [{ name: 'folder', label: t('Folder'), value: folder }],
    run: (form) => reviewOf(prefixIn(form)),
  };
}

async function reviewOf(prefix: Uint8Array): Promise<Review> {
  const { keys, revision } = await countUnder(prefix);
  if (keys === 0) throw new Error(t('No key has this prefix.'));
  const { locks } = await fetchJson<Locks>(`quorate/locks?under=${percentEncoded(prefix)}`);
  return {
    text: t('Keys to delete: {n}.', { n: whole(keys) }) + lockWarning(locks),
    items: await outlineOf(prefix, shownKey),
    label: t('Delete {name}', { name: t('{n} keys', { n: whole(keys) }) }),
    isDanger: true,
    async run() {
      // A restore brings keys back with their old revisions, which the deletion's condition would let pass.
      const hasMore = (await countUnder(prefix)).keys > keys;
      const deleted = hasMore ? undefined : await removeUnder(prefix, revision).finally(refresh);
      if (deleted === undefined) throw new Error(t('Other clients are changing these keys. Nothing was changed.'));
      return t('Keys deleted: {n}.', { n: whole(deleted) });
    },
  };
}
