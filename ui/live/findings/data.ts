/** Data mismatches between members. They are the most serious findings, because clients read different values. */

import { shellCommand } from '../../../src/base/shell-word';
import { type MemberState, namesOf } from '../../../src/diagnosis/state';
import { summaries } from '../../../src/diagnosis/summaries';
import { t } from '../../app/texts';
import { whole } from '../../components/format';
import type { FindingPresenter, Remedy } from './presentation';

const compareCommand = 'quoratectl endpoint hashkv --cluster';

export const corrupt: FindingPresenter<'corrupt'> = ({ member }) => {
  const name = member?.name ?? '';
  return {
    severity: 'bad',
    short: t('corrupt'),
    title: name === '' ? t(summaries.splitData.title) : t(summaries.corrupt.title, { name }),
    text: t(summaries.corrupt.text),
    keyMetric: [t('Alarm'), 'CORRUPT', '', name],
    remedy: replaceRemedy(member),
  };
};

export const dataMismatch: FindingPresenter<'otherData' | 'splitData'> = (finding, { cluster }) => {
  const wrong = finding.kind === 'otherData' ? finding.wrong : [];
  const names = namesOf(wrong);
  return {
    severity: 'bad',
    short: t('data mismatch'),
    title: names === '' ? t(summaries.splitData.title) : t(summaries.otherData.title, { name: names }),
    text: t(summaries.otherData.text),
    keyMetric: [t('Data compared at revision'), whole(cluster.compared?.revision ?? 0), '', t('hashes differ')],
    remedy: replaceRemedy(wrong[0]),
  };
};

function replaceRemedy(member: MemberState | undefined): Remedy {
  if (member === undefined)
    return {
      title: t('Find the member with the correct data'),
      steps: [
        {
          text: t('There is no majority. Save a snapshot of each member:'),
          command: 'quoratectl snapshot save NAME.db',
        },
        { text: t('Compare their hashes:'), command: compareCommand },
        { text: t('Then replace the other members, one at a time.') },
      ],
    };
  const { name } = member;
  return {
    title: t('Replace {name} with a new member', { name }),
    page: 'members',
    steps: [
      { text: t('Confirm the mismatch:'), command: compareCommand },
      { text: t('Remove the member.'), command: shellCommand('quoratectl member remove', member.id) },
      {
        text: t('Move its data directory aside, add it again, and start it as an existing member.'),
        command: shellCommand('quoratectl member add', name, { 'peer-urls': member.peerUrls.join(',') }),
      },
      { text: t('When it has caught up, disarm the alarm.'), command: 'quoratectl alarm disarm' },
    ],
  };
}
