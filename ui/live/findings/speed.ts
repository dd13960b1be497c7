/** Members that are too slow to stand in for another. */

import { namesOf } from '../../../src/diagnosis/state';
import type { Follower, Member } from '../../../src/http/ui-api/views';
import { quorumOf, votersAmong } from '../../api/membership';
import { t } from '../../app/texts';
import { ms, whole } from '../../components/format';
import { quoted } from '../../keys/quoted';
import { type FindingPresenter, isSilent } from './presentation';

export const slowDisk: FindingPresenter<'slowDisk'> = ({ members }, { cluster, leader }) => {
  const member = members.find(({ id }) => id === leader?.id) ?? members[0];
  if (member === undefined) return undefined;
  const [name, leads] = [namesOf(members), member.id === leader?.id];
  const isSlow = ({ id }: Member) => members.some((each) => each.id === id);
  const other = cluster.members.find((each) => !isSlow(each) && !each.isLearner && !isSilent(each));
  const voters = votersAmong(cluster.members);
  const isNeededForQuorum = voters.filter((each) => !isSlow(each)).length < quorumOf(voters.length);
  return {
    severity: 'warn',
    short: t('{name}: slow disk', { name }),
    title: t('The disk of {name} is slow.', { name }),
    text: isNeededForQuorum
      ? t('Each write waits for it.')
      : t('Writes go on as fast as the disks of the others. If one of them fails, each write waits for this one.'),
    keyMetric: [t('Disk sync'), ms(member.syncMs ?? null), 'ms', t('should be below 10 ms')],
    remedy: {
      title: t('Give {name} a disk that keeps up', { name }),
      steps: [
        { text: t('See what else uses its disk, on its machine:'), command: 'iostat -x 1' },
        ...(leads && other !== undefined
          ? [
              {
                text: t('Until then, let another member lead:'),
                command: `quoratectl move-leader ${other.id} --endpoints=${quoted(member.endpoint)}`,
              },
            ]
          : []),
        { text: t('Members need a disk of their own, an SSD. Network disks have slow moments.') },
      ],
    },
  };
};

export const lagging: FindingPresenter<'lagging'> = ({ member: { id, name } }, { leader }) => {
  const last = leader?.view?.followers.find((each) => each.id === id);
  return {
    severity: 'warn',
    short: t('{name} behind', { name }),
    title: t('{name} is far behind.', { name }),
    text: t('Writes go on at full speed, but they have one copy fewer.'),
    keyMetric: [t('{name} is behind by', { name }), behindOf(last, leader), '', t('writes')],
    remedy: {
      title: t('Give {name} a disk and a network that keep up', { name }),
      steps: [
        {
          text:
            last?.answerP50 == null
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
