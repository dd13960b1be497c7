/** The words for findings about the quorum, absent members and the member list. */
import type { Advice } from '../template.js';
import { replaceMemberSteps, retryStep } from './steps.js';

export const membershipAdvice = {
  splitClusters: {
    title: 'The members belong to different clusters: {groups}.',
    text: 'This happens when only some members are restored from a backup, or started with a new token.',
    steps: [
      {
        text: 'Before you delete any data, find out which members have the data that you want to keep: see docs/how-to/recovery.md',
      },
    ],
  },
  otherCluster: {
    title: '{name} is running, but belongs to another cluster.',
    text: 'This happens when only some members are restored from a backup, or started with a new token.',
    steps: replaceMemberSteps,
  },
  calledByOtherCluster: {
    title: 'Another cluster expects a member at the peer URL of {name}.',
    text: 'This member is a cluster of one. If it has lost its volume, it serves other data than its old peers. Its log names the caller.',
    steps: [
      {
        text: "If it belongs to that cluster, stop it, keep its data directory, and see 'Replace a member' in docs/how-to/recovery.md.",
      },
      { text: 'Otherwise, remove this address from that cluster.' },
    ],
  },
  noQuorum: {
    title: 'No quorum. Writes are blocked.',
    text: 'Voters responding: {up} of {all}. A quorum needs {needed}.',
    steps: [
      { needs: 'missing', text: 'Start the missing members.' },
      { needs: 'missing', text: 'If their disks are lost, see docs/how-to/recovery.md.' },
    ],
  },
  noSpare: { title: '{up} of {all} voting members are responding: one more failure will block writes.', steps: [] },
  neverStarted: {
    title: '{name} was added, but has never started.',
    steps: [{ text: 'Start it, or remove it:', command: '{remove}' }],
    variants: {
      withoutQuorum: {
        steps: [
          { text: 'Start it with the peer URL that was added: {peerUrls}' },
          {
            text: 'Removing it needs a quorum. If there is none without it and it cannot start, rebuild the cluster from a running member: see "Quorum lost" in docs/how-to/recovery.md.',
          },
        ],
      },
    },
  },
  // If only the others were restored, this member may hold the last copy of some writes.
  notServing: {
    title: '{name} is running, but is not serving clients at {endpoint}.',
    steps: [
      { text: 'If it has just started, wait. Otherwise, check its log.' },
      { text: 'Keep its data until you know the cause: it may have changes that the others have lost.' },
    ],
  },
  handshakeFails: {
    title: '{name} is running, but the TLS handshake at {endpoint} fails: {fault}.',
    steps: [{ text: 'Check its certificate, and your --cacert, --cert and --key.' }],
  },
  slowLogin: {
    title: '{name} is running, but did not verify your password in time, so its state is unknown.',
    steps: [retryStep, { text: 'Logins are slow on a busy machine, and with a high --bcrypt-cost.' }],
  },
  silent: {
    title: 'No response from {names}.',
    steps: [
      { needs: 'isDown', text: 'Start it. If it stops again, check its log.' },
      {
        needs: 'isMute',
        text: 'Check its host, network and log. Test it from the host of another member:',
        command: '{reach}',
      },
      // Without a quorum a removal would fail, and the member may hold writes that others lack.
      { needs: 'hasQuorum', text: 'Only if its disk is lost:', command: '{remove}' },
    ],
  },
  noLeader: {
    title: 'No leader is known to {names}.',
    steps: [
      {
        text: 'Check that the members can reach each other at their peer URLs:',
        command: 'quoratectl member list --consistency=s',
      },
    ],
  },
  peerUrlsDiffer: {
    title: 'The peer URL of {name} in the member list differs from the one in its flags.',
    text: 'Other members, including new ones, look for it at {listed}.',
    steps: [
      { text: 'If it has moved:', command: '{command}' },
      { text: 'Otherwise, correct its --initial-advertise-peer-urls.' },
    ],
    variants: {
      withoutQuorum: {
        steps: [
          { text: 'Updating the list needs a quorum, so first make a majority reachable at their listed URLs again.' },
          {
            text: 'If that is impossible, rebuild the cluster from one member: see "Quorum lost" in docs/how-to/recovery.md.',
          },
        ],
      },
    },
  },
  leaderChanges: {
    title: 'The leader has changed {n} times in the last few minutes.',
    steps: [
      {
        text: 'Common causes are a slow disk, an overloaded host or packet loss. Each leader change pauses writes for a second or two.',
      },
    ],
  },
  twoMembers: {
    title: 'A two-member cluster stops if either member fails.',
    text: 'A three-member cluster tolerates one failure.',
    steps: [{ command: 'quoratectl member add NAME --peer-urls=URL --learner' }],
  },
  noOwnClientUrl: {
    title: 'No client URL leads only to {name}: {urls}.',
    text: 'Clients and commands that use the member list, such as those with --cluster, reach another member or none.',
    steps: [
      {
        text: 'Restart one member at a time with its own address in --advertise-client-urls and --listen-client-urls.',
      },
    ],
  },
  learnerLimit: {
    title: 'The replicas leave no room for another learner on {name}.',
    text: 'A lost voter cannot be replaced by way of a learner.',
    steps: [{ text: 'Restart one member at a time with --max-learners={n} or more.' }],
  },
  replicaVotes: {
    title: '{name} runs with --replica, but is a voter.',
    text: 'It counts toward the quorum, so writes can depend on it. This happens after a restore or a promotion.',
    steps: [
      { text: 'If it should vote, restart it without --replica.' },
      { needs: 'otherVoters', text: 'To make it a replica again, remove it:', command: '{remove}' },
      {
        needs: 'otherVoters',
        text: 'Move its data directory aside, and start it with the settings that this prints:',
        command: '{add}',
      },
    ],
  },
} as const satisfies Record<string, Advice>;
