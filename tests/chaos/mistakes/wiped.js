// @ts-check
/** Members that start on empty volumes, or have lost a part of their files. */
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** @import { Member } from '../../harness/member.js' */
/** @import { Mistake } from './trial.js' */

const hasRun = /has already been bootstrapped/;
const waits = /--allow-absent-members/;
const noRecord = 'No record of the old cluster is within reach';

/** @type {(member: Member, folder: string) => void} */
const remove = ({ dataDir }, folder) => rmSync(join(dataDir, 'member', folder), { recursive: true });

/** @type {(member: Member) => void} As `kubeadm upgrade` leaves the flags. */
const listOnlyItself = (member) => {
  member.initialCluster = `${member.name}=${member.peerUrl}`;
};

/** @type {Mistake[]} */
export const wiped = [
  {
    what: 'One member is wiped',
    async make(trial, a, b, c) {
      await trial.kill(c);
      trial.wipe(c);
      trial.start(c);
      await trial.observe({ serving: [a, b], error: hasRun });
    },
  },
  {
    what: 'One is wiped, and its flags list only itself, as under kubeadm',
    async make(trial, a, b, c) {
      await trial.kill(c);
      trial.wipe(c);
      listOnlyItself(c);
      trial.start(c);
      await trial.observe({ serving: [a, b], error: /still expects a member at its peer URL/ });
    },
  },
  {
    what: 'One is wiped, and its `--initial-*` flags were removed',
    async make(trial, a, b, c) {
      await trial.kill(c);
      trial.wipe(c);
      trial.resetInitialFlags(c);
      trial.start(c);
      await trial.observe({ serving: [a, b], error: /still expects a member at its peer URL/ });
    },
  },
  ...['new', 'existing'].map(
    /** @returns {Mistake} */ (state) => ({
      what: `One is wiped, and starts as \`${state}\` before a peer that lacks writes`,
      async make(trial, a, b, c) {
        await trial.kill(b);
        await trial.write(a, c);
        await trial.kill(a, c);
        trial.wipe(c);
        c.flags = [`--initial-cluster-state=${state}`];
        trial.start(c);
        await trial.observe({ error: /--allow-absent-members|cannot fetch cluster info/ });
        trial.start(b);
        await trial.observe({});
        trial.start(a);
        await trial.observe({ serving: [a, b] });
      },
    }),
  ),
  {
    what: 'An added member is wiped, and reaches only a peer that never saw it run',
    size: 2,
    async make(trial, a, b) {
      const c = await trial.add(a, 'm3');
      await trial.write(a, b);
      await trial.kill(b);
      // Without `b`, the cluster needs the new member for its quorum.
      const { flags } = c;
      if (!trial.isEtcd) c.flags = [...flags, '--allow-absent-members'];
      trial.start(c);
      c.flags = flags;
      await trial.write(a, c);
      await trial.kill(a, c);
      trial.wipe(c);
      trial.start(b);
      await trial.peerPortOf(b);
      trial.start(c);
      await trial.observe({ error: waits });
      trial.start(a);
      await trial.observe({ serving: [a, b], error: hasRun });
    },
  },
  {
    what: 'Two are wiped while the third runs',
    async make(trial, _, b, c) {
      await trial.kill(b, c);
      trial.wipe(b, c);
      trial.start(b, c);
      await trial.observe({ error: hasRun });
    },
  },
  {
    what: 'Two are wiped while the third is down',
    async make(trial, a, b, c) {
      await trial.kill(a, b, c);
      trial.wipe(b, c);
      trial.start(b, c);
      await trial.observe({ error: waits });
      trial.start(a);
      await trial.observe({ error: hasRun });
    },
  },
  {
    what: 'Two are wiped while the third is paused',
    async make(trial, a, b, c) {
      c.pause();
      await trial.kill(a, b);
      trial.wipe(a, b);
      trial.start(a, b);
      await trial.observe({ error: waits });
      c.resume();
      await trial.observe({ error: hasRun });
    },
  },
  ...['wal', 'snap'].flatMap(
    /** @returns {Mistake[]} */ (folder) => [
      {
        what: `\`member/${folder}\` is deleted on one member`,
        async make(trial, a, b, c) {
          await trial.stop(c);
          remove(c, folder);
          trial.start(c);
          await trial.observe({ serving: [a, b, c] });
        },
      },
      {
        what: `\`member/${folder}\` is deleted on two, while the third is down`,
        async make(trial, a, b, c) {
          await trial.kill(a, b, c);
          for (const member of [b, c]) remove(member, folder);
          trial.start(b, c);
          await trial.observe({});
          trial.start(a);
          await trial.observe({});
        },
      },
      {
        what: `\`member/${folder}\` is deleted on a sole member`,
        size: 1,
        async make(trial, a) {
          await trial.stop(a);
          remove(a, folder);
          trial.start(a);
          await trial.observe({});
        },
      },
    ],
  ),
  {
    what: "A running sole member's directory is moved away, and later back",
    size: 1,
    async make(trial, a) {
      renameSync(a.dataDir, `${a.dataDir}.moved`);
      for (let i = 0; i < 20; i++) await trial.ledger.write(a);
      await trial.kill(a);
      trial.wipe(a);
      renameSync(`${a.dataDir}.moved`, a.dataDir);
      trial.start(a);
      await trial.observe({ serving: [a] });
    },
  },
  ...[1, 3].map(
    /** @returns {Mistake} */ (size) => ({
      what: size === 1 ? 'A sole member is wiped' : 'All members are wiped',
      size,
      accepted: noRecord,
      async make(trial, ...members) {
        await trial.kill(...members);
        trial.wipe(...members);
        trial.start(...members);
        await trial.observe({ serving: members });
      },
    }),
  ),
  {
    what: 'One is wiped and lists only itself, while all its peers are down',
    accepted: noRecord,
    async make(trial, a, b, c) {
      await trial.kill(a, b, c);
      trial.wipe(c);
      listOnlyItself(c);
      trial.start(c);
      await trial.observe({ serving: [c] });
    },
  },
  {
    what: 'One is wiped and lists only itself, and its peers reach it only after it has started',
    async make(trial, a, b, c) {
      const error = /began a new cluster of one/;
      await trial.kill(a, b, c);
      trial.wipe(c);
      listOnlyItself(c);
      trial.start(c);
      await trial.call(c, 'kv/range', { key: 'AA==' });
      trial.start(a, b);
      await trial.write(a, b);
      await trial.observe({ serving: [a, b], error });
      await trial.kill(a, b, c);
      trial.start(c);
      await trial.observe({ error });
    },
  },
];
