// @ts-check
/** Volumes, or parts of them, that go back to an earlier state. */
import { cpSync } from 'node:fs';

/** @import { Member } from '../../harness/member.js' */
/** @import { Mistake, Trial } from './trial.js' */

const looksIntact = 'The volume looks intact';

/**
 * Copies the directories of running members, as a snapshot of their volumes would. Returns the function that puts the
 * copies, or one part of each, back.
 *
 * @param {Trial} trial
 * @param {...Member} members
 */
async function snapshotVolumes(trial, ...members) {
  await trial.stop(...members);
  const copies = members.map((member) => ({ member, copy: trial.copyOf(member) }));
  trial.start(...members);
  await trial.write(...members);
  return (part = '') => {
    for (const { member, copy } of copies) trial.replace(member, copy, part);
  };
}

/** @type {Mistake[]} */
export const rolledBack = [
  {
    what: "One member's volume is rolled back",
    async make(trial, a, b, c) {
      const rollBack = await snapshotVolumes(trial, c);
      await trial.kill(c);
      rollBack();
      trial.start(c);
      await trial.observe({ serving: [a, b, c] });
    },
  },
  ...['wal', 'snap'].flatMap(
    /** @returns {Mistake[]} */ (folder) => [
      {
        what: `Only \`member/${folder}\` is rolled back, on two members while the third is down`,
        async make(trial, a, b, c) {
          const rollBack = await snapshotVolumes(trial, b, c);
          await trial.stop(a, b, c);
          rollBack(`member/${folder}`);
          trial.start(b, c);
          await trial.observe({});
          trial.start(a);
          await trial.observe({});
        },
      },
      {
        what: `Only \`member/${folder}\` is rolled back, on a sole member`,
        size: 1,
        async make(trial, a) {
          const rollBack = await snapshotVolumes(trial, a);
          await trial.stop(a);
          rollBack(`member/${folder}`);
          trial.start(a);
          await trial.observe({});
        },
      },
    ],
  ),
  {
    what: "One member's volume is rolled back, and the only other member with the last writes is down",
    accepted: looksIntact,
    async make(trial, a, b, c) {
      await trial.stop(b);
      const rollBack = await snapshotVolumes(trial, c);
      await trial.kill(a, c);
      rollBack();
      trial.start(b, c);
      await trial.observe({ serving: [b, c] });
    },
  },
  {
    what: "Two members' volumes are rolled back while the third is down",
    accepted: looksIntact,
    async make(trial, a, b, c) {
      const rollBack = await snapshotVolumes(trial, b, c);
      await trial.kill(a, b, c);
      rollBack();
      trial.start(b, c);
      await trial.observe({ serving: [b, c] });
    },
  },
  {
    what: "A sole member's volume is rolled back",
    size: 1,
    accepted: looksIntact,
    async make(trial, a) {
      const rollBack = await snapshotVolumes(trial, a);
      await trial.kill(a);
      rollBack();
      trial.start(a);
      await trial.observe({ serving: [a] });
    },
  },
  {
    what: 'Older files are copied over a running sole member',
    size: 1,
    accepted: 'The data is overwritten',
    async make(trial, a) {
      await trial.stop(a);
      const copy = trial.copyOf(a);
      trial.start(a);
      await trial.write(a);
      cpSync(copy, a.dataDir, { recursive: true, verbatimSymlinks: true });
      await trial.kill(a);
      trial.start(a);
      await trial.observe({});
    },
  },
];
