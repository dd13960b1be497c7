/** The words for findings about versions, downgrades and the migration from etcd. */
import type { Advice } from '../template.js';

export const versionAdvice = {
  olderEtcd: {
    title: 'The etcd on {name} permits transactions that Quorate refuses.',
    text: 'With authentication on, members of the two kinds in one cluster can end up with different data.',
    steps: [{ text: 'Upgrade etcd to {version} or later before a rolling move, or move with all members stopped.' }],
  },
  mixedVersions: {
    title: 'The members run different versions: {versions}.',
    steps: [{ text: 'Finish the upgrade.' }],
  },
  downgrade: {
    title: 'A downgrade to {version} is in progress.',
    steps: [
      {
        text: 'Restart each member with version {version}, or cancel the downgrade:',
        command: 'quoratectl downgrade cancel',
      },
    ],
  },
  moveNotFinal: {
    title:
      'The migration from etcd {version} is not finalized: the cluster stays at that version, so members can still be rolled back.',
    steps: [{ text: 'When you no longer need to roll back:', command: 'quoratectl migrate finalize' }],
  },
} as const satisfies Record<string, Advice>;
