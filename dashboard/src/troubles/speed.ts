/** Members that are too slow to stand in for another. */
import type { Follower, Member } from '../../../src/dashboard/views';
import { ms, whole } from '../figures';
import { nameOf, quorumOf, votersAmong } from '../membership';
import { slowSyncOf } from '../syncs';
import { t } from '../texts';
import { isSilent, type Trouble } from './trouble';

/** Entries that a follower may lack before it counts as behind. etcd keeps about this many for it. */
const lagMax = 5000;

export const slowDisk: Trouble = ({ cluster, leader }) => {
  const member = cluster.members.find((each) => !isSilent(each) && slowSyncOf(each.id) !== undefined);
  if (member === undefined) return undefined;
  const [name, leads] = [nameOf(member), member.id === leader?.id];
  const other = cluster.members.find((each) => each !== member && !each.isLearner && !isSilent(each));
  const voters = votersAmong(cluster.members).length;
  const isNeededForQuorum = !member.isLearner && quorumOf(voters) === voters;
  return {
    mood: 'warn',
    short: t('{name}: slow disk', { name }),
    title: t('The disk of {name} is slow.', { name }),
    text: isNeededForQuorum
      ? t('Each write waits for it.')
      : t('Writes go on as fast as the disks of the others. If one of them fails, each write waits for this one.'),
    one: [t('Disk sync'), ms(slowSyncOf(member.id) ?? null), 'ms', t('should be below 10 ms')],
    remedy: {
      title: t('Give {name} a disk that keeps up', { name }),
      steps: [
        { text: t('See what else uses its disk, on its machine:'), command: 'iostat -x 1' },
        ...(leads && other !== undefined
          ? [
              {
                text: t('Until then, let another member lead:'),
                command: `etcdctl move-leader ${other.id}`,
              },
            ]
          : []),
        { text: t('Members need a disk of their own, an SSD. Network disks have slow moments.') },
      ],
    },
  };
};

/** The followers that cannot stand in for the leader, because they lack too much. */
export function laggardsOf(leader: Member | undefined): readonly Follower[] {
  const { followers = [], committed = 0 } = leader?.view ?? {};
  return followers.filter(
    ({ match, state, isActive }) =>
      isActive && (state === 'snapshot' || (match !== null && committed - match > lagMax)),
  );
}

export const lagging: Trouble = ({ cluster, leader }) => {
  const [last] = laggardsOf(leader);
  const member = cluster.members.find(({ id }) => id === last?.id);
  if (last === undefined || member === undefined) return undefined;
  const name = nameOf(member);
  return {
    mood: 'warn',
    short: t('{name} behind', { name }),
    title: t('{name} is far behind.', { name }),
    text: t('Writes go on at full speed, but they have one copy fewer.'),
    one: [t('{name} is behind by', { name }), behindOf(last, leader), '', t('writes')],
    remedy: {
      title: t('Give {name} a disk and a network that keep up', { name }),
      steps: [
        {
          text:
            last.answerP50 === null
              ? t('See what else uses its disk:')
              : t('It takes {ms} ms to answer. See what else uses its disk:', { ms: ms(last.answerP50) }),
          command: 'iostat -x 1',
        },
        { text: t('Until it has caught up, do not stop another member.') },
      ],
    },
  };
};

/** How many writes a follower lacks, as far as the leader knows. */
export function behindOf(follower: Follower | undefined, leader: Member | undefined): string {
  if (follower?.match == null || leader?.view == null) return '–';
  return whole(Math.max(0, leader.view.committed - follower.match));
}
