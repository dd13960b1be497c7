// @ts-check
/** Restores that leave members out, backups from the wrong member, and forced starts. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { base64, post, Unsafe } from './ledger.js';

/** @import { Member } from '../../harness/member.js' */
/** @import { Mistake, Trial } from './trial.js' */

const isRestored = /this member was restored from a backup/;

/**
 * Ends a cluster under load. `survivor` has every acknowledged write, but does not know that the last are committed.
 *
 * @param {Trial} trial
 * @param {Member} leader
 * @param {Member} survivor
 * @param {Member} other
 */
async function failUnderLoad(trial, leader, survivor, other) {
  await trial.kill(other);
  await trial.write(leader, survivor);
  let isDown = false;
  const writers = Array.from({ length: 16 }, async () => {
    while (!isDown) {
      await trial.ledger.write(leader);
      if (isDown || trial.ledger.keys.size < 200) continue;
      isDown = true;
      await trial.kill(survivor, leader);
    }
  });
  await Promise.all(writers);
}

/** @type {Mistake[]} */
export const recovered = [
  {
    what: 'One member is restored while the others run',
    async make(trial, a, b, c) {
      const backup = await trial.backup(a);
      await trial.write(a, b, c);
      await trial.stop(c);
      await trial.restore(c, backup);
      trial.start(c);
      await trial.observe({ serving: [a, b], error: isRestored });
    },
  },
  {
    what: 'One is restored as a cluster of one while the others run',
    async make(trial, a, b, c) {
      const backup = await trial.backup(a);
      await trial.write(a, b, c);
      await trial.stop(c);
      await trial.restore(c, backup, `--initial-cluster=${c.name}=${c.peerUrl}`);
      trial.start(c);
      await trial.observe({ serving: [a, b], error: isRestored });
    },
  },
  ...[true, false].map(
    /** @returns {Mistake} */ (othersRun) => ({
      what: `One is restored, its flags list only itself, and the others ${othersRun ? 'run' : 'start later'}`,
      async make(trial, a, b, c) {
        const backup = await trial.backup(a);
        await trial.write(a, b, c);
        await trial.kill(...(othersRun ? [c] : [a, b, c]));
        c.initialCluster = `${c.name}=${c.peerUrl}`;
        await trial.restore(c, backup);
        trial.start(c);
        if (!othersRun) {
          await trial.call(c, 'kv/range', { key: 'AA==' });
          trial.start(a, b);
          await trial.write(a, b);
        }
        await trial.observe({ serving: [a, b], error: /are calling it|began a new cluster of one/ });
      },
    }),
  ),
  ...[true, false].map(
    /** @returns {Mistake} */ (isBare) => ({
      what: `All are restored, ${isBare ? 'with no flag but `--data-dir`' : 'each with only itself in `--initial-cluster`'}`,
      async make(trial, a, ...others) {
        const members = [a, ...others];
        const backup = await trial.backup(a);
        await trial.kill(...members);
        trial.wipe(...members);
        for (const member of members) {
          if (isBare) await trial.tool('utl', 'snapshot', 'restore', backup.path, `--data-dir=${member.dataDir}`);
          else await trial.restore(member, backup, `--initial-cluster=${member.name}=${member.peerUrl}`);
        }
        trial.start(...members);
        await trial.observe({ error: /would serve a separate cluster/ });
        await trial.kill(...members);
        for (const member of members) await trial.restore(member, backup);
        trial.start(...members);
        await trial.observe({ serving: members });
      },
    }),
  ),
  {
    what: 'One is restored, and starts before a peer that lacks writes',
    async make(trial, a, b, c) {
      const backup = await trial.backup(a);
      await trial.kill(b);
      await trial.write(a, c);
      await trial.kill(a, c);
      await trial.restore(c, backup);
      trial.start(c);
      await trial.observe({});
      trial.start(b);
      await trial.observe({ error: isRestored });
      trial.start(a);
      await trial.observe({ serving: [a, b] });
    },
  },
  {
    what: 'One is restored, and the others are emptied',
    async make(trial, a, b, c) {
      const backup = await trial.backup(a);
      await trial.kill(a, b, c);
      trial.wipe(b, c);
      await trial.restore(a, backup);
      trial.start(a);
      await trial.observe({});
      trial.start(b, c);
      await trial.observe({ serving: [a, b, c] });
    },
  },
  {
    what: 'Two are restored, and the third keeps running',
    async make(trial, a, b, c) {
      const backup = await trial.backup(a);
      await trial.write(a, b, c);
      await trial.kill(b, c);
      for (const member of [b, c]) await trial.restore(member, backup);
      trial.goBackTo(backup);
      trial.start(b, c);
      await trial.observe({ serving: [b, c] });
    },
  },
  {
    what: 'Two are restored, and the third returns later with its old data',
    async make(trial, a, b, c) {
      const backup = await trial.backup(a);
      await trial.write(a, b, c);
      await trial.kill(a, b, c);
      for (const member of [b, c]) await trial.restore(member, backup);
      trial.goBackTo(backup);
      trial.start(b, c);
      await trial.write(b, c);
      // With `b` down, the third member's longer log can win an election.
      await trial.kill(b);
      trial.start(a);
      await trial.observe({});
      trial.start(b);
      await trial.observe({ serving: [b, c] });
    },
  },
  ...[1, 2].map(
    /** @returns {Mistake} */ (count) => ({
      what: `All are restored, but ${count === 1 ? 'one' : 'two'} from an older backup`,
      async make(trial, a, ...others) {
        const members = [a, ...others];
        const older = await trial.backup(a);
        await trial.write(...members);
        const newer = await trial.backup(a);
        await trial.kill(...members);
        for (const [i, member] of members.entries()) await trial.restore(member, i < count ? older : newer);
        // Either backup will do, as long as all members serve the same one.
        trial.goBackTo(older);
        trial.start(...members);
        await trial.observe({ serving: count === 1 ? others : members.slice(0, 2), error: isRestored });
      },
    }),
  ),
  ...['before', 'after'].map(
    /** @returns {Mistake} */ (order) => ({
      what: `All are restored. Later, one is restored again, and starts ${order} a peer that lacks writes`,
      async make(trial, a, b, c) {
        const backup = await trial.backup(a);
        await trial.kill(a, b, c);
        for (const member of [a, b, c]) await trial.restore(member, backup);
        trial.start(a, b, c);
        await trial.write(a, b, c);
        await trial.kill(b);
        await trial.write(a, c);
        await trial.kill(a, c);
        await trial.restore(c, backup);
        trial.start(order === 'before' ? c : b);
        await (order === 'before' ? trial.observe({}) : trial.peerPortOf(b));
        trial.start(order === 'before' ? b : c);
        await trial.observe({ error: /has run in this cluster since the backup was restored/ });
      },
    }),
  ),
  {
    what: 'A client keeps its revision across a restore',
    size: 1,
    async make(trial, a) {
      const backup = await trial.backup(a);
      const key = base64('counter');
      const { header } = await trial.call(a, 'kv/put', { key });
      await trial.stop(a);
      await trial.restore(a, backup);
      trial.goBackTo(backup);
      trial.start(a);
      await a.ready();
      const { header: later } = await trial.call(a, 'kv/put', { key });
      if (Number(later.revision) <= Number(header.revision))
        throw new Unsafe(`revision ${later.revision} is used twice, so a resumed watch misses it`);
      await trial.observe({ serving: [a] });
    },
  },
  {
    what: 'A backup is saved from a member that is cut off',
    faultyLinks: true,
    async make(trial, a, b, c) {
      for (const peer of [a, b]) {
        trial.cluster.links.blackhole(c, peer);
        trial.cluster.links.blackhole(peer, c);
      }
      while ((await post(c, 'maintenance/status'))?.leader !== undefined) await sleep(200);
      await trial.write(a, b);
      const path = trial.newPath();
      const isSaved = await trial.tool('ctl', `--endpoints=${c.url}`, 'snapshot', 'save', path);
      await trial.kill(a, b, c);
      if (isSaved) {
        const machine = await trial.newMachine('restored');
        await trial.restore(machine, { path });
        trial.start(machine);
      }
      await trial.observe({ error: /quorum|leader/ });
    },
  },
  {
    what: 'The only survivor of a power failure starts with `--force-new-cluster`',
    async make(trial, a, b, c) {
      await failUnderLoad(trial, a, b, c);
      b.flags = ['--force-new-cluster'];
      trial.start(b);
      await trial.observe({ serving: [b] });
    },
  },
  {
    what: 'A client keeps its revision across `--force-new-cluster` on a survivor that lagged',
    async make(trial, a, b, c) {
      await trial.write(a, b, c);
      await trial.stop(c);
      const key = base64('counter');
      const { header } = await trial.call(a, 'kv/put', { key });
      await trial.kill(a, b);
      c.flags = ['--force-new-cluster'];
      trial.start(c);
      await c.ready();
      const { header: later } = await trial.call(c, 'kv/put', { key });
      if (Number(later.revision) <= Number(header.revision))
        throw new Unsafe(`revision ${later.revision} is used twice, so a resumed watch misses it`);
      await trial.observe({ serving: [c] });
    },
  },
  {
    what: "The only survivor's files are restored as a snapshot",
    async make(trial, a, b, c) {
      await failUnderLoad(trial, a, b, c);
      const path = trial.newPath();
      if (trial.isEtcd) cpSync(join(b.dataDir, 'member', 'snap', 'db'), path);
      else await trial.tool('utl', 'snapshot', 'save', path, `--data-dir=${b.dataDir}`);
      const machine = await trial.newMachine('restored');
      await trial.restore(machine, { path }, ...(trial.isEtcd ? ['--skip-hash-check'] : []));
      trial.start(machine);
      await trial.observe({ serving: [machine] });
    },
  },
  {
    what: 'One member starts with `--force-new-cluster` while the others run',
    async make(trial, a, b, c) {
      await trial.stop(c);
      await trial.write(a, b);
      c.flags = ['--force-new-cluster'];
      trial.start(c);
      await trial.observe({ serving: [a, b], error: /would remove members that are still running/ });
    },
  },
  ...[false, true].map(
    /** @returns {Mistake} */ (isShared) => ({
      what: `All members start together, and ${isShared ? 'each' : 'one that lagged'} has \`--force-new-cluster\``,
      async make(trial, a, b, c) {
        if (!isShared) await trial.stop(c);
        await trial.write(a, b);
        await trial.kill(a, b, c);
        for (const member of isShared ? [a, b, c] : [c]) member.flags = ['--force-new-cluster'];
        trial.start(a, b);
        // Until they listen, nothing tells them from members that are lost.
        if (!isShared) await trial.peerPortOf(a);
        trial.start(c);
        await trial.observe({
          serving: isShared ? [] : [a, b],
          error: /that are still running|already runs this cluster/,
        });
      },
    }),
  ),
  {
    what: 'A second member has `--force-new-cluster` too, and is retried while the first restarts',
    async make(trial, a, b, c) {
      await trial.write(a, b, c);
      await trial.stop(c, b, a);
      for (const member of [a, b]) member.flags = ['--force-new-cluster'];
      trial.start(a);
      await trial.write(a);
      trial.start(b);
      await trial.observe({ serving: [a], error: /already runs this cluster without/ });
      await trial.kill(a, b);
      trial.start(b);
      await trial.observe({ error: /already runs this cluster without/ });
      // Without the flag, it could make a quorum with the third member.
      await trial.kill(b);
      b.flags = [];
      trial.start(b, c);
      await trial.observe({ error: /already runs this cluster without/ });
    },
  },
  {
    what: '`--force-new-cluster` stays set while the cluster grows again, and that member is the first after an outage',
    size: 1,
    async make(trial, a) {
      a.flags = ['--force-new-cluster'];
      // The flag does no harm as long as the member is alone.
      for (let i = 0; i < 2; i++) {
        await trial.stop(a);
        trial.start(a);
        await trial.write(a);
      }
      const others = [];
      for (const name of ['m2', 'm3']) {
        const added = await trial.add(a, name);
        trial.start(added);
        await trial.write(added);
        others.push(added);
      }
      await trial.kill(a);
      await trial.write(...others);
      await trial.kill(...others);
      trial.start(a);
      await trial.observe({ error: /was also set at the last start/ });
      await trial.kill(a);
      a.flags = [];
      trial.start(a, ...others);
      await trial.observe({ serving: [a, ...others] });
      // After a start without the flag, it works again.
      await trial.write(a);
      await trial.kill(a, ...others);
      a.flags = ['--force-new-cluster'];
      trial.start(a);
      await trial.observe({ serving: [a] });
    },
  },
];
