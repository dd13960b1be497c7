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

/** Throws if a change would take keys with a lease from their owners, and the user has not asked for that. */
export function requireNoLeased(keys: readonly Uint8Array[], forcesLeased: boolean | undefined): void {
  if (keys.length === 0 || forcesLeased === true) return;
  const names = shortList(keys.slice(0, namesShown + 1).map(shownKey));
  throw new Error(
    t(
      'Some keys have a lease: {names}. Their clients may use them as locks. Stop the clients, or tick "Also change keys that have a lease".',
      { names },
    ),
  );
}

export const locksAmong = (versions: readonly Version[]): Uint8Array[] =>
  versions.flatMap(({ key, value, lease }) => {
    const name = lockNameOf({ key, value, lease: BigInt(lease) });
    return name === undefined ? [] : [name];
  });
