/** Members whose data differ: the worst there is, because clients read different values. */
import { type MemberState, namesOf } from '../../../src/diagnosis/state';
import { t } from '../../app/texts';
import { whole } from '../../components/format';
import { quoted } from '../../keys/quoted';
import type { Remedy, Trouble } from './presentation';

const comparing = 'quoratectl endpoint hashkv --cluster';

export const corrupt: Trouble<'corrupt'> = ({ member }) => {
  const name = member?.name ?? '';
  return {
    mood: 'bad',
    short: t('corrupt'),
    title: name === '' ? t('The members have different data.') : t('{name} has other data than the rest.', { name }),
    text: t('The cluster refuses writes until the members agree again.'),
    one: [t('Alarm'), 'CORRUPT', '', name],
    remedy: replacing(member),
  };
};

export const parted: Trouble<'otherData' | 'splitData'> = (finding, { cluster }) => {
  const wrong = finding.kind === 'otherData' ? finding.wrong : [];
  const names = namesOf(wrong);
  return {
    mood: 'bad',
    short: t('data differ'),
    title:
      names === '' ? t('The members have different data.') : t('{name} has other data than the rest.', { name: names }),
    text: t('Clients get different values from different members, and nothing stops them.'),
    one: [t('Data compared at revision'), whole(cluster.compared?.revision ?? 0), '', t('hashes differ')],
    remedy: replacing(wrong[0]),
  };
};

function replacing(member: MemberState | undefined): Remedy {
  if (member === undefined)
    return {
      title: t('Find the member that is right'),
      steps: [
        { text: t('No majority agrees. Save the data of each member:'), command: 'quoratectl snapshot save NAME.db' },
        { text: t('See which of them differ:'), command: comparing },
        { text: t('Then replace the others by fresh members, one after the other.') },
      ],
    };
  const { name } = member;
  return {
    title: t('Replace {name} by a fresh member', { name }),
    page: 'members',
    steps: [
      { text: t('See for yourself:'), command: comparing },
      { text: t('Remove it.'), command: `quoratectl member remove ${member.id}` },
      {
        text: t('Delete its data directory, add it again, and start it as an existing member.'),
        command: `quoratectl member add ${quoted(name)} --peer-urls=${quoted(member.peerUrls.join(','))}`,
      },
      { text: t('When it has caught up, serve again.'), command: 'quoratectl alarm disarm' },
    ],
  };
}
