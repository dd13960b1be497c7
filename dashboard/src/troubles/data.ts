/** Members whose data differ: the worst there is, because clients read different values. */
import type { Cluster } from '../../../src/dashboard/views';
import { whole } from '../figures';
import { quoted } from '../keys/quoted';
import { nameOf } from '../membership';
import { t } from '../texts';
import { listed, type Remedy, type Trouble } from './trouble';

const comparing = 'etcdctl endpoint hashkv --cluster';

export const corrupt: Trouble = ({ cluster }) => {
  const alarm = cluster.alarms.find((each) => each.alarm === 'CORRUPT');
  if (alarm === undefined) return undefined;
  const member = cluster.members.find(({ id }) => id === alarm.member);
  const name = member === undefined ? '' : nameOf(member);
  return {
    mood: 'bad',
    short: t('corrupt'),
    title: name === '' ? t('The members have different data.') : t('{name} has other data than the rest.', { name }),
    text: t('The cluster refuses writes until the members agree again.'),
    one: [t('Alarm'), 'CORRUPT', '', name],
    remedy: replacing(cluster, member === undefined ? [] : [member.id]),
  };
};

/** The members whose data nobody else has. Undefined if all agree. */
export function partedFrom({ members, compared }: Cluster): readonly string[] | undefined {
  // A member may have been replaced since the comparison.
  const hashes = Object.entries(compared?.hashes ?? {}).filter(([id]) => members.some((member) => member.id === id));
  const holders = (hash: number) => hashes.filter((each) => each[1] === hash).length;
  if (hashes.every(([, hash]) => hash === hashes[0]?.[1])) return undefined;
  const right = hashes.find(([, hash]) => holders(hash) > members.length / 2);
  return right === undefined ? [] : hashes.filter(([, hash]) => hash !== right[1]).map(([id]) => id);
}

export const parted: Trouble = ({ cluster }) => {
  const ids = partedFrom(cluster);
  if (ids === undefined) return undefined;
  const members = cluster.members.filter(({ id }) => ids.includes(id));
  const names = listed(members);
  return {
    mood: 'bad',
    short: t('data differ'),
    title:
      names === '' ? t('The members have different data.') : t('{name} has other data than the rest.', { name: names }),
    text: t('Clients get different values from different members, and nothing stops them.'),
    one: [t('Data compared at revision'), whole(cluster.compared?.revision ?? 0), '', t('hashes differ')],
    remedy: replacing(cluster, ids),
  };
};

function replacing({ members }: Cluster, ids: readonly string[]): Remedy {
  const [member] = members.filter(({ id }) => ids.includes(id));
  if (member === undefined)
    return {
      title: t('Find the member that is right'),
      steps: [
        { text: t('No majority agrees. Save the data of each member:'), command: 'etcdctl snapshot save NAME.db' },
        { text: t('See which of them differ:'), command: comparing },
        { text: t('Then replace the others by fresh members, one after the other.') },
      ],
    };
  const name = nameOf(member);
  return {
    title: t('Replace {name} by a fresh member', { name }),
    page: 'members',
    steps: [
      { text: t('See for yourself:'), command: comparing },
      { text: t('Remove it.'), command: `etcdctl member remove ${member.id}` },
      {
        text: t('Delete its data directory, add it again, and start it as an existing member.'),
        command: `etcdctl member add ${quoted(name)} --peer-urls=${quoted(member.peerUrls.join(','))}`,
      },
      { text: t('When it has caught up, serve again.'), command: 'etcdctl alarm disarm' },
    ],
  };
}
