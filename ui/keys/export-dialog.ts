/** The dialog that exports keys as JSON Lines, like `quoratectl export`. */

import { shellCommand } from '../../src/base/text/shell-word';
import { typedKey } from '../api/bytes';
import { t } from '../app/texts';
import { type Confirmation, textIn } from '../components/confirmation';
import { download } from '../components/download';
import { whole } from '../components/format';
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
      const { pairLine } = await import('./key-file');
      const parts: Blob[] = [];
      let [keys, leased] = [0, 0];
      for await (const page of rangeOf(typedKey(textIn(form, 'prefix')), revision)) {
        stopped.throwIfAborted();
        parts.push(new Blob([page.map(pairLine).join('')]));
        keys += page.length;
        leased += page.filter(({ lease }) => lease !== '0').length;
        setProgress(t('{n} keys', { n: whole(keys) }));
      }
      if (keys === 0) throw new Error(t('No key has this prefix.'));
      download(parts, 'keys.jsonl');
      const exported = t('Keys exported to keys.jsonl: {n}.', { n: whole(keys) });
      if (leased === 0) return exported;
      return `${exported} ${t('An import skips those that have a lease: {n}.', { n: whole(leased) })}`;
    },
  };
}
