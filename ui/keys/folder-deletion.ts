/** Previews and deletes a folder, unless one of its keys is written after the preview. It is loaded on first use. */
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { fetchJson } from '../api/api';
import { shownKey, toBase64 } from '../api/bytes';
import { t } from '../app/texts';
import type { Review } from '../components/action';
import { whole } from '../components/format';
import { refresh } from './entries';
import { outlineOf } from './outline';
import { locksAmong, requireNoLeased, requireNoLocks } from './protected-keys';
import { type RangeAnswer, range, rangeOf, sendWrite, type TxnAnswer, type Version } from './store';

export async function reviewOf(prefix: Uint8Array, forcesLeased: boolean, stopped: AbortSignal): Promise<Review> {
  const { keys, revision } = await countUnder(prefix);
  if (keys === 0) throw new Error(t('No key has this prefix.'));
  const leased = await leasedUnder(prefix, stopped);
  requireNoLocks(locksAmong(leased));
  requireNoLeased(
    leased.map(({ key }) => key),
    forcesLeased,
  );
  const leaseWarning =
    leased.length > 0
      ? ` ${t('Keys with a lease, whose owners may still use them: {n}.', { n: whole(leased.length) })}`
      : '';
  return {
    text: t('Keys to delete: {n}.', { n: whole(keys) }) + leaseWarning,
    items: await outlineOf(prefix, shownKey),
    label: t('Delete {name}', { name: t('{n} keys', { n: whole(keys) }) }),
    isDanger: true,
    async run() {
      // A restore brings keys back with their old revisions, which the deletion's condition would let pass.
      const hasMore = (await countUnder(prefix)).keys > keys;
      const deleted = hasMore ? undefined : await removeUnder(prefix, revision).finally(refresh);
      if (deleted === undefined) throw new Error(t('Other clients are changing these keys. Nothing was changed.'));
      return t('Keys deleted: {n}.', { n: whole(deleted) });
    },
  };
}

const prefixRange = (prefix: Uint8Array) => ({ key: toBase64(prefix), range_end: toBase64(rangeEndOfPrefix(prefix)) });

/** Counts the keys with a prefix, and returns the revision at which they were counted. */
async function countUnder(prefix: Uint8Array): Promise<{ readonly keys: number; readonly revision: number }> {
  const { header, count }: RangeAnswer = await (await range({ ...prefixRange(prefix), count_only: true })).json();
  return { keys: Number(count ?? 0), revision: Number(header?.revision) };
}

/** Returns the keys with a prefix that have a lease. It reads the keys only if there are some. */
async function leasedUnder(prefix: Uint8Array, stopped: AbortSignal): Promise<Version[]> {
  const compare = [{ ...prefixRange(prefix), target: 'LEASE', result: 'EQUAL', lease: '0' }];
  if ((await fetchJson<TxnAnswer>('v3/kv/txn', { compare })).succeeded === true) return [];
  const leased: Version[] = [];
  for await (const page of rangeOf(prefix, 0)) {
    stopped.throwIfAborted();
    leased.push(...page.filter(({ lease }) => lease !== '0'));
  }
  return leased;
}

/** Deletes the keys with a prefix, and counts them. Returns undefined instead if one was put after `revision`. */
async function removeUnder(prefix: Uint8Array, revision: number): Promise<number | undefined> {
  const { succeeded, responses } = await sendWrite(
    {
      compare: [{ ...prefixRange(prefix), target: 'MOD', result: 'LESS', mod_revision: String(revision + 1) }],
      success: [{ request_delete_range: prefixRange(prefix) }],
    },
    prefix,
  );
  return succeeded === true ? Number(responses?.[0]?.response_delete_range?.deleted ?? 0) : undefined;
}
