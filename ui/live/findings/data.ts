/** Data mismatches between members. They are the most serious findings, because clients read different values. */

import type { MemberState } from '../../../src/diagnosis/state';
import { t } from '../../app/texts';
import { whole } from '../../components/format';
import { asVerdict, type FindingPresenter, type Headline, noteOf } from './presentation';

export const corrupt: FindingPresenter = (finding) =>
  asVerdict(noteOf(finding), {
    severity: 'bad',
    short: t('corrupt'),
    keyMetric: [t('Alarm'), 'CORRUPT', '', finding.members?.[0]?.name ?? ''],
    ...replacing(finding.members?.[0]),
  });

export const dataMismatch: FindingPresenter = (finding, { cluster }) =>
  asVerdict(noteOf(finding), {
    severity: 'bad',
    short: t('data mismatch'),
    keyMetric: [t('Data compared at revision'), whole(cluster.compared?.revision ?? 0), '', t('hashes differ')],
    ...replacing(finding.members?.[0]),
  });

const replacing = (member: MemberState | undefined): Pick<Headline, 'todo' | 'page'> =>
  member === undefined
    ? { todo: t('Find the member with the correct data') }
    : { todo: t('Replace {name} with a new member', { name: member.name }), page: 'members' };
