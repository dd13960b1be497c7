/** The dialog that deletes a folder. */
import { shellCommand } from '../../src/base/text/shell-word';
import { typedKey } from '../api/bytes';
import { t } from '../app/texts';
import { type Confirmation, textIn } from '../components/confirmation';
import { forcesLeasedIn, leasedField } from './leased-field';

export function deleteFolderDialog(folder: string): Confirmation {
  const prefixIn = (form: FormData) => typedKey(textIn(form, 'folder').replace(/\/?$/, '/'));
  return {
    title: t('Delete a folder'),
    consequence: t(
      'Clients will no longer find the keys in this folder. Their values remain readable until the next compaction.',
    ),
    command: (form) => shellCommand('quoratectl del --prefix', prefixIn(form)),
    label: t('Preview'),
    fields: [{ name: 'folder', label: t('Folder'), value: folder }, leasedField()],
    run: async (form, { stopped }) =>
      (await import('./folder-deletion')).reviewOf(prefixIn(form), forcesLeasedIn(form), stopped),
  };
}
