/** Findings about unresponsive members and the quorum. */

import { shellCommand } from '../../../src/base/shell-word';
import { namesOf } from '../../../src/diagnosis/state';
import { summaries } from '../../../src/diagnosis/summaries';
import type { Cluster, Member } from '../../../src/http/ui-api/views';
import { nameOf, quorumOf, votersAmong } from '../../api/membership';
import { t } from '../../app/texts';
import {
  type Facts,
  type FindingPresenter,
  isSilent,
  listed,
  reachabilityCommand,
  startSteps,
  type Verdict,
} from './presentation';

/**
 * The verdict when no peer responds. A member cannot tell whether it is partitioned or its peers are down, so both are
 * mentioned.
 */
function cutOff({ members, seenFrom }: Cluster): Verdict | undefined {
  const own = members.find(({ id }) => id === seenFrom);
  const others = members.filter((each) => each !== own);
  if (own === undefined || others.length < 2 || !others.every(isSilent)) return undefined;
  const name = nameOf(own);
  return {
    severity: 'bad',
    short: t('isolated'),
    title: t('{name} cannot reach any other member.', { name }),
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

export const noQuorum: FindingPresenter<'noQuorum'> = ({ up, voters, needed }, facts) => {
  if (hearsLeader(facts)) return undefined;
  const { cluster } = facts;
  const silent = votersAmong(cluster.members).filter(isSilent);
  return (
    cutOff(cluster) ?? {
      severity: 'bad',
      short: t('no quorum'),
      title: t(summaries.noQuorum.title),
      text: t(summaries.noQuorum.text, { up, all: voters, needed }),
      keyMetric: membersUp(cluster.members),
      remedy: {
        title: t('Start {names}', { names: listed(silent) }),
        steps: [
          ...startSteps(silent[0]),
          {
            text: t(
              'Once {needed} members can reach each other, they elect a leader within 2 s. No acknowledged write is lost.',
              { needed },
            ),
          },
        ],
      },
    }
  );
};

export const noLeader: FindingPresenter<'noLeader'> = ({ members }, facts) => {
  const { cluster, leader, leaderlessSeconds } = facts;
  if (lacksQuorum(facts)) return undefined;
  if (leader !== undefined)
    return {
      severity: 'warn',
      short: t('no leader'),
      title: t(summaries.noLeader.title, { names: namesOf(members) }),
      text: t('The other members still accept writes.'),
      keyMetric: membersUp(cluster.members),
      remedy: {
        title: t('Restore connectivity between the members'),
        steps: [
          { text: t('From its host, check that it can reach the leader:'), command: reachabilityCommand(leader) },
        ],
      },
    };
  return {
    severity: 'bad',
    short: t('no leader'),
    title: t('No leader. Writes are blocked.'),
    text: t('An election is in progress. It usually takes 1 to 2 s.'),
    keyMetric: [t('Time without a leader'), leaderlessSeconds.toFixed(0), 's', t('typically 1 to 2 s')],
    remedy: {
      title: leaderlessSeconds < 10 ? t('Wait 10 s') : t('Restore connectivity between the members'),
      steps: [
        { text: t('The election needs no action. Pending writes complete when it ends.') },
        {
          text: t('If there is still no leader, check that each member can reach the others:'),
          command: reachabilityCommand(cluster.members[0]),
        },
      ],
    },
  };
};

/** Reports all unresponsive members in one verdict. */
export const silentMember: FindingPresenter<'silent' | 'neverStarted'> = (_, facts) => {
  const { cluster } = facts;
  const silent = cluster.members.filter((member) => isSilent(member) && member.repair === undefined);
  const [first] = silent;
  if (first === undefined || lacksQuorum(facts)) return undefined;
  const voters = votersAmong(cluster.members);
  const spare = voters.filter((member) => !isSilent(member)).length - quorumOf(voters.length);
  return {
    severity: 'warn',
    short: t('{names} unreachable', { names: listed(silent) }),
    title: t(summaries.silent.title, { names: listed(silent) }),
    text:
      spare > 0
        ? t('Reads and writes continue. {n} more can fail.', { n: spare })
        : t('Reads and writes continue, but one more failure will stop them.'),
    keyMetric: membersUp(cluster.members),
    remedy: {
      title: t('Start {names}', { names: listed(silent) }),
      steps: [
        ...startSteps(first),
        {
          text: t('If its disk is lost, replace it with a new member:'),
          command: shellCommand('quoratectl member remove', first.id),
        },
      ],
    },
  };
};

const membersUp = (members: readonly Member[]): Verdict['keyMetric'] => [
  t('Members up'),
  String(members.filter((member) => !isSilent(member)).length),
  '',
  t('of {n}', { n: members.length }),
];
