/** The dialog that copies or renames a key or a prefix. */
import { shellCommand } from '../../src/base/text/shell-word';
import type { Relocation } from '../../src/cli/ctl/data/relocation';
import { typedKey } from '../api/bytes';
import { t } from '../app/texts';
import { type Confirmation, textIn } from '../components/confirmation';
import { refresh } from './entries';
import { forcesLeasedIn, leasedField } from './leased-field';

const jobIn = (form: FormData): Relocation => ({
  kind: form.get('kind') === 'move' ? 'move' : 'copy',
  from: typedKey(textIn(form, 'from')),
  to: typedKey(textIn(form, 'to')),
  isPrefix: form.get('scope') === 'prefix',
  onlyPlanned: true,
  forcesLeased: forcesLeasedIn(form),
});

/** `from` is the selected key or folder, as it is shown. It may be empty. */
export function relocateDialog(from: string, isFolder: boolean): Confirmation {
  const scopes = [
    ['key', t('this key')],
    ['prefix', t('all keys with this prefix')],
  ] as const;
  return {
    title: t('Copy or rename keys'),
    consequence: t(
      'Keys take their leases with them, but not their history. Stop the clients that write to them first.',
    ),
    command(form) {
      const { kind, from, to, isPrefix } = jobIn(form);
      return shellCommand(
        kind === 'move' ? 'quoratectl mv' : 'quoratectl cp',
        { prefix: isPrefix, 'force-leased': forcesLeasedIn(form) },
        from,
        to,
      );
    },
    label: t('Preview'),
    fields: [
      {
        name: 'kind',
        label: t('Action'),
        options: [
          ['copy', t('Copy')],
          ['move', t('Rename')],
        ],
      },
      { name: 'from', label: t('Source'), value: from },
      { name: 'scope', label: t('Scope'), options: from === '' || isFolder ? scopes.toReversed() : scopes },
      { name: 'to', label: t('Destination'), value: from },
      leasedField(),
    ],
    run: async (form, running) => (await import('./relocate')).reviewOf(jobIn(form), running, () => void refresh()),
  };
}
