/** Key actions that need no editor. Each applies only if the key is unchanged since it was displayed. */

import { shellCommand } from '../../src/base/text/shell-word';
import { fetchJson } from '../api/api';
import { shownKey } from '../api/bytes';
import { hexOf } from '../api/ids';
import { t } from '../app/texts';
import { type Confirmation, textIn } from '../components/confirmation';
import { whole } from '../components/format';
import { KeyWriter, type WriteResult } from './key-writer';
import { showNewest } from './open-key';
import { isDeletion, type Version } from './store';

/** The limit of etcd's API. */
const ttlSecondsMax = 9_000_000_000;

const requireNoLock = async (now: Version): Promise<void> => {
  if (now.lease === '0') return;
  const { locksAmong, requireNoLocks } = await import('./protected-keys');
  requireNoLocks(locksAmong([now]));
};

export function deleteDialog(now: Version, onGone: () => void): Confirmation {
  const { key, revision } = now;
  const [name, writer] = [shownKey(key), new KeyWriter()];
  return {
    title: t('Delete {name}?', { name }),
    consequence: t(
      'Clients will no longer find this key. Its previous values remain readable until the next compaction.',
    ),
    command: shellCommand('quoratectl del', key),
    label: t('Delete key'),
    isDanger: true,
    async run() {
      await requireNoLock(now);
      const done = await writer.remove(key, revision);
      return done.ok ? onGone() : t('The key was modified by someone else. It was not deleted.');
    },
  };
}

export function restoreDialog(old: Version, now: Version): Confirmation {
  const get = shellCommand('quoratectl get -w json', { rev: old.revision }, now.key);
  const value = `${get} | jq -j '.kvs[0].value // ""' | base64 -d`;
  const writer = new KeyWriter();
  return {
    title: t('Restore the value from revision {n}?', { n: whole(old.revision) }),
    consequence: isDeletion(now)
      ? t('The key is recreated without a lease.')
      : t('The old value is written as a new version, byte for byte. The current value stays in the history.'),
    command: `${value} | ${shellCommand('quoratectl put', { 'ignore-lease': now.lease !== '0' }, now.key)}`,
    label: t('Restore'),
    run: async () => show(await writer.put(now.key, old.value, isDeletion(now) ? 0 : now.revision)),
  };
}

export function ttlDialog(now: Version): Confirmation {
  const [name, writer] = [shownKey(now.key), new KeyWriter()];
  const secondsIn = (form: FormData) =>
    textIn(form, 'seconds')
      .trim()
      .replace(/^0+(?=\d)/, '');
  return {
    title: t('Set a TTL for {name}', { name }),
    consequence: `${t('The key is moved to a new lease that is not renewed, and is deleted when that expires.')} ${leaving(now)}`,
    command(form) {
      const lease = `$(${shellCommand('quoratectl lease grant', secondsIn(form))} | cut -d' ' -f2)`;
      return shellCommand(`quoratectl put --ignore-value --lease=${lease}`, now.key);
    },
    label: t('Set TTL'),
    fields: [{ name: 'seconds', label: t('Seconds from now') }],
    async run(form) {
      await requireNoLock(now);
      const TTL = secondsIn(form);
      if (!/^[1-9]\d*$/.test(TTL)) throw new Error(t('{text} is not a number of seconds.', { text: `"${TTL}"` }));
      if (Number(TTL) > ttlSecondsMax)
        throw new Error(t('A TTL can be at most {max} seconds.', { max: whole(ttlSecondsMax) }));
      const { ID } = await fetchJson<{ ID: string }>('v3/lease/grant', { TTL });
      const done = await writer.attach(now, ID);
      if (!done.ok) await fetchJson('v3/lease/revoke', { ID });
      return show(done);
    },
  };
}

export function permanentDialog(now: Version): Confirmation {
  const writer = new KeyWriter();
  return {
    title: t('Make {name} permanent?', { name: shownKey(now.key) }),
    consequence: leaving(now),
    command: shellCommand('quoratectl put --ignore-value', now.key),
    label: t('Make permanent'),
    async run() {
      await requireNoLock(now);
      return show(await writer.attach(now, '0'));
    },
  };
}

const leaving = ({ lease }: Version): string =>
  lease === '0' ? '' : t('It leaves lease {id}, so it stays when the owner of that lease stops.', { id: hexOf(lease) });

/** A conflict ends the dialog, because each further attempt would have the same outdated condition. */
async function show({ ok }: WriteResult): Promise<string | undefined> {
  await showNewest();
  return ok ? undefined : t('The key was modified by someone else. Your change was not saved.');
}
