/** The dialog that exports keys as JSON Lines, like `quoratectl export`. */

import { shellCommand } from '../../src/base/text/shell-word';
import { typedKey } from '../api/bytes';
import { t } from '../app/texts';
import { type Confirmation, textIn } from '../components/confirmation';
import { download } from '../components/download';
import { whole } from '../components/format';
import { pairLine } from './key-file';
import { rangeOf } from './store';

export function exportDialog(folder: string, revision: number): Confirmation {
  return {
    title: revision === 0 ? t('Export keys') : t('Export keys as of revision {n}', { n: whole(revision) }),
    consequence: t('Exports all keys with this prefix and their values as JSON Lines, at a single revision.'),
    command(form) {
      const prefix = typedKey(textIn(form, 'prefix'));
      if (revision === 0) return `${shellCommand('quoratectl export', prefix)} > keys.jsonl`;
      return `${shellCommand('quoratectl get --prefix -w json', { rev: revision }, prefix)} > keys.jsonl`;
    },
    label: t('Export'),
    fields: [{ name: 'prefix', label: t('Key prefix'), value: folder, isOptional: true }],
    async run(form, { stopped, setProgress }) {
      const parts: Blob[] = [];
      let keys = 0;
      for await (const page of rangeOf(typedKey(textIn(form, 'prefix')), revision)) {
        stopped.throwIfAborted();
        parts.push(new Blob([page.map(pairLine).join('')]));
        keys += page.length;
        setProgress(t('{n} keys', { n: whole(keys) }));
      }
      download(parts, 'keys.jsonl');
    },
  };
}
