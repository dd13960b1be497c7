/** The words for findings about data that differs, damage and repairs. */
import type { Advice } from '../template.js';
import { acceptWritesStep, deleteFilesStep, replaceMemberSteps, retryStep, shrinkDataSteps } from './steps.js';

const repairing = {
  title: '{name} is repairing its data.',
  steps: [
    { text: 'Wait for it to finish, and do not stop another member.' },
    { text: "See the member's log for what was damaged. {detail}" },
  ],
} as const;
const membersDiffer = 'The members have different data.';
const memberDiffers = 'Data on {name} differs from the rest of the cluster.';

export const dataAdvice = {
  otherData: {
    title: memberDiffers,
    text: 'Was it restored from a backup while {others} kept their data? Clients can read different values from different members.',
    steps: [{ text: 'First look for changes that only {name} has:', command: '{read}' }, ...replaceMemberSteps],
  },
  splitData: {
    title: membersDiffer,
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
      acceptWritesStep,
    ],
    variants: { undecided: { title: membersDiffer } },
  },
  repairNoSpace: {
    title: '{name} does not have enough disk space to repair its data.',
    text: 'It needs about {neededBytes} and has {freeBytes} free. The repair resumes automatically when there is enough space.',
    steps: [deleteFilesStep, ...shrinkDataSteps, { text: 'Do not stop another member in the meantime.' }],
  },
  diverged: {
    title: 'The history of {name} conflicts with that of another member.',
    text: 'It has stopped at revision {own}, and raises CORRUPT, so the cluster rejects writes. The others are at revision {others}. Each side may have acknowledged writes that the other lacks.',
    steps: [{ text: 'Keep the files of all members, and choose which history to keep: see docs/how-to/recovery.md.' }],
  },
  learnerDiverged: {
    title: 'The history of {name} conflicts with that of another member.',
    text: 'It has stopped at revision {own}. The others are at revision {others}, and may have lost acknowledged writes that it still has.',
    steps: [{ text: 'Keep the files of all members, and choose which history to keep: see docs/how-to/recovery.md.' }],
  },
  repairWaiting: { ...repairing, text: 'It is waiting for another member to provide a copy.' },
  repairReceiving: { ...repairing, text: 'It has received {receivedBytes} of about {totalBytes} from another member.' },
  repairLoading: { ...repairing, text: 'It is loading the copy that it received from another member.' },
  repairCatchingUp: { ...repairing, text: 'It has loaded a new copy and is catching up on recent writes.' },
  damaged: {
    title: '{name} found damaged data on its disk.',
    text: 'Damaged files since startup: {n}.',
    steps: [
      { text: "The member's log lists the damaged files and whether they were repaired." },
      { text: 'Check the disk, because corruption tends to recur:', command: 'dmesg' },
    ],
  },
  writesSetAside: {
    title: '{name} has quarantined data that differed from that of the other members.',
    text: 'It may include acknowledged writes that the cluster now lacks.',
    steps: [
      {
        text: 'To read them, run this in the data directory of {name}, and restore each differs.db elsewhere:',
        command:
          'for f in $(find member/damaged -name differs); do quorateutl snapshot save $f.db --data-dir $(dirname $f) --despite-damage; done',
      },
      { text: 'Write back what is missing, and then delete member/damaged.' },
    ],
  },
} as const satisfies Record<string, Advice>;
