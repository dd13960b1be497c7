/** What a list says when it is not the whole truth. */
import { isDenial } from '../api/errors';
import { t } from '../app/texts';
import { whole } from './format';

/** Says why a list could not be read, unless `reason` is empty. Only a denial is blamed on the user's roles. */
export const Refusal = ({ reason }: { reason: string }) =>
  reason === '' ? null : (
    <div class="empty">
      <p>{isDenial(reason) ? t('Viewing this requires the root role.') : t('The request failed.')}</p>
      <code>{reason}</code>
    </div>
  );

/** Says that a list is cut short, if it is. */
export const CutShort = ({ shown, all }: { shown: number; all: number }) =>
  shown >= all ? null : (
    <p class="quiet cut-short">{t('Showing the first {shown} of {all}.', { shown: whole(shown), all: whole(all) })}</p>
  );
