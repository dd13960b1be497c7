/** Keeps the dashboard from giving a lock a second holder. */
import { lockNameOf } from '../../src/cli/ctl/bulk/protection';
import { shownKey } from '../api/bytes';
import { t } from '../app/texts';
import type { Version } from './store';

const namesShown = 3;

export const shortList = (names: readonly string[]): string =>
  names.slice(0, namesShown).join(', ') + (names.length > namesShown ? ', …' : '');

/** Throws if a change would take the keys of any of these locks. */
export function requireNoLocks(locks: readonly Uint8Array[]): void {
  if (locks.length === 0) return;
  const names = shortList([...new Set(locks.map(shownKey))]);
  throw new Error(
    `${t('Some keys belong to locks or elections: {names}. A waiter would take over while the holder goes on working.', { names })} ${t('Stop their clients, or release them under Leases and locks.')}`,
  );
}

export const locksAmong = (versions: readonly Version[]): Uint8Array[] =>
  versions.flatMap(({ key, value, lease }) => {
    const name = lockNameOf({ key, value, lease: BigInt(lease) });
    return name === undefined ? [] : [name];
  });
