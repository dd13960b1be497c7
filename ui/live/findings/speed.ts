/** Members that are too slow to take over from a failed one. */

import { shellCommand } from '../../../src/base/shell-word';
import { namesOf } from '../../../src/diagnosis/state';
import { summaries } from '../../../src/diagnosis/summaries';
import type { Follower, Member } from '../../../src/http/ui-api/views';
import { quorumOf, votersAmong } from '../../api/membership';
import { t } from '../../app/texts';
import { ms, whole } from '../../components/format';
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
    title: t(summaries.slowDisk.title, { name }),
    text: isNeededForQuorum
      ? t('Every write has to wait for it.')
      : t('Writes are not slowed yet. If another member fails, every write may have to wait for this disk.'),
    keyMetric: [t('Disk sync'), ms(member.syncMs ?? null), 'ms', t('should be below 10 ms')],
    remedy: {
      title: t('Give {name} a faster disk', { name }),
      steps: [
        { text: t('On its host, check what else is using the disk:'), command: 'iostat -x 1' },
        ...(leads && other !== undefined
          ? [
              {
                text: t('In the meantime, transfer leadership:'),
                command: shellCommand('quoratectl move-leader', other.id, { endpoints: member.endpoint }),
              },
            ]
          : []),
        { text: t('Give each member a dedicated SSD. Network storage has latency spikes.') },
      ],
    },
  };
};

export const lagging: FindingPresenter<'lagging'> = ({ member: { id, name } }, { leader }) => {
  const last = leader?.view?.followers.find((each) => each.id === id);
  return {
    severity: 'warn',
    short: t('{name} behind', { name }),
    title: t(summaries.lagging.title, { name }),
    text: t('Writes continue at full speed, but with one replica fewer.'),
    keyMetric: [t('{name} is behind by', { name }), lagText(last, leader), '', t('writes')],
    remedy: {
      title: t('Check the disk and network of {name}', { name }),
      steps: [
        {
          text:
            last?.answerP50 == null
              ? t('Check what else is using its disk:')
              : t('It takes {ms} ms to respond. Check what else is using its disk:', { ms: ms(last.answerP50) }),
          command: 'iostat -x 1',
        },
        { text: t('Do not stop another member until it has caught up.') },
      ],
    },
  };
};

/** How many writes a follower is behind, according to the leader. */
export function lagText(follower: Follower | undefined, leader: Member | undefined): string {
  if (follower?.match == null || leader?.view == null) return '–';
  return whole(Math.max(0, leader.view.committed - follower.match));
}
