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
import { leaseOf } from './store';

export interface Revocation {
  /** The lease's ID, in hex. */
  readonly id: string;
  readonly lock?: HeldLock;
}

interface HeldLock {
  readonly name: string;
  readonly holder: Contender;
}

/** `refresh` reloads the page's lists. */
export function revokeDialog({ id, lock }: Revocation, refresh: () => void): Confirmation {
  /** The lease of the effect that was read last. `run` follows only if the dialog had shown that effect. */
  let target = id;
  return {
    title: t('Revoke the lease of {name}?', { name: lock === undefined ? id : visibleText(lock.name) }),
    consequence:
      lock === undefined
        ? t('The keys of this lease are deleted, and its owner can no longer renew it.')
        : t(
            'The lock passes to the next waiter without the consent of its holder. If the holder is still running, both may briefly do the same work.',
          ),
    command: () => shellCommand('quoratectl lease revoke', target),
    label: t('Revoke lease'),
    isDanger: true,
    async readEffect() {
      const found = lock === undefined ? { id, effect: await effectOf(id) } : await releaseOf(lock);
      target = found.id;
      if (found.effect.isObsolete || target !== id) refresh();
      return () => found.effect;
    },
    run: () => fetchJson('v3/lease/revoke', { ID: decimalOf(target) }).finally(refresh),
  };
}

/** The lease whose revocation releases a lock now. The effect names it, so that no other is revoked unseen. */
async function releaseOf({ name, holder }: HeldLock): Promise<{ readonly id: string; readonly effect: Effect }> {
  const present = await (await import('./locks')).presentHolder(name, holder);
  const gone = t('{who} no longer holds this lock.', { who: holder.who });
  if (present === undefined) return { id: holder.lease, effect: { text: gone, isObsolete: true } };
  const { who, lease } = present;
  const effect = await effectOf(lease);
  const held = t('Held by {who}.', { who: who.includes(lease) ? who : `${who} (${lease})` });
  const sentences = [present !== holder && gone, !effect.isObsolete && held, effect.text];
  return { id: lease, effect: { ...effect, text: sentences.filter(Boolean).join(' ') } };
}

async function effectOf(id: string): Promise<Effect> {
  const { ttl, keys } = await leaseOf(decimalOf(id), true).catch((cause) =>
    isDenial(errorMessage(cause)) ? leaseOf(decimalOf(id), false) : Promise.reject(cause),
  );
  const items = keys?.map(shownKey).sort();
  if (ttl < 0) return { text: t('This lease has already ended.'), isObsolete: true };
  // One lease can carry several locks, and other keys.
  const text = t('Attached keys that will be deleted: {n}.', { n: items === undefined ? '?' : whole(items.length) });
  return { text, items: items ?? [] };
}
