/** The quota is reached, or will be soon. */

import { fullestOf } from '../../api/membership';
import { t } from '../../app/texts';
import { duration, size, sizeParts } from '../../components/format';
import type { FindingPresenter, Remedy, Step, Verdict } from './presentation';

export const noSpace: FindingPresenter<'noSpace'> = ({ revision }, { cluster }) => {
  const fullest = fullestOf(cluster.members);
  return {
    severity: 'bad',
    short: t('no space'),
    title: t('Out of space. Writes are refused.'),
    text: t('Reads go on, and keys can be deleted. Old history can be freed.'),
    keyMetric: spaceUsed(fullest?.sizeBytes ?? 0, fullest?.quotaBytes ?? 0),
    remedy: freeing(revision, { text: t('Take writes again.'), command: 'quoratectl alarm disarm' }),
  };
};

export const nearlyFull: FindingPresenter<'nearlyFull'> = ({ sizeBytes, quotaBytes, revision }) => ({
  severity: 'warn',
  short: t('nearly full'),
  title: t('Nearly out of space.'),
  text: t('At the quota, all writes are refused.'),
  keyMetric: spaceUsed(sizeBytes, quotaBytes),
  remedy: freeing(revision),
});

export const filling: FindingPresenter<'filling'> = ({ seconds, sizeBytes, quotaBytes, revision }) => {
  const time = duration(seconds);
  return {
    severity: 'warn',
    short: t('full in {time}', { time }),
    title: t('Out of space in {time}.', { time }),
    text: t('That is if it goes on as in the last 30 s. At the quota, all writes are refused.'),
    keyMetric: spaceUsed(sizeBytes, quotaBytes),
    remedy: freeing(revision),
  };
};

const spaceUsed = (sizeBytes: number, quotaBytes: number): Verdict['keyMetric'] => [
  t('Space used'),
  ...sizeParts(sizeBytes),
  t('of the quota of {quota}', { quota: size(quotaBytes) }),
];

const freeing = (revision: number, ...afterwards: readonly Step[]): Remedy => ({
  title: t('Free the space of old history'),
  page: 'maintenance',
  steps: [
    { text: t('Forget the history before now.'), command: `quoratectl compaction ${revision}` },
    { text: t('Give the room back, one member after the other.'), command: 'quoratectl defrag --cluster' },
    ...afterwards,
  ],
  after: t('So that it does not come back, start members with --auto-compaction-retention=1h.'),
});
