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
    consequence: t('Puts the keys of an export, or of "etcdctl get -w json". Those that had a lease are left out.'),
    command: (form) => `quoratectl import ${keepsExisting(form) ? '--keep-existing ' : ''}keys.jsonl`,
    label: t('Import'),
    fields: [
      { name: 'file', label: t('File'), isFile: true },
      {
        name: 'existing',
        label: t('Keys that exist already'),
        options: [
          ['kept', t('stay as they are')],
          ['replaced', t('get the value of the file')],
        ],
      },
    ],
    async run(form, running) {
      const pairs = pairsIn(new Uint8Array(await (form.get('file') as File).arrayBuffer()));
      return new Import(pairs, (batch) => putAll(batch, keepsExisting(form)), running).run().finally(refresh);
    },
  };
}
