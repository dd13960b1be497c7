/** Findings about a database that has reached its quota, or soon will. */

import { shellCommand } from '../../../src/base/shell-word';
import { summaries } from '../../../src/diagnosis/summaries';
import { quotaUsedBytesOf } from '../../../src/diagnosis/vitals';
import { fullestOf } from '../../api/membership';
import { t } from '../../app/texts';
import { duration, size, sizeParts } from '../../components/format';
import type { FindingPresenter, Remedy, Step, Verdict } from './presentation';

export const noSpace: FindingPresenter<'noSpace'> = ({ revision }, { cluster }) => {
  const fullest = fullestOf(cluster.members);
  return {
    severity: 'bad',
    short: t('no space'),
    title: t(summaries.noSpace.title),
    text: t(summaries.noSpace.text),
    keyMetric: spaceUsed(fullest ? quotaUsedBytesOf(fullest) : 0, fullest?.quotaBytes ?? 0),
    remedy: freeing(revision, {
      text: t('Disarm the alarm to accept writes again.'),
      command: 'quoratectl alarm disarm',
    }),
  };
};

export const nearlyFull: FindingPresenter<'nearlyFull'> = ({ sizeBytes, quotaBytes, revision }) => ({
  severity: 'warn',
  short: t('nearly full'),
  title: t(summaries.nearlyFull.title),
  text: t(summaries.nearlyFull.text),
  keyMetric: spaceUsed(sizeBytes, quotaBytes),
  remedy: freeing(revision),
});

export const filling: FindingPresenter<'filling'> = ({ seconds, sizeBytes, quotaBytes, revision }) => {
  const time = duration(seconds);
  return {
    severity: 'warn',
    short: t('full in {time}', { time }),
    title: t(summaries.filling.title, { time }),
    text: t(summaries.filling.text),
    keyMetric: spaceUsed(sizeBytes, quotaBytes),
    remedy: freeing(revision),
  };
};

const spaceUsed = (sizeBytes: number, quotaBytes: number): Verdict['keyMetric'] => [
  t('Space used'),
  ...sizeParts(sizeBytes),
  quotaBytes > 0 ? t('of a {quota} quota', { quota: size(quotaBytes) }) : '',
];

const freeing = (revision: number, ...afterwards: readonly Step[]): Remedy => ({
  title: t('Reclaim space from old revisions'),
  page: 'maintenance',
  steps: [
    { text: t('Compact up to the current revision.'), command: shellCommand('quoratectl compaction', revision) },
    { text: t('Defragment the members, one at a time.'), command: 'quoratectl defrag --cluster' },
    ...afterwards,
  ],
  after: t('To prevent a recurrence, start the members with --auto-compaction-retention=1h.'),
});
