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
const compactSteps = [
  { text: 'Compact the history:', command: 'quoratectl compaction {revision}' },
  { text: 'Reclaim the space:', command: 'quoratectl defrag --cluster' },
] as const;
const freeSpaceSteps = [
  ...compactSteps,
  {
    text: 'If that is not enough, delete keys that you no longer need and repeat these steps, or raise --quota-backend-bytes on all members.',
  },
] as const;

export const spaceAdvice = {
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
      acceptWritesStep,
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
  diskFull: {
    title: 'The disk of {name} is full.',
    text: '{freeBytes} of {diskBytes} free. The cluster rejects writes.',
    steps: [...freeDiskSteps, disarmStep],
  },
  diskWasFull: {
    title: '{name} raised an alarm because its disk was full.',
    text: 'The cluster rejects writes, although the database is below its quota.',
    steps: [{ text: 'Make sure that its disk has free space.' }, disarmStep],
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
