/** Builds the migration steps for a cluster. `docs/how-to/moving.md` explains them and the alternatives. */

import { join } from 'node:path';
import { shellCommand } from '../../base/text/shell-word.js';
import { apiVersion, joinableVersionMin } from '../../base/version.js';
import { shortVersion, unfinalizedVersion } from '../../cluster/version.js';
import { type Cluster, isOlder, type MigratingMember, needsUpgrade } from './findings.js';

/** An instruction, followed by its commands. */
export type Step = readonly [text: string, ...commands: string[]];

export function stepsFor(cluster: Cluster): readonly Step[] {
  const pending = cluster.members.filter(({ isMoved }) => !isMoved);
  if (pending.length === 0) return finalSteps(cluster);
  if (needsUpgrade(cluster) && !cluster.hasV2Data)
    return [[`Upgrade all members to etcd ${shortVersion(joinableVersionMin)}, and run this check again.`]];
  const moves =
    cluster.hasV2Data && cluster.members.length > 1 ? singleMemberSteps(cluster) : inPlaceSteps(cluster, pending);
  return [backupStep(cluster), ...moves, ...finalSteps(cluster)];
}

function backupStep({ stopped, hasV2Data }: Cluster): Step {
  const text = hasV2Data ? 'Take a backup. It will not include the v2 keys:' : 'Take a backup:';
  return stopped === undefined
    ? [text, 'quoratectl snapshot save before-move.db']
    : [text, shellCommand('quorateutl snapshot save before-move.db', { 'data-dir': stopped.dataDir })];
}

const healthCommand = 'quoratectl endpoint health --cluster';

/** Returns the steps of a rolling in-place migration. The leader goes last, so that there is only one election. */
function inPlaceSteps({ stopped, hasV2Data, members }: Cluster, pending: readonly MigratingMember[]): Step[] {
  const start = `start quorate with the same flags${hasV2Data ? ', including --enable-v2' : ''}`;
  const rank = ({ name, isLeader, isLearner }: MigratingMember) =>
    name === stopped?.name ? 0 : isLearner ? 1 : isLeader ? 3 : 2;
  // A learner never reports itself healthy.
  const wait = members.some(({ isLearner }) => isLearner) ? 'quoratectl doctor' : healthCommand;
  return pending
    .toSorted((a, b) => rank(a) - rank(b))
    .map(({ name, isLeader }) => {
      const isStopped = name === stopped?.name;
      const role = isLeader && members.length > 1 ? ', the leader' : '';
      // A stopped member's files do not say which program the others run.
      const condition = stopped === undefined || isStopped ? '' : ', unless it runs Quorate already';
      const action = isStopped ? start : `stop etcd, and ${start}`;
      const placeholder = isStopped ? ', where URL is the client URL of a running member' : '';
      return [`On ${name}${role}${condition}: ${action}. Wait until this succeeds${placeholder}:`, wait];
    });
}

function singleMemberSteps({ members, stopped }: Cluster): Step[] {
  const first = stopped?.name ?? (members.find(({ isLeader }) => isLeader) ?? members[0])?.name;
  const others = members.filter(({ name }) => name !== first).map(({ name }) => name);
  return [
    [`Stop the clients, and then etcd on all members. No member may have a higher raft index than ${first}.`],
    [`On ${first}: start quorate with the same flags, plus --enable-v2 and, for this start only, --force-new-cluster.`],
    [
      `Add ${others.join(', ')} again, one by one, with empty data directories and --enable-v2: see docs/how-to/members.md`,
    ],
  ];
}

function finalSteps({ version, stopped, members, downgradeTo }: Cluster): Step[] {
  const original = stopped === undefined ? 'member/etcd-original' : join(stopped.dataDir, 'member', 'etcd-original');
  const where = members.length > 1 ? ', on every member' : '';
  const cleanup: Step = [`When you no longer need etcd's original files, delete ${original}${where}.`];
  const heldVersion = downgradeTo === undefined ? unfinalizedVersion(version, undefined) : undefined;
  if (heldVersion === undefined) return [cleanup];
  const rollbackNote = isOlder(version, joinableVersionMin)
    ? `The only way back to etcd ${heldVersion} is its original files, which lack all later writes.`
    : `Members can go back to etcd ${heldVersion} until you finalize the migration.`;
  const finalize = `${rollbackNote} When you no longer need to roll back, raise the version to ${shortVersion(apiVersion)}:`;
  return [[finalize, 'quoratectl migrate finalize'], cleanup];
}
