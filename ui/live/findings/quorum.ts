/** Members that do not answer, and what that means for the others. */

import { namesOf } from '../../../src/diagnosis/state';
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

/** The page of a member that was cut off sees the same as one whose members are all down, so it says both. */
function cutOff({ members, seenFrom }: Cluster): Verdict | undefined {
  const own = members.find(({ id }) => id === seenFrom);
  const others = members.filter((each) => each !== own);
  if (own === undefined || others.length < 2 || !others.every(isSilent)) return undefined;
  const name = nameOf(own);
  return {
    severity: 'bad',
    short: t('cut off'),
    title: t('{name} reaches no other member.', { name }),
    text: t('It takes no writes. If the others reach each other, they go on without it.'),
    keyMetric: membersUp(members),
    remedy: {
      title: t('Look at the cluster from another member'),
      steps: [
        { text: t('Open its page:'), pagesOf: others },
        {
          text: t('It opens? Then mend the network of {name}. From its machine:', { name }),
          command: reachabilityCommand(others[0]),
        },
        { text: t('None opens? Then they are down. Start them.'), command: 'systemctl start quorate' },
      ],
    },
  };
}

type Seen = Pick<Facts, 'cluster' | 'leader'>;

/** Who hears a leader is in its quorum, however busy the others are. A leader itself takes seconds to step down. */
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
      title: t('No quorum. Writes wait.'),
      text: t('{up} of {all} members answer, and {needed} are needed.', { up, all: voters, needed }),
      keyMetric: membersUp(cluster.members),
      remedy: {
        title: t('Start {names}', { names: listed(silent) }),
        steps: [
          ...startSteps(silent[0]),
          {
            text: t(
              'Once {needed} members hear each other, a leader stands within 2 s. Nothing that was answered is lost.',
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
      title: t('{names} knows no leader.', { names: namesOf(members) }),
      text: t('Writes go on at the other members.'),
      keyMetric: membersUp(cluster.members),
      remedy: {
        title: t('Let the members reach each other'),
        steps: [{ text: t('It must reach the leader. From its machine:'), command: reachabilityCommand(leader) }],
      },
    };
  return {
    severity: 'bad',
    short: t('no leader'),
    title: t('No leader. Writes wait.'),
    text: t('The members are electing a new one, which takes 1 to 2 s.'),
    keyMetric: [t('Without a leader'), leaderlessSeconds.toFixed(0), 's', t('usual: 1 to 2 s')],
    remedy: {
      title: leaderlessSeconds < 10 ? t('Wait 10 s') : t('Let the members reach each other'),
      steps: [
        { text: t('Elections end by themselves. Writes that wait are then carried out.') },
        { text: t('Still none? Each member must reach the others:'), command: reachabilityCommand(cluster.members[0]) },
      ],
    },
  };
};

/** One verdict names all of them. */
export const silentMember: FindingPresenter<'silent' | 'neverStarted'> = (_, facts) => {
  const { cluster } = facts;
  const silent = cluster.members.filter((member) => isSilent(member) && member.repair === undefined);
  const [first] = silent;
  if (first === undefined || lacksQuorum(facts)) return undefined;
  const voters = votersAmong(cluster.members);
  const spare = voters.filter((member) => !isSilent(member)).length - quorumOf(voters.length);
  return {
    severity: 'warn',
    short: t('{names} silent', { names: listed(silent) }),
    title: t('{names} does not answer.', { names: listed(silent) }),
    text:
      spare > 0
        ? t('Reads and writes go on. {n} more may fail.', { n: spare })
        : t('Reads and writes go on. But there is no spare: if one more fails, they stop.'),
    keyMetric: membersUp(cluster.members),
    remedy: {
      title: t('Start {names}', { names: listed(silent) }),
      steps: [
        ...startSteps(first),
        { text: t('Its disk is lost? Replace it by a fresh member:'), command: `quoratectl member remove ${first.id}` },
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
