/** The words for findings about the quota, the history and disk space. */
import type { Advice } from '../template.js';
import { acceptWritesStep, deleteFilesStep, disarmStep, shrinkDataSteps } from './steps.js';

const freeDiskSteps = [
  deleteFilesStep,
  {
    needs: 'setAsideBytes',
    text: 'member/damaged holds {setAsideBytes} left over from a repair. Move it to another disk, and keep it until you know that no data is missing.',
  },
  ...shrinkDataSteps,
] as const;
/** The steps and sentences for a database near its quota. `reclaimValues` in `../space.ts` chooses among them. */
const freeSpaceSteps = [
  { needs: 'isCompacted', text: 'Raise --quota-backend-bytes on all members, or delete keys that you no longer need.' },
  {
    needs: 'isCompacted',
    text: 'Deleting raises the revision, so run quoratectl doctor afterwards to get the revision to compact to.',
  },
  { needs: 'compacts', text: 'Compact the history:', command: 'quoratectl compaction {revision}' },
  { needs: 'defragments', text: 'Reclaim the space:', command: 'quoratectl defrag --cluster' },
  {
    needs: 'compacts',
    text: 'If that frees too little, delete keys that you no longer need, or raise --quota-backend-bytes on all members.',
  },
] as const;
const whatFreesSpace = [
  { needs: 'hasHistory', text: 'Compacting the history frees space.' },
  { needs: 'isCompacted', text: 'There is no history to compact.' },
  { needs: 'mayLackHistory', text: 'To see how much of that is history, run quoratectl du.' },
  { needs: 'isFragmented', text: 'Defragmenting frees space.' },
] as const;
const usage = { needs: 'quotaBytes', text: 'The database of {name} is using {sizeBytes} of {quotaBytes}.' } as const;
const deletesWork = { needs: 'deletesWork', text: 'Reads and deletes still work.' } as const;

export const spaceAdvice = {
  noSpace: {
    title: 'Out of space. Writes are rejected.',
    more: [usage, deletesWork, ...whatFreesSpace],
    steps: [...freeSpaceSteps, acceptWritesStep],
  },
  alarmLeftOver: {
    title: 'Writes are rejected by an alarm.',
    text: 'NOSPACE is still raised, but no member reports a shortage now.',
    more: [
      usage,
      { needs: 'isOfStranger', text: 'The alarm is from a member that is not in the cluster, as after a restore.' },
      deletesWork,
    ],
    steps: [
      acceptWritesStep,
      {
        needs: 'quotaBytes',
        text: 'If it returns, a write is larger than the space that is left. Raise --quota-backend-bytes on all members.',
      },
    ],
  },
  nearlyFull: {
    title: 'Nearly out of space.',
    text: 'The database of {name} is using {sizeBytes} of {quotaBytes}. Once the quota is reached, all writes are rejected.',
    more: whatFreesSpace,
    steps: freeSpaceSteps,
  },
  filling: {
    title: 'Out of space in {leftSeconds}.',
    text: 'The database of {name} is using {sizeBytes} of {quotaBytes}. The estimate is based on the last 30 s. Once the quota is reached, all writes are rejected.',
    more: whatFreesSpace,
    steps: freeSpaceSteps,
  },
  diskFull: {
    title: 'The disk of {name} is full.',
    text: '{freeBytes} of {diskBytes} free. The cluster rejects writes.',
    steps: [...freeDiskSteps, disarmStep],
  },
  alarmOfAbsent: {
    title: '{name} raised the NOSPACE alarm, and does not report why.',
    text: 'The cluster rejects writes, although the database is below its quota.',
    steps: [{ text: 'Make sure that it has free disk space and memory.' }, disarmStep],
  },
  diskLow: {
    title: 'The disk of {name} is nearly full.',
    text: '{freeBytes} of {diskBytes} free. Once it is full, this member cannot write.',
    steps: freeDiskSteps,
  },
  diskWaits: {
    title: '{name} is waiting for disk space.',
    text: 'It cannot store writes. It exits if the other members can commit without it, and otherwise resumes once it has room.',
    steps: freeDiskSteps,
  },
  diskRefuses: {
    title: 'New keys are rejected, because the disk of {name} is nearly full.',
    text: '{freeBytes} of {diskBytes} free. Updates and deletes still work. New keys are accepted again once there is room.',
    steps: freeDiskSteps,
  },
  noCompaction: {
    title: 'Old revisions are not being compacted.',
    text: 'At least {n} are retained. The database will grow with every write until it is full.',
    steps: [
      { text: 'Compact the history:', command: 'quoratectl compaction {revision}' },
      { text: 'To prevent a recurrence, start the members with --auto-compaction-retention=1h.' },
    ],
  },
  unusedSpace: {
    title: 'The database of {name} has {unusedBytes} of reclaimable space.',
    steps: [{ command: '{command}' }],
  },
} as const satisfies Record<string, Advice>;
