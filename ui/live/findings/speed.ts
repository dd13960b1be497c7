/** Members that are too slow to take over from a failed one. */

import { shellCommand } from '../../../src/base/text/shell-word';
import { isHealthy } from '../../../src/diagnosis/membership';
import { type Members, namesOf } from '../../../src/diagnosis/state';
import type { Follower, Member } from '../../../src/http/ui-api/views';
import { quorumIn } from '../../api/membership';
import { t } from '../../app/texts';
import { ms, whole } from '../../components/format';
import { asVerdict, type FindingPresenter, isSilent, noteOf } from './presentation';
import { acceptsWrites } from './quorum';

export const slowDisk: FindingPresenter = (finding, facts) => {
  const { cluster, leader } = facts;
  const { members = [] } = finding;
  const member = members.find(({ id }) => id === leader?.id) ?? members[0];
  if (member === undefined) return undefined;
  const [name, leads] = [namesOf(members), member.id === leader?.id];
  const isSlow = ({ id }: Member) => members.some((each) => each.id === id);
  const other = cluster.members.find((each) => !isSlow(each) && !each.isLearner && !isSilent(each));
  const handOver = leads && other && shellCommand('quoratectl move-leader', other.id, { endpoints: member.endpoint });
  return asVerdict(noteOf(finding), {
    severity: 'warn',
    short: t('{name}: slow disk', { name }),
    impact: acceptsWrites(facts) ? delayText(members, cluster.members) : '',
    keyMetric: [t('Disk sync'), ms(member.syncMs ?? null), 'ms', t('should be below 10 ms')],
    todo: t('Give {name} a faster disk', { name }),
    moreSteps: handOver ? [{ text: t('In the meantime, transfer leadership:'), command: handOver }] : [],
  });
};

function delayText(slow: Members, all: readonly Member[]): string {
  const slowVoters = slow.filter((member) => !member.isLearner && isHealthy(member)).length;
  if (slowVoters === 0) return t('Writes are not slowed, because they do not wait for it.');
  return slowVoters > quorumIn(all).spare
    ? t('Every write has to wait for it.')
    : t('Writes are not slowed yet. If another member fails, every write may have to wait for this disk.');
}

export const lagging: FindingPresenter = (finding, { leader }) => {
  const { id, name = '' } = finding.members?.[0] ?? {};
  const follower = leader?.view?.followers.find((each) => each.id === id);
  return asVerdict(noteOf(finding), {
    severity: 'warn',
    short: t('{name} behind', { name }),
    keyMetric: [t('{name} is behind by', { name }), lagText(follower, leader), '', t('writes')],
    todo: t('Check the disk and network of {name}', { name }),
  });
};

/** How many writes a follower is behind, according to the leader. */
export function lagText(follower: Follower | undefined, leader: Member | undefined): string {
  if (follower?.match == null || leader?.view == null) return '–';
  return whole(Math.max(0, leader.view.committed - follower.match));
}
