/** The checkbox with which the user asks to delete, move or overwrite keys that have a lease. */
import { t } from '../app/texts';
import type { Field } from '../components/confirmation';

export const leasedField = (): Field => ({
  name: 'force-leased',
  label: t('Also change keys that have a lease'),
  isCheckbox: true,
});

export const forcesLeasedIn = (form: FormData): boolean => form.has('force-leased');
