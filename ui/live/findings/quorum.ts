/** Findings about unresponsive members and the quorum. */

import { advice } from '../../../src/diagnosis/advice';
import { reachabilityCommand } from '../../../src/diagnosis/member-values';
import type { Cluster, Member } from '../../../src/http/ui-api/views';
import { nameOf, quorumIn, votersAmong } from '../../api/membership';
import { t } from '../../app/texts';
import { asVerdict, type Facts, type FindingPresenter, isSilent, listed, noteOf, type Verdict } from './presentation';

/**
 * The verdict when no peer responds. A member cannot tell whether it is partitioned or its peers are down, so both are
 * mentioned.
 */
function cutOff({ members, seenFrom }: Cluster): Verdict | undefined {
  const own = members.find(({ id }) => id === seenFrom);
  // The replicas of one site still reach each other when the site is cut off.
  const others = own?.isLearner ? votersAmong(members) : members.filter((each) => each !== own);
  const mayOthersContinue = votersAmong(others).length >= quorumIn(members).needed;
  if (own === undefined || !mayOthersContinue || !others.every(isSilent)) return undefined;
  const name = nameOf(own);
  return {
    severity: 'bad',
    short: t('isolated'),
    title: t(own.isLearner ? '{name} cannot reach any voter.' : '{name} cannot reach any other member.', { name }),
    text: t('It cannot accept writes. If the other members can reach each other, they continue without it.'),
    keyMetric: membersUp(members),
    remedy: {
      title: t('Check the cluster from another member'),
      steps: [
        { text: t('Open its dashboard:'), pagesOf: others },
        {
          text: t('If it loads, fix the network of {name}. Test from its host:', { name }),
          command: reachabilityCommand(others[0]),
        },
        { text: t('If none loads, the other members are down. Start them.'), command: 'systemctl start quorate' },
      ],
    },
  };
}

type Seen = Pick<Facts, 'cluster' | 'leader'>;

/** Whether the leader runs. Its followers still name a dead leader until their election timeout. */
const isLeaderAlive = ({ leader }: Seen): boolean => leader !== undefined && (!isSilent(leader) || leader.isConnected);

/**
 * Whether a follower's leader may have a quorum of voters that are too busy to respond to the follower, or cannot reach
 * it. A leader cannot assume that of itself, because it takes seconds to step down.
 */
function mayLeaderHaveQuorum(facts: Seen): boolean {
  const { cluster, leader } = facts;
  if (leader === undefined || leader.id === cluster.seenFrom || !isLeaderAlive(facts)) return false;
  const followers = leader.view?.followers;
  const isReached = ({ id, isConnected }: Member) =>
    isConnected || (followers?.some((each) => each.id === id && each.isActive) ?? leader.state === 'silent');
  const unseen = votersAmong(cluster.members).filter((each) => isSilent(each) && !each.repair && isReached(each));
  return quorumIn(cluster.members).spare + unseen.length >= 0;
}

export const lacksQuorum = (facts: Seen): boolean =>
  quorumIn(facts.cluster.members).spare < 0 && !mayLeaderHaveQuorum(facts);

/** Whether the figures show that the cluster accepts writes. */
export const acceptsWrites = (facts: Seen): boolean =>
  quorumIn(facts.cluster.members).spare >= 0 && isLeaderAlive(facts) && facts.cluster.alarms.length === 0;

/** The members that neither respond nor are known to repair their data. */
const missingAmong = (members: readonly Member[]) => members.filter((each) => isSilent(each) && !each.repair);

export const noQuorum: FindingPresenter = (finding, facts) => {
  if (!lacksQuorum(facts)) return undefined;
  const { cluster } = facts;
  const names = listed(missingAmong(votersAmong(cluster.members)));
  return (
    cutOff(cluster) ??
    asVerdict(noteOf(finding), {
      severity: 'bad',
      short: t('no quorum'),
      keyMetric: membersUp(cluster.members),
      todo: names === '' ? t('Wait for the repairs to finish') : t('Start {names}', { names }),
    })
  );
};

export const noLeader: FindingPresenter = (finding, facts) => {
  const { cluster, leader, leaderlessSeconds } = facts;
  if (lacksQuorum(facts)) return undefined;
  const [short, todo] = [t('no leader'), t('Restore connectivity between the members')];
  if (leader !== undefined) {
    const impact = acceptsWrites(facts) ? t('The other members still accept writes.') : '';
    return asVerdict(noteOf(finding), { severity: 'warn', short, impact, keyMetric: membersUp(cluster.members), todo });
  }
  return asVerdict(noteOf(finding), {
    severity: 'bad',
    short,
    impact: t('Writes are blocked until the election ends. It usually takes 1 to 2 s.'),
    keyMetric: [t('Time without a leader'), leaderlessSeconds.toFixed(0), 's', t('typically 1 to 2 s')],
    todo: leaderlessSeconds < 10 ? t('Wait 10 s') : todo,
  });
};

/** Reports all unresponsive members in one verdict. Its steps are those of the first. */
export const silentMember: FindingPresenter = (finding, facts) => {
  const { cluster } = facts;
  const silent = missingAmong(cluster.members);
  if (silent.length === 0 || lacksQuorum(facts)) return undefined;
  const names = listed(silent);
  const note = noteOf(finding);
  return asVerdict(silent.length > 1 ? { ...note, title: t(advice.silent.title, { names }) } : note, {
    severity: 'warn',
    short: t('{names} unreachable', { names }),
    impact: toleranceText(facts),
    keyMetric: membersUp(cluster.members),
    todo: t('Start {names}', { names }),
  });
};

function toleranceText(facts: Seen): string {
  const counts = quorumIn(facts.cluster.members);
  if (counts.spare < 0)
    return `${t(advice.noQuorum.text, counts)} ${t('The leader may still reach the others. If not, writes are blocked.')}`;
  if (counts.spare === 0) return t(advice.noSpare.title, counts);
  return acceptsWrites(facts) ? t('Reads and writes continue. {n} more can fail.', { n: counts.spare }) : '';
}

/** Counts only voters, because the number stands beside the size of the quorum. */
export function membersUp(members: readonly Member[]): Verdict['keyMetric'] {
  const { up, all } = quorumIn(members);
  return [t(all < members.length ? 'Voters up' : 'Members up'), String(up), '', t('of {n}', { n: all })];
}
