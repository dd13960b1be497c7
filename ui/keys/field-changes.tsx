/** Shows a change field by field. */
import type { FieldChange } from '../../src/kubernetes/stored';
import { t } from '../app/texts';
import { whole } from '../components/format';
import { fieldText } from './changes';

/** Rendering more fields would make the page slow. */
const fieldsMax = 1000;

export function FieldChanges({ changes }: { changes: readonly FieldChange[] }) {
  if (changes.length === 0) return <p class="quiet">{t('None of the displayed fields changed.')}</p>;
  return (
    <div class="changed">
      {changes.slice(0, fieldsMax).map(({ path, was, is }) => (
        <div key={path}>
          {was !== undefined && <del>{fieldText(path, was)}</del>}
          {is !== undefined && <ins>{fieldText(path, is)}</ins>}
        </div>
      ))}
      {changes.length > fieldsMax && <p class="quiet">{t('{n} more', { n: whole(changes.length - fieldsMax) })}</p>}
    </div>
  );
}
