/** Findings about a database that has reached its quota, or soon will. */

import type { Values } from '../../../src/diagnosis/template';
import { quotaUsedBytesOf } from '../../../src/diagnosis/vitals';
import { fullestOf } from '../../api/membership';
import { t } from '../../app/texts';
import { duration, size, sizeParts } from '../../components/format';
import { asVerdict, type FindingPresenter, type Headline, noteOf } from './presentation';

export const noSpace: FindingPresenter = (finding, { cluster }) => {
  const fullest = fullestOf(cluster.members);
  const used = { sizeBytes: fullest ? quotaUsedBytesOf(fullest) : 0, quotaBytes: fullest?.quotaBytes ?? 0 };
  return asVerdict(noteOf(finding), { severity: 'bad', short: t('no space'), ...freeing(used) });
};

export const nearlyFull: FindingPresenter = (finding) =>
  asVerdict(noteOf(finding), { severity: 'warn', short: t('nearly full'), ...freeing(finding.values) });

export const filling: FindingPresenter = (finding) =>
  asVerdict(noteOf(finding), {
    severity: 'warn',
    short: t('full in {time}', { time: duration(Number(finding.values.leftSeconds)) }),
    ...freeing(finding.values),
  });

const freeing = ({ sizeBytes, quotaBytes }: Values): Omit<Headline, 'severity' | 'short'> => ({
  keyMetric: [
    t('Space used'),
    ...sizeParts(Number(sizeBytes)),
    quotaBytes ? t('of a {quota} quota', { quota: size(Number(quotaBytes)) }) : '',
  ],
  todo: t('Reclaim space from old revisions'),
  page: 'maintenance',
  after: t('To prevent a recurrence, start the members with --auto-compaction-retention=1h.'),
});
