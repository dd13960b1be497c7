// @ts-check
/** Makes a member of a loaded cluster fall behind the leader's log, so that it needs a snapshot. */
import { setTimeout as sleep } from 'node:timers/promises';

/** @import { LoadedCluster } from './loaded-cluster.js' */
/** @import { Node } from './node.js' */
/** @typedef {{ victim: Node, sender: Node, signal: NodeJS.Signals }} Roles */

const [snapshotCount, catchUpEntries] = [100, 50];
export const snapshotFlags = [`--snapshot-count=${snapshotCount}`, `--snapshot-catchup-entries=${catchUpEntries}`];
/**
 * Enough for a leader of either kind to have dropped the entries that the member lacks. Go checks every hundred entries.
 * Quorate keeps four times as many for a follower that was recently within reach.
 */
const behind = BigInt(snapshotCount + 4 * catchUpEntries + 400);
/** How long a leader keeps its log after it has sent a snapshot. */
const keepsLogMs = 31_000;
const absencesMax = 3;

/**
 * Insists on a snapshot. The sender may be keeping its log for another member, so the victim may be stopped again.
 *
 * @param {LoadedCluster} cluster
 * @param {Roles} roles
 */
export function needSnapshot(cluster, roles) {
  return cluster.exclusively(async () => {
    for (let i = 0; i < absencesMax; i++) if (await fallBehind(cluster, roles)) return;
    cluster.problems.push(`${roles.victim} came back ${absencesMax} times without a snapshot from ${roles.sender}`);
  });
}

/**
 * Tries once and accepts either result. Does nothing while the sender is known to keep its log.
 *
 * @param {LoadedCluster} cluster
 * @param {Roles} roles
 */
export function mayNeedSnapshot(cluster, roles) {
  return cluster.exclusively(async () => {
    if (roles.sender.keepsLogTillMs <= performance.now()) await fallBehind(cluster, roles);
  });
}

/**
 * Resolves to whether the victim has received a snapshot.
 *
 * @param {LoadedCluster} cluster
 * @param {Roles} roles
 */
async function fallBehind(cluster, { victim, sender, signal }) {
  await cluster.moveLeader(sender);
  await sleep(Math.max(0, sender.keepsLogTillMs - performance.now()));
  await cluster.stop(victim, signal);
  // The victim may have received entries until it ended.
  const { raftAppliedIndex } = await cluster.waitFor(`the status of ${sender}`, () => sender.status());
  await cluster.waitFor(`${sender} to move on`, async () => {
    return ((await sender.status())?.raftAppliedIndex ?? 0n) > raftAppliedIndex + behind;
  });
  await cluster.restart(victim);
  const received = await cluster.waitFor(`the metrics of ${victim}`, () => victim.member.snapshotsReceived());
  sender.keepsLogTillMs = performance.now() + keepsLogMs;
  if (received > 0) cluster.count(`snapshots from ${sender.program} to ${victim.program}`);
  cluster.say(`${victim} is back, with ${received} snapshots from ${sender}`);
  return received > 0;
}
