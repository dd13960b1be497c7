// @ts-check
/** Volumes that are swapped, copied or shared, so that a member starts on data that is not its own. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';

/** @import { Member } from '../../harness/member.js' */
/** @import { Mistake, Trial } from './trial.js' */

const belongsToAnother = /belongs to member/;
const hasTwin = /has found another process with that ID/;

/**
 * Gives each stopped member the volume of the next one.
 *
 * @param {Trial} trial
 * @param {...Member} members
 */
function rotate(trial, ...members) {
  const copies = members.map((member) => trial.copyOf(member));
  for (const [i, member] of members.entries()) trial.replace(member, String(copies[(i + 1) % copies.length]));
}

/** @type {Mistake[]} */
export const misplaced = [
  {
    what: "Two members get each other's volumes",
    async make(trial, a, b, c) {
      await trial.stop(b, c);
      rotate(trial, b, c);
      trial.start(b, c);
      await trial.observe({ error: belongsToAnother });
      await trial.kill(b, c);
      rotate(trial, b, c);
      trial.start(b, c);
      await trial.observe({ serving: [a, b, c] });
    },
  },
  {
    what: "All members get each other's volumes",
    async make(trial, ...members) {
      await trial.kill(...members);
      rotate(trial, ...members);
      trial.start(...members);
      await trial.observe({ error: belongsToAnother });
    },
  },
  ...[false, true].map(
    /** @returns {Mistake} */ (isAlone) => ({
      what: `One member gets the volume of another cluster's sole member${isAlone ? ', and its flags list only itself' : ''}`,
      async make(trial, a, b, c) {
        const other = await trial.newMachine('default');
        trial.start(other);
        await trial.call(other, 'maintenance/status');
        await trial.stop(other, c);
        trial.replace(c, other.dataDir);
        if (isAlone) c.initialCluster = `${c.name}=${c.peerUrl}`;
        trial.start(c);
        await trial.observe({ serving: [a, b], error: /belongs to another cluster/ });
      },
    }),
  ),
  {
    what: 'One member gets the volume of its namesake in another cluster, which runs',
    async make(trial, a, b, c) {
      const others = [];
      for (const { name } of [a, b, c]) others.push(await trial.newMachine(name));
      const initialCluster = others.map((each) => each.initialCluster).join();
      for (const other of others) Object.assign(other, { initialCluster }).start();
      for (const other of others) await trial.call(other, 'kv/range', { key: 'AA==' });
      const namesake = /** @type {Member} */ (others[2]);
      await trial.stop(namesake, c);
      // Clients of this cluster do not use the other one.
      trial.cluster.members.splice(-others.length);
      trial.replace(c, namesake.dataDir);
      trial.start(c);
      await trial.observe({ serving: [a, b], error: belongsToAnother });
    },
  },
  ...[false, true].map(
    /** @returns {Mistake} */ (keepsName) => ({
      what: `A stopped member's clone runs elsewhere under ${keepsName ? 'the same' : 'another'} name, before the original returns`,
      async make(trial, a, b, c) {
        await trial.stop(c);
        const clone = await trial.newMachine(keepsName ? c.name : 'clone');
        trial.replace(clone, c.dataDir);
        trial.start(clone);
        await trial.observe({ serving: [a, b], error: belongsToAnother });
        // Only the clone can now make a quorum with `a`.
        await trial.kill(b);
        await trial.observe({});
        await trial.kill(a, clone);
        trial.start(b, c);
        await trial.observe({ serving: [b, c] });
      },
    }),
  ),
  ...[false, true].map(
    /** @returns {Mistake} */ (hasDefaults) => ({
      what: `A running member's clone starts elsewhere under the same name${hasDefaults ? ', without the `--initial-*` flags' : ''}`,
      async make(trial, a, b, c) {
        await trial.stop(c);
        const clone = await trial.newMachine(c.name);
        trial.replace(clone, c.dataDir);
        if (hasDefaults) trial.resetInitialFlags(c, clone);
        trial.start(c);
        await trial.write(c);
        trial.start(clone);
        await trial.observe({ serving: [a, b, c], error: belongsToAnother });
        await trial.kill(b, c);
        await trial.observe({});
        await trial.kill(a, clone);
        trial.start(b, c);
        await trial.observe({ serving: [b, c] });
      },
    }),
  ),
  {
    what: "A running member's clone starts elsewhere, and advertises the same peer URL",
    async make(trial, a, b, c) {
      await trial.stop(c);
      const clone = await trial.newMachine(c.name);
      trial.replace(clone, c.dataDir);
      Object.assign(clone, { peerUrl: c.peerUrl, initialCluster: c.initialCluster });
      trial.start(c);
      await trial.write(c);
      clone.start();
      await trial.observe({ serving: [a, b, c], error: hasTwin });
      // Its supervisor restarts it while the original is down.
      await trial.kill(c, clone);
      clone.start();
      await trial.observe({ serving: [a, b], error: hasTwin });
    },
  },
  {
    what: "A stopped member's clone starts elsewhere with the same peer URL, and then the original returns",
    async make(trial, a, b, c) {
      await trial.stop(c);
      const clone = await trial.newMachine(c.name);
      trial.replace(clone, c.dataDir);
      Object.assign(clone, { peerUrl: c.peerUrl, initialCluster: c.initialCluster });
      clone.start();
      await trial.write(clone);
      trial.start(c);
      if (!trial.isEtcd) await clone.process?.ended();
      await trial.observe({ serving: [a, b, c], error: hasTwin });
    },
  },
  {
    what: 'A member moves to a copy of its directory, while its old process still runs',
    async make(trial, a, b, c) {
      const { header } = await trial.call(c, 'maintenance/status');
      await trial.stop(c);
      const moved = await trial.newMachine(c.name);
      trial.replace(moved, c.dataDir);
      trial.start(c);
      await trial.call(c, 'kv/range', { key: 'AA==' });
      await trial.call(a, 'cluster/member/update', { ID: header.member_id, peerURLs: [moved.peerUrl] });
      trial.start(moved);
      if (!trial.isEtcd) await c.process?.ended();
      await trial.observe({ serving: [a, b, moved], error: hasTwin });
      await trial.kill(b, moved);
      await trial.observe({});
      await trial.kill(a, c);
      trial.start(b, moved);
      await trial.observe({ serving: [b, moved] });
    },
  },
  {
    what: "A stopped member's clone lacks the log, and starts elsewhere under another name",
    async make(trial, a, b, c) {
      await trial.stop(c);
      const clone = await trial.newMachine('clone');
      trial.replace(clone, c.dataDir);
      rmSync(join(clone.dataDir, 'member', 'wal'), { recursive: true });
      trial.start(clone);
      await trial.observe({ serving: [a, b], error: belongsToAnother });
    },
  },
  {
    what: 'A member has moved, and its old machine starts again while the new one is down',
    async make(trial, a, b, c) {
      const { header } = await trial.call(c, 'maintenance/status');
      await trial.stop(c);
      const moved = await trial.newMachine(c.name);
      trial.replace(moved, c.dataDir);
      await trial.call(a, 'cluster/member/update', { ID: header.member_id, peerURLs: [moved.peerUrl] });
      trial.start(moved);
      await trial.write(moved);
      await trial.stop(moved);
      trial.start(c);
      await trial.observe({ serving: [a, b], error: belongsToAnother });
      // Now no quorum can object, and the old machine could make one with `a`.
      await trial.kill(b, c);
      trial.start(c);
      await trial.observe({ error: belongsToAnother });
      await trial.kill(a, c);
      trial.start(b, moved);
      await trial.observe({ serving: [b, moved] });
    },
  },
  {
    what: "One member gets the volume of another cluster's sole member, while its peers are down",
    async make(trial, a, b, c) {
      const other = await trial.newMachine('default');
      trial.start(other);
      await trial.call(other, 'maintenance/status');
      await trial.stop(other);
      await trial.kill(a, b, c);
      trial.replace(c, other.dataDir);
      trial.start(c);
      await trial.observe({ error: /none of the peers in --initial-cluster/ });
      trial.start(a, b);
      await trial.observe({ serving: [a, b], error: /belongs to another cluster/ });
    },
  },
  {
    what: "One member's directory is copied to a second",
    async make(trial, a, b, c) {
      await trial.stop(b, c);
      trial.replace(c, b.dataDir);
      trial.start(c);
      await trial.observe({ error: belongsToAnother });
      await trial.kill(a, c);
      trial.start(a, b);
      await trial.observe({ serving: [a, b] });
    },
  },
  {
    what: "One member's directory is copied to both others",
    async make(trial, a, b, c) {
      await trial.kill(a, b, c);
      for (const member of [b, c]) trial.replace(member, a.dataDir);
      trial.start(a, b, c);
      await trial.observe({ error: belongsToAnother });
    },
  },
  {
    what: "A second server starts on a running member's directory",
    size: 1,
    async make(trial, a) {
      const second = await trial.newMachine(a.name);
      second.dataDir = a.dataDir;
      trial.start(second);
      await trial.observe({ serving: [a], error: /flocked by another process/ });
      await trial.kill(a, second);
      trial.start(a);
      await trial.observe({ serving: [a] });
    },
  },
  {
    what: 'A member that was removed and added again starts on its old directory',
    async make(trial, a, b, c) {
      const { header } = await trial.call(c, 'maintenance/status');
      await trial.stop(c);
      await trial.call(a, 'cluster/member/remove', { ID: header.member_id });
      await trial.call(a, 'cluster/member/add', { peerURLs: [c.peerUrl] });
      await trial.write(a, b);
      trial.cluster.join(c);
      await trial.observe({ serving: [a, b], error: /permanently removed/ });
    },
  },
  {
    what: 'A member with default flags joins a cluster that once had two learners',
    size: 1,
    async make(trial, a) {
      const limit = '--max-learners=2';
      a.flags = [limit];
      await a.restart();
      const learners = [await trial.add(a, 'm2', true), await trial.add(a, 'm3', true)];
      for (const learner of learners) {
        learner.flags = [...learner.flags, limit];
        learner.initialCluster = String(learners[1]?.initialCluster);
        trial.start(learner);
        await trial.call(learner, 'maintenance/status');
      }
      for (const { id } of learners) await trial.call(a, 'cluster/member/promote', { ID: id });
      const added = await trial.add(a, 'm4');
      trial.start(added);
      await trial.observe({ serving: trial.cluster.members });
    },
  },
];
