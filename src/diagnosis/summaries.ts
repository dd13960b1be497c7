/**
 * The wording of the findings whose remedy depends on the caller, and which are therefore not in `advice.ts`.
 * `doctor`, the dashboard and the alerts all open with these sentences, and then add the details that they know.
 */
import type { Advice } from './advice.js';
import type { Details } from './finding.js';

const memberDiffers = 'Data on {name} differs from the rest of the cluster.';
const readsDiffer = 'Clients can read different values from different members.';

export const summaries = {
  noQuorum: {
    title: 'No quorum. Writes are blocked.',
    text: 'Members responding: {up} of {all}. A quorum needs {needed}.',
  },
  silent: { title: 'No response from {names}.' },
  noLeader: { title: 'No leader is known to {names}.' },
  otherData: { title: memberDiffers, text: readsDiffer },
  splitData: { title: 'The members have different data.', text: readsDiffer },
  corrupt: { title: memberDiffers, text: 'The cluster rejects writes until the data is consistent again.' },
  noSpace: {
    title: 'Out of space. Writes are rejected.',
    text: 'Reads and deletes still work. Compacting the history frees space.',
  },
  nearlyFull: { title: 'Nearly out of space.', text: 'Once the quota is reached, all writes are rejected.' },
  filling: {
    title: 'Out of space in {time}.',
    text: 'The estimate is based on the last 30 s. Once the quota is reached, all writes are rejected.',
  },
  lagging: { title: '{name} is far behind.' },
  slowDisk: { title: 'The disk of {name} is slow.' },
} as const satisfies { readonly [Kind in keyof Details]?: Omit<Advice, 'steps'> };
