/** The words for findings about slow members and slow disks. */
import type { Advice } from '../template.js';

const fasterDiskStep = {
  text: 'Move the data to a faster disk, or check what else is using this one:',
  command: 'iostat -x 1',
} as const;
const catchingUpSteps = [
  { text: 'Check its disk, network and log.' },
  { needs: 'isVoter', text: 'Do not stop another member until it has caught up.' },
] as const;

export const speedAdvice = {
  lagging: {
    title: '{name} is far behind.',
    text: 'It has {n} entries left to apply.',
    steps: catchingUpSteps,
    variants: { receivingSnapshot: { text: 'It is receiving a snapshot.' } },
  },
  slowAnswer: { title: '{name} took {n} ms to respond.', steps: [] },
  slowDisk: { title: 'The disk of {name} is slow.', text: 'A WAL sync takes {n} ms.', steps: [fasterDiskStep] },
  stuckDisk: {
    title: '{n} writes are pending on {name}, and none is reaching its disk.',
    steps: [
      fasterDiskStep,
      { text: 'If the disk is idle, check that this member and the leader can reach each other at their peer URLs.' },
    ],
    variants: { oneWrite: { title: '1 write is pending on {name}, and none is reaching its disk.' } },
  },
  diskStalled: {
    title: 'The disk of {name} has stalled.',
    text: 'A write has been waiting for {waitSeconds}. Writes and linearizable reads through this member time out.',
    steps: [{ text: 'Check whether its volume is full, frozen or detached:', command: 'dmesg' }],
  },
  failedWrites: {
    title: '{n} writes have failed in the last few minutes.',
    steps: [{ text: 'These writes timed out before they were committed, or were lost in a leader change.' }],
  },
  slowFollower: {
    title: '{name} takes {n} ms to respond to the leader.',
    steps: [{ text: 'Check its disk, network and log.' }],
  },
  threadSaturated: {
    title: 'The thread of {name} is saturated, and spends {n}% of its time in the class {class}.',
    text: 'Requests wait longer. More cores do not help, because a member serves them on one thread.',
    steps: [
      {
        needs: 'inline',
        text: 'That is network I/O, TLS, Raft and short requests. Spread clients over all members, or move reads to replicas.',
      },
      {
        needs: 'apply',
        text: 'That is applying writes, which every member does. Write less, or delete in smaller ranges.',
      },
      {
        needs: 'watch',
        text: 'That is sending events to watchers. Spread watchers over all members, or put a gRPC proxy or replicas in front.',
      },
      {
        needs: 'queued',
        text: 'That is requests that arrive faster than they are served, usually reads. Cache them with a watch, or move them to replicas.',
      },
      {
        needs: 'long',
        text: 'That is large lists and snapshots for clients. List less often, or move those clients to replicas.',
      },
      {
        needs: 'background',
        text: 'That is compaction and hash checks. They end by themselves, and requests get their share meanwhile.',
      },
    ],
  },
} as const satisfies Record<string, Advice>;
