/** Shows a change field by field. */
import { t } from '../app/texts';
import { whole } from '../components/format';
import { fieldText, type ValueChange } from './changes';

/** Rendering more fields would make the page slow. */
const fieldsMax = 1000;

/** Two lines may differ only in the spaces or the carriage return at their end. */
const withLineEnd = (text: string): string =>
  text.trimEnd() + text.slice(text.trimEnd().length).replaceAll('\r', '␍').replace(/[ \t]/g, '·');

export function FieldChanges({ changes }: { changes: readonly ValueChange[] }) {
  if (changes.length === 0) return <p class="quiet">{t('None of the displayed fields changed.')}</p>;
  return (
    <div class="changed">
      {changes.slice(0, fieldsMax).map(({ path, was, is, line }, at) => (
        <div key={at}>
          {line !== undefined && <small class="quiet">{t('line {n}', { n: whole(line + 1) })}</small>}
          {was !== undefined && <del>{fieldText(path, withLineEnd(was))}</del>}
          {is !== undefined && <ins>{fieldText(path, withLineEnd(is))}</ins>}
        </div>
      ))}
      {changes.length > fieldsMax && <p class="quiet">{t('{n} more', { n: whole(changes.length - fieldsMax) })}</p>}
    </div>
  );
}
