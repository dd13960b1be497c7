import { t } from '../app/texts';

const locksShown = 3;

/** Warns that a rename or a deletion takes the keys of these locks. Empty if there are none. */
export function lockWarning(locks: readonly string[]): string {
  if (locks.length === 0) return '';
  const names = locks.slice(0, locksShown).join(', ') + (locks.length > locksShown ? ', …' : '');
  return ` ${t('Some keys belong to locks or elections: {names}. A waiter would take over while the holder goes on working.', { names })}`;
}
