/** Message templates for findings that carry details, in the format of `advice.ts`. `wording.ts` fills them in. */
import { type Advice, advice } from './advice.js';
import type { Details } from './finding.js';

const memberDiffers = 'Data on {name} differs from the rest of the cluster.';
const fasterDiskStep = {
  text: 'Move the data to a faster disk, or check what else is using this one:',
  command: 'iostat -x 1',
} as const;
const retryStep = { text: 'Retry with a longer timeout:', command: 'quoratectl doctor --command-timeout=5m' } as const;

const replaceMemberSteps = [
  { text: 'Replace it:', command: '{remove}' },
  {
    text: 'Move its data directory aside, and keep it until you are sure that nothing is missing. Then:',
    command: '{add}',
  },
  { text: 'Start it with --initial-cluster-state=existing' },
] as const;

const compactSteps = [
  { text: 'Compact the history:', command: 'quoratectl compaction {revision}' },
  { text: 'Reclaim the space:', command: 'quoratectl defrag --cluster' },
] as const;
const disarmStep = { text: 'Accept writes again:', command: 'quoratectl alarm disarm' } as const;
const freeSpaceSteps = [
  ...compactSteps,
  {
    text: 'If that is not enough, delete keys that you no longer need and repeat these steps, or raise --quota-backend-bytes on all members.',
  },
] as const;
const catchingUpSteps = [
  { text: 'Check its disk, network and log.' },
  { needs: 'isVoter', text: 'Do not stop another member until it has caught up.' },
] as const;

export const detailedAdvice = {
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
  noQuorum: {
    title: 'No quorum. Writes are blocked.',
    text: 'Voters responding: {up} of {all}. A quorum needs {needed}.',
    steps: [{ text: 'Start the missing members.' }, { text: 'If their disks are lost, see docs/how-to/recovery.md.' }],
  },
  noSpare: { title: '{up} of {all} voting members are responding: one more failure will block writes.', steps: [] },
  neverStarted: {
    title: '{name} was added, but has never started.',
    steps: [{ text: 'Start it, or remove it:', command: '{remove}' }],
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
  otherData: {
    title: memberDiffers,
    text: 'Was it restored from a backup while {others} kept their data? Clients can read different values from different members.',
    steps: [{ text: 'First look for changes that only {name} has:', command: '{read}' }, ...replaceMemberSteps],
  },
  splitData: {
    title: 'The members have different data.',
    text: 'Members that agree: {groups}. Clients can read different values from different members.',
    steps: [
      {
        text: 'Read a key from each member, and compare the values:',
        command: 'quoratectl get KEY --consistency=s --endpoints=URL',
      },
      { text: 'Replace each member whose data is incorrect: see docs/how-to/recovery.md' },
    ],
  },
  notCompared: {
    title: 'The data of {names} could not be compared: {fault}.',
    steps: [
      { needs: 'isDenied', text: 'Run as root:', command: 'quoratectl doctor --user=root' },
      { needs: 'isLate', ...retryStep },
    ],
  },
  corrupt: {
    title: memberDiffers,
    text: 'The cluster rejects writes until the data is consistent again.',
    steps: [
      { text: 'Compare the hashes of all members:', command: 'quoratectl endpoint hashkv --cluster' },
      { text: 'Save a snapshot of each member, because the one that differs may hold writes that the others lack.' },
      { text: 'Then replace each member whose data is incorrect: see docs/how-to/recovery.md' },
      disarmStep,
    ],
  },
  noSpace: {
    title: 'Out of space. Writes are rejected.',
    text: 'The database of {name} is full. Reads and deletes still work. Compacting the history frees space.',
    steps: [
      {
        needs: 'isLiveData',
        text: 'First delete keys that you no longer need, or raise --quota-backend-bytes on all members. Compaction frees only old revisions.',
      },
      {
        needs: 'isLiveData',
        text: 'Deleting raises the revision, so run quoratectl doctor afterwards to get the revision to compact to.',
      },
      { needs: 'isFull', ...compactSteps[0] },
      { needs: 'isFull', ...compactSteps[1] },
      {
        needs: 'mayBeLiveData',
        text: 'If that frees too little, delete keys that you no longer need, or raise --quota-backend-bytes on all members.',
      },
      { needs: 'hasRoom', text: 'Enough space has been freed since then, but the alarm does not end by itself.' },
      disarmStep,
    ],
  },
  nearlyFull: {
    title: 'Nearly out of space.',
    text: 'The database of {name} is using {sizeBytes} of {quotaBytes}. Once the quota is reached, all writes are rejected.',
    steps: freeSpaceSteps,
  },
  filling: {
    title: 'Out of space in {leftSeconds}.',
    text: 'The database of {name} is using {sizeBytes} of {quotaBytes}. The estimate is based on the last 30 s. Once the quota is reached, all writes are rejected.',
    steps: freeSpaceSteps,
  },
  lagging: { title: '{name} is far behind.', text: 'It has {n} entries left to apply.', steps: catchingUpSteps },
  slowAnswer: { title: '{name} took {n} ms to respond.', steps: [] },
  slowDisk: { title: 'The disk of {name} is slow.', text: 'A WAL sync takes {n} ms.', steps: [fasterDiskStep] },
  stuckDisk: {
    title: '{n} writes are pending on {name}, and none is reaching its disk.',
    steps: [
      fasterDiskStep,
      { text: 'If the disk is idle, check that this member and the leader can reach each other at their peer URLs.' },
    ],
  },
} as const satisfies Record<keyof Details, Advice>;

/** Variants for cases in which the usual template would be wrong. */
export const variants = {
  neverStartedWithoutQuorum: {
    ...detailedAdvice.neverStarted,
    steps: [
      { text: 'Start it with the peer URL that was added: {peerUrls}' },
      {
        text: 'Removing it needs a quorum. If there is none without it and it cannot start, rebuild the cluster from a running member: see "Quorum lost" in docs/how-to/recovery.md.',
      },
    ],
  },
  peerUrlsDifferWithoutQuorum: {
    ...advice.peerUrlsDiffer,
    steps: [
      { text: 'Updating the list needs a quorum, so first make a majority reachable at their listed URLs again.' },
      {
        text: 'If that is impossible, rebuild the cluster from one member: see "Quorum lost" in docs/how-to/recovery.md.',
      },
    ],
  },
  undecidedAlarm: { ...detailedAdvice.corrupt, title: detailedAdvice.splitData.title },
  receivingSnapshot: { ...detailedAdvice.lagging, text: 'It is receiving a snapshot.' },
  oneStuckWrite: { ...detailedAdvice.stuckDisk, title: '1 write is pending on {name}, and none is reaching its disk.' },
} as const satisfies Record<string, Advice>;

/** Replaces the steps from the first one that needs a quorum, while there is none. */
export const postponedText = 'Further steps need a quorum. Check again when the cluster has one.';
