/** The quota is reached, or will be soon. */

import { duration, size, sizeParts } from '../figures';
import { fullSoonIn } from '../forecast';
import { fullestOf } from '../membership';
import { rowOf } from '../tapes';
import { t } from '../texts';
import type { Remedy, Step, Trouble, Verdict } from './trouble';

/** A share of the quota. */
const nearly = 0.9;

export const noSpace: Trouble = ({ cluster, leader }) => {
  if (!cluster.alarms.some((each) => each.alarm === 'NOSPACE')) return undefined;
  const fullest = fullestOf(cluster.members);
  const { revision } = leader?.view ?? fullest ?? {};
  return {
    mood: 'bad',
    short: t('no space'),
    title: t('Out of space. Writes are refused.'),
    text: t('Reads go on, and keys can be deleted. Old history can be freed.'),
    one: spaceUsed(fullest?.sizeBytes ?? 0, fullest?.quotaBytes ?? 0),
    remedy: freeing(revision, { text: t('Take writes again.'), command: 'etcdctl alarm disarm' }),
  };
};

export const nearlyFull: Trouble = ({ cluster }) => {
  const fullest = fullestOf(cluster.members);
  if (!fullest?.quotaBytes || fullest.sizeBytes < nearly * fullest.quotaBytes) return undefined;
  return {
    mood: 'warn',
    short: t('nearly full'),
    title: t('Nearly out of space.'),
    text: t('At the quota, all writes are refused.'),
    one: spaceUsed(fullest.sizeBytes, fullest.quotaBytes),
    remedy: freeing(fullest.revision),
  };
};

export const filling: Trouble = ({ cluster }) => {
  const soonest = cluster.members
    .flatMap(({ id, view }) => {
      const seconds = view?.quotaBytes ? fullSoonIn(rowOf(id, 'sizeBytes'), view.quotaBytes) : undefined;
      return view === null || seconds === undefined ? [] : [{ seconds, view }];
    })
    .toSorted((a, b) => a.seconds - b.seconds)[0];
  if (soonest === undefined) return undefined;
  const { seconds, view } = soonest;
  const time = duration(seconds);
  return {
    mood: 'warn',
    short: t('full in {time}', { time }),
    title: t('Out of space in {time}.', { time }),
    text: t('That is if it goes on as in the last 30 s. At the quota, all writes are refused.'),
    one: spaceUsed(view.sizeBytes, view.quotaBytes ?? 0),
    remedy: freeing(view.revision),
  };
};

const spaceUsed = (sizeBytes: number, quotaBytes: number): Verdict['one'] => [
  t('Space used'),
  ...sizeParts(sizeBytes),
  t('of the quota of {quota}', { quota: size(quotaBytes) }),
];

const freeing = (revision: number | undefined, ...afterwards: readonly Step[]): Remedy => ({
  title: t('Free the space of old history'),
  page: 'maintenance',
  steps: [
    { text: t('Forget the history before now.'), command: `etcdctl compact ${revision ?? ''}` },
    { text: t('Give the room back, one member after the other.'), command: 'etcdctl defrag --cluster' },
    ...afterwards,
  ],
  after: t('So that it does not come back, start members with --auto-compaction-retention=1h.'),
});
