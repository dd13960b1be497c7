/** Findings about a database that has reached its quota, or soon will. */

import type { Values } from '../../../src/diagnosis/template';
import { t } from '../../app/texts';
import { duration, size, sizeParts } from '../../components/format';
import { asVerdict, type FindingPresenter, type Headline, noteOf } from './presentation';

export const noSpace: FindingPresenter = (finding) =>
  asVerdict(noteOf(finding), { severity: 'bad', short: t('no space'), ...freeing(finding.values) });

export const alarmLeftOver: FindingPresenter = (finding) =>
  asVerdict(noteOf(finding), {
    severity: 'bad',
    short: t('alarm'),
    keyMetric: spaceUsed(finding.values),
    todo: t('Disarm the alarm'),
    page: 'maintenance',
  });

export const nearlyFull: FindingPresenter = (finding) =>
  asVerdict(noteOf(finding), { severity: 'warn', short: t('nearly full'), ...freeing(finding.values) });

export const filling: FindingPresenter = (finding) =>
  asVerdict(noteOf(finding), {
    severity: 'warn',
    short: t('full in {time}', { time: duration(Number(finding.values.leftSeconds)) }),
    ...freeing(finding.values),
  });

function spaceUsed({ sizeBytes, quotaBytes }: Values): Headline['keyMetric'] {
  if (sizeBytes === 0) return [t('Alarm'), 'NOSPACE', '', ''];
  const quota = quotaBytes ? t('of a {quota} quota', { quota: size(Number(quotaBytes)) }) : '';
  return [t('Space used'), ...sizeParts(Number(sizeBytes)), quota];
}

function freeing(values: Values): Omit<Headline, 'severity' | 'short'> {
  const keyMetric = spaceUsed(values);
  if (values.isCompacted) return { keyMetric, todo: t('Raise the quota, or delete keys') };
  return {
    keyMetric,
    todo: t(values.isFragmented ? 'Reclaim disk space' : 'Reclaim space from old revisions'),
    page: 'maintenance',
    ...(values.mayAutoCompact === 1 && {
      after: t('To prevent a recurrence, start the members with --auto-compaction-retention=1h.'),
    }),
  };
}
