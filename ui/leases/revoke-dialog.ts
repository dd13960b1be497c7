/** The dialog that revokes a lease, or releases a lock by revoking the lease of its holder. */
import { shellCommand } from '../../src/base/text/shell-word';
import { visibleText } from '../../src/base/text/visible-text';
import { fetchJson } from '../api/api';
import { shownKey } from '../api/bytes';
import { errorMessage, isDenial } from '../api/errors';
import { decimalOf } from '../api/ids';
import { t } from '../app/texts';
import type { Effect } from '../components/action';
import type { Confirmation } from '../components/confirmation';
import { whole } from '../components/format';
import type { Contender } from './locks';
import { type Lease, leaseOf } from './store';

export interface Revocation {
  /** The lease's ID, in hex. */
  readonly id: string;
  readonly lock?: { readonly name: string; readonly holder: Contender };
}

/** `refresh` reloads the page's lists. */
export function revokeDialog({ id, lock }: Revocation, refresh: () => void): Confirmation {
  const ID = decimalOf(id);
  return {
    title: t('Revoke the lease of {name}?', { name: lock === undefined ? id : visibleText(lock.name) }),
    consequence:
      lock === undefined
        ? t('The keys of this lease are deleted, and its owner can no longer renew it.')
        : t(
            'The lock passes to the next waiter without the consent of its holder. If the holder is still running, both may briefly do the same work.',
          ),
    command: shellCommand('quoratectl lease revoke', id),
    label: t('Revoke lease'),
    isDanger: true,
    async readEffect() {
      const lease = await leaseOf(ID, true).catch((cause) =>
        isDenial(errorMessage(cause)) ? leaseOf(ID, false) : Promise.reject(cause),
      );
      const effect =
        lock === undefined || (await (await import('./locks')).isStillThere(lock.holder))
          ? effectOf(lease)
          : { text: t('{who} no longer holds this lock.', { who: lock.holder.who }), isObsolete: true };
      if (effect.isObsolete) refresh();
      return () => effect;
    },
    run: () => fetchJson('v3/lease/revoke', { ID }).finally(refresh),
  };
}

function effectOf({ ttl, keys }: Lease): Effect {
  const items = keys?.map(shownKey).sort();
  if (ttl < 0) return { text: t('This lease has already ended.'), isObsolete: true };
  // One lease can carry several locks, and other keys.
  const text = t('Attached keys that will be deleted: {n}.', { n: items === undefined ? '?' : whole(items.length) });
  return { text, items: items ?? [] };
}
