/** The dialog that imports a file of keys. */

import { t } from '../app/texts';
import type { Confirmation } from '../components/confirmation';
import { refresh } from './entries';
import { Import } from './import';
import { pairsIn } from './key-file';
import { putAll } from './store';

export function importDialog(): Confirmation {
  const keepsExisting = (form: FormData) => form.get('existing') !== 'replaced';
  return {
    title: t('Import keys'),
    consequence: t('Imports an export file or the output of "etcdctl get -w json". Keys that had a lease are skipped.'),
    command: (form) => `quoratectl import ${keepsExisting(form) ? '--keep-existing ' : ''}keys.jsonl`,
    label: t('Import'),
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
    ],
    async run(form, running) {
      const pairs = pairsIn(new Uint8Array(await (form.get('file') as File).arrayBuffer()));
      return new Import(pairs, (batch) => putAll(batch, keepsExisting(form)), running).run().finally(refresh);
    },
  };
}
