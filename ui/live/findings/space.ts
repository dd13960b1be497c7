/** Findings about a database that has reached its quota, or soon will. */

import { quotaUsedBytesOf } from '../../../src/diagnosis/vitals';
import { fullestOf } from '../../api/membership';
import { t } from '../../app/texts';
import { duration, size, sizeParts } from '../../components/format';
import { asVerdict, type FindingPresenter, type Headline, noteOf } from './presentation';

export const noSpace: FindingPresenter<'noSpace'> = (finding, { cluster }) => {
  const fullest = fullestOf(cluster.members);
  const used = { sizeBytes: fullest ? quotaUsedBytesOf(fullest) : 0, quotaBytes: fullest?.quotaBytes ?? 0 };
  return asVerdict(noteOf(finding), { severity: 'bad', short: t('no space'), ...freeing(used) });
};

export const nearlyFull: FindingPresenter<'nearlyFull'> = (finding) =>
  asVerdict(noteOf(finding), { severity: 'warn', short: t('nearly full'), ...freeing(finding) });

export const filling: FindingPresenter<'filling'> = (finding) =>
  asVerdict(noteOf(finding), {
    severity: 'warn',
    short: t('full in {time}', { time: duration(finding.seconds) }),
    ...freeing(finding),
  });

type Usage = { readonly sizeBytes: number; readonly quotaBytes: number };

const freeing = ({ sizeBytes, quotaBytes }: Usage): Omit<Headline, 'severity' | 'short'> => ({
  keyMetric: [
    t('Space used'),
    ...sizeParts(sizeBytes),
    quotaBytes > 0 ? t('of a {quota} quota', { quota: size(quotaBytes) }) : '',
  ],
  todo: t('Reclaim space from old revisions'),
  page: 'maintenance',
  after: t('To prevent a recurrence, start the members with --auto-compaction-retention=1h.'),
});
