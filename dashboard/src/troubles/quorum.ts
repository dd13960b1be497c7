/** Members that do not answer, and what that means for the others. */
import type { Member } from '../../../src/dashboard/views';
import { nameOf, quorumOf, votersAmong } from '../membership';
import { t } from '../texts';
import { isSilent, listed, reaching, starting, type Trouble, type Verdict } from './trouble';

/** The page of a member that was cut off sees the same as one whose members are all down, so it says both. */
export const cutOff: Trouble = ({ cluster, leader }) => {
  const { members, seenFrom } = cluster;
  const own = members.find(({ id }) => id === seenFrom);
  const others = members.filter((each) => each !== own);
  // Who hears a leader is not cut off, however busy the others are. A leader itself takes seconds to step down.
  const hearsLeader = leader !== undefined && leader.id !== seenFrom;
  if (hearsLeader || own === undefined || others.length < 2 || !others.every(isSilent)) return undefined;
  // The only voter needs no other member to take writes.
  if (!own.isLearner && votersAmong(members).length === 1) return undefined;
  const name = nameOf(own);
  return {
    mood: 'bad',
    short: t('cut off'),
    title: t('{name} reaches no other member.', { name }),
    text: t('It takes no writes. If the others reach each other, they go on without it.'),
    one: membersUp(members),
    remedy: {
      title: t('Look at the cluster from another member'),
      steps: [
        { text: t('Open its page:'), pagesOf: others },
        {
          text: t('It opens? Then mend the network of {name}. From its machine:', { name }),
          command: reaching(others[0]),
        },
        { text: t('None opens? Then they are down. Start them.'), command: 'systemctl start quorate' },
      ],
    },
  };
};

export const noQuorum: Trouble = ({ cluster, leader }) => {
  const voters = votersAmong(cluster.members);
  const silent = voters.filter(isSilent);
  const [up, needed] = [voters.length - silent.length, quorumOf(voters.length)];
  if (leader !== undefined || up >= needed) return undefined;
  return {
    mood: 'bad',
    short: t('no quorum'),
    title: t('No quorum. Writes wait.'),
    text: t('{up} of {all} members answer, and {needed} are needed.', { up, all: voters.length, needed }),
    one: membersUp(cluster.members),
    remedy: {
      title: t('Start {names}', { names: listed(silent) }),
      steps: [
        ...starting(silent[0]),
        {
          text: t(
            'Once {needed} members hear each other, a leader stands within 2 s. Nothing that was answered is lost.',
            { needed },
          ),
        },
      ],
    },
  };
};

export const noLeader: Trouble = ({ cluster, leader, leaderlessSeconds }) => {
  if (leader !== undefined) return undefined;
  return {
    mood: 'bad',
    short: t('no leader'),
    title: t('No leader. Writes wait.'),
    text: t('The members are electing a new one, which takes 1 to 2 s.'),
    one: [t('Without a leader'), leaderlessSeconds.toFixed(0), 's', t('usual: 1 to 2 s')],
    remedy: {
      title: leaderlessSeconds < 10 ? t('Wait 10 s') : t('Let the members reach each other'),
      steps: [
        { text: t('Elections end by themselves. Writes that wait are then carried out.') },
        { text: t('Still none? Each member must reach the others:'), command: reaching(cluster.members[0]) },
      ],
    },
  };
};

export const silentMember: Trouble = ({ cluster }) => {
  const silent = cluster.members.filter(isSilent);
  const [first] = silent;
  if (first === undefined) return undefined;
  const voters = votersAmong(cluster.members);
  const spare = voters.filter((member) => !isSilent(member)).length - quorumOf(voters.length);
  return {
    mood: 'warn',
    short: t('{names} silent', { names: listed(silent) }),
    title: t('{names} does not answer.', { names: listed(silent) }),
    text:
      spare > 0
        ? t('Reads and writes go on. {n} more may fail.', { n: spare })
        : t('Reads and writes go on. But there is no spare: if one more fails, they stop.'),
    one: membersUp(cluster.members),
    remedy: {
      title: t('Start {names}', { names: listed(silent) }),
      steps: [
        ...starting(first),
        { text: t('Its disk is lost? Replace it by a fresh member:'), command: `etcdctl member remove ${first.id}` },
      ],
    },
  };
};

const membersUp = (members: readonly Member[]): Verdict['one'] => [
  t('Members up'),
  String(members.filter((member) => !isSilent(member)).length),
  '',
  t('of {n}', { n: members.length }),
];
