/** The dialog that imports a file of keys. */

import { shellCommand } from '../../src/base/text/shell-word';
import { t } from '../app/texts';
import type { Confirmation } from '../components/confirmation';
import { forcesLeasedIn, leasedField } from './leased-field';

/** The file is decoded into one string, and V8 limits strings to just under 512 MiB. */
const fileBytesMax = 511 << 20;

export function importDialog(): Confirmation {
  const keepsExisting = (form: FormData) => form.get('existing') !== 'replaced';
  return {
    title: t('Import keys'),
    consequence: t('Imports an export file or the output of "etcdctl get -w json". Keys that had a lease are skipped.'),
    command: (form) =>
      shellCommand(
        'quoratectl import',
        { 'keep-existing': keepsExisting(form), 'force-leased': forcesLeasedIn(form) },
        'keys.jsonl',
      ),
    label: t('Preview'),
    fields: [
      { name: 'file', label: t('File'), isFile: true },
      {
        name: 'existing',
        label: t('Existing keys'),
        options: [
          ['kept', t('keep')],
          ['replaced', t('overwrite')],
        ],
      },
      leasedField(),
    ],
    async run(form, running) {
      const file = form.get('file') as File;
      if (file.size > fileBytesMax) throw new Error(t('The file is too large for a browser. Use "quoratectl import".'));
      const { reviewOf } = await import('./import-review');
      const choices = { keepsExisting: keepsExisting(form), forcesLeased: forcesLeasedIn(form) };
      return reviewOf(new Uint8Array(await file.arrayBuffer()), choices, running);
    },
  };
}
