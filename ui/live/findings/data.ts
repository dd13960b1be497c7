/** Members whose data differ: the worst there is, because clients read different values. */
import { type MemberState, namesOf } from '../../../src/diagnosis/state';
import { t } from '../../app/texts';
import { whole } from '../../components/format';
import { quoted } from '../../keys/quoted';
import type { FindingPresenter, Remedy } from './presentation';

const compareCommand = 'quoratectl endpoint hashkv --cluster';

export const corrupt: FindingPresenter<'corrupt'> = ({ member }) => {
  const name = member?.name ?? '';
  return {
    severity: 'bad',
    short: t('corrupt'),
    title: name === '' ? t('The members have different data.') : t('{name} has other data than the rest.', { name }),
    text: t('The cluster refuses writes until the members agree again.'),
    keyMetric: [t('Alarm'), 'CORRUPT', '', name],
    remedy: replaceRemedy(member),
  };
};

export const dataMismatch: FindingPresenter<'otherData' | 'splitData'> = (finding, { cluster }) => {
  const wrong = finding.kind === 'otherData' ? finding.wrong : [];
  const names = namesOf(wrong);
  return {
    severity: 'bad',
    short: t('data differ'),
    title:
      names === '' ? t('The members have different data.') : t('{name} has other data than the rest.', { name: names }),
    text: t('Clients get different values from different members, and nothing stops them.'),
    keyMetric: [t('Data compared at revision'), whole(cluster.compared?.revision ?? 0), '', t('hashes differ')],
    remedy: replaceRemedy(wrong[0]),
  };
};

function replaceRemedy(member: MemberState | undefined): Remedy {
  if (member === undefined)
    return {
      title: t('Find the member that is right'),
      steps: [
        { text: t('No majority agrees. Save the data of each member:'), command: 'quoratectl snapshot save NAME.db' },
        { text: t('See which of them differ:'), command: compareCommand },
        { text: t('Then replace the others by fresh members, one after the other.') },
      ],
    };
  const { name } = member;
  return {
    title: t('Replace {name} by a fresh member', { name }),
    page: 'members',
    steps: [
      { text: t('See for yourself:'), command: compareCommand },
      { text: t('Remove it.'), command: `quoratectl member remove ${member.id}` },
      {
        text: t('Delete its data directory, add it again, and start it as an existing member.'),
        command: `quoratectl member add ${quoted(name)} --peer-urls=${quoted(member.peerUrls.join(','))}`,
      },
      { text: t('When it has caught up, serve again.'), command: 'quoratectl alarm disarm' },
    ],
  };
}
