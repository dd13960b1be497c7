/** Findings about unresponsive members and the quorum. */

import { advice } from '../../../src/diagnosis/advice';
import { reachabilityCommand } from '../../../src/diagnosis/member-values';
import type { Cluster, Member } from '../../../src/http/ui-api/views';
import { nameOf, quorumOf, votersAmong } from '../../api/membership';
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
  if (own === undefined || members.length < 3 || !others.every(isSilent)) return undefined;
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

/**
 * A follower that hears from a leader has a quorum, even if its peers are too busy to respond. A leader cannot assume
 * that, because it takes seconds to step down.
 */
const hearsLeader = ({ cluster, leader }: Seen): boolean => leader !== undefined && leader.id !== cluster.seenFrom;

export function lacksQuorum(facts: Seen): boolean {
  const voters = votersAmong(facts.cluster.members);
  return !hearsLeader(facts) && voters.filter((member) => !isSilent(member)).length < quorumOf(voters.length);
}

export const noQuorum: FindingPresenter = (finding, facts) => {
  if (hearsLeader(facts)) return undefined;
  const { cluster } = facts;
  return (
    cutOff(cluster) ??
    asVerdict(noteOf(finding), {
      severity: 'bad',
      short: t('no quorum'),
      keyMetric: membersUp(cluster.members),
      todo: t('Start {names}', { names: listed(votersAmong(cluster.members).filter(isSilent)) }),
    })
  );
};

export const noLeader: FindingPresenter = (finding, facts) => {
  const { cluster, leader, leaderlessSeconds } = facts;
  if (lacksQuorum(facts)) return undefined;
  const [short, todo] = [t('no leader'), t('Restore connectivity between the members')];
  if (leader !== undefined) {
    const impact = t('The other members still accept writes.');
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
  const silent = cluster.members.filter((member) => isSilent(member) && member.repair === undefined);
  if (silent.length === 0 || lacksQuorum(facts)) return undefined;
  const names = listed(silent);
  const voters = votersAmong(cluster.members);
  const [up, all] = [voters.filter((member) => !isSilent(member)).length, voters.length];
  const spare = up - quorumOf(all);
  const note = noteOf(finding);
  return asVerdict(silent.length > 1 ? { ...note, title: t(advice.silent.title, { names }) } : note, {
    severity: 'warn',
    short: t('{names} unreachable', { names }),
    impact:
      spare > 0
        ? t('Reads and writes continue. {n} more can fail.', { n: spare })
        : t(advice.noSpare.title, { up, all }),
    keyMetric: membersUp(cluster.members),
    todo: t('Start {names}', { names }),
  });
};

/** Counts only voters, because the number stands beside the size of the quorum. */
function membersUp(members: readonly Member[]): Verdict['keyMetric'] {
  const voters = votersAmong(members);
  return [
    t(voters.length < members.length ? 'Voters up' : 'Members up'),
    String(voters.filter((member) => !isSilent(member)).length),
    '',
    t('of {n}', { n: voters.length }),
  ];
}
