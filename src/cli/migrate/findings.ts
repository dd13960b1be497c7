/** The findings of `migrate check`, and the checks that apply to both running clusters and stopped members. */

import { quotaAdvice } from '../../apply/quota.js';
import { idToHex } from '../../base/ids.js';
import { printBytes } from '../../base/text/go-text.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { joinableVersionMin } from '../../base/version.js';
import { compareVersions, parseVersion, shortVersion } from '../../cluster/version.js';
import { keyBytesMax } from '../../formats/bolt/format.js';
import { grantedBytesMax } from '../../rpc/auth-limits.js';

export interface Finding {
  /** An `obstacle` blocks the migration. `unchecked` means that a check could not run. */
  readonly level: 'obstacle' | 'unchecked' | 'note';
  readonly text: string;
  /** Suggested commands or actions, one per line. */
  readonly remedy: readonly string[];
}

const findingOf =
  (level: Finding['level']) =>
  (text: string, ...remedy: string[]): Finding => ({ level, text, remedy });

export const obstacle = findingOf('obstacle');
export const unchecked = findingOf('unchecked');
export const note = findingOf('note');

export interface MigratingMember {
  readonly id: bigint;
  /** The member's name, or its ID if it has no name yet. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly isLeader: boolean;
  /** Whether the member is known to run Quorate. Do not rename: it appears in the JSON output. */
  readonly isMoved: boolean;
}

export interface Cluster {
  readonly members: readonly MigratingMember[];
  /** The cluster version, such as `3.5.0`, or undefined if it has not been decided yet. */
  readonly version: string | undefined;
  readonly hasV2Data: boolean;
  /** The target version of a downgrade in progress. */
  readonly downgradeTo: string | undefined;
  /** The stopped member whose files were read, if any. */
  readonly stopped?: { readonly name: string; readonly dataDir: string };
}

export interface CheckResult {
  /** Undefined if the cluster could not be examined. */
  readonly cluster: Cluster | undefined;
  readonly findings: readonly Finding[];
}

export function isOlder(version: string | undefined, than: string): boolean {
  const [a, b] = [parseVersion(version ?? ''), parseVersion(than)];
  return a !== undefined && b !== undefined && compareVersions(a, b) < 0;
}

/** Whether etcd must be upgraded first. etcd 3.4 crash-loops on log entries from a later version. */
export const needsUpgrade = ({ version, members }: Cluster): boolean =>
  members.length > 1 && isOlder(version, joinableVersionMin);

/** The member's flags that affect the conversion on first start, or undefined if they are unknown. */
type Flags = { readonly servesV2: boolean; readonly forceNewCluster: boolean } | undefined;

export function clusterFindings(cluster: Cluster, flags: Flags): Finding[] {
  const { members, version = '', downgradeTo } = cluster;
  if (members.every(({ isMoved }) => isMoved)) return [];
  const findings: Finding[] = [];
  // A cluster with v2 data migrates through a single member, so it never runs mixed versions.
  if (needsUpgrade(cluster) && !cluster.hasV2Data && flags?.forceNewCluster !== true) {
    const text = `The cluster has version ${shortVersion(version)}, whose members would crash if a Quorate member joined.`;
    findings.push(obstacle(text, `Upgrade all members to etcd ${shortVersion(joinableVersionMin)} first.`));
  }
  if (downgradeTo !== undefined) {
    const text = `A downgrade to ${shortVersion(downgradeTo)} is in progress.`;
    findings.push(obstacle(text, 'Finish it, or cancel it: quoratectl downgrade cancel'));
  }
  for (const { name, id } of members.filter(({ isLearner }) => isLearner)) {
    const text = `${name} is a learner. It can migrate in place, but no other learner can be added unless --max-learners allows it.`;
    findings.push(
      note(
        text,
        `To promote it, unless it is a read replica: ${shellCommand('quoratectl member promote', idToHex(id))}`,
      ),
    );
  }
  if (flags?.forceNewCluster === true && members.length > 1)
    findings.push(note('--force-new-cluster is set, so the member would drop all others from its cluster.'));
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  if (voters <= 2 && !cluster.hasV2Data && !isOlder(version, joinableVersionMin)) {
    const text = `With ${voters === 1 ? 'one voter' : 'two voters'}, the cluster is unavailable while a voter restarts.`;
    findings.push(note(text, 'To avoid that, use live replacement: see docs/how-to/moving.md'));
  }
  return findings;
}

/** Checks whether v2 data can be migrated. If the flags are unknown, `--enable-v2` is assumed to stay set. */
export function v2Findings({ hasV2Data, members }: Cluster, flags: Flags): Finding[] {
  if (!hasV2Data) return [];
  const found = 'The cluster has v2 keys or users';
  const discardRemedy = 'To discard them, migrate by restoring a snapshot, which omits v2 data.';
  if (members.length > 1 && flags?.forceNewCluster !== true) {
    const text = `${found}, which only a single-member cluster can carry over.`;
    return [obstacle(text, 'The members cannot migrate one by one. The steps below stop the cluster.', discardRemedy)];
  }
  if (flags?.servesV2 === false)
    return [obstacle(`${found}, and --enable-v2 is not set.`, 'Add --enable-v2 to carry them over.', discardRemedy)];
  return [note(`${found}. Starting with --enable-v2 carries them over, but they cannot be exported back to etcd.`)];
}

type ListedMember = { readonly name: string; readonly peerUrls: readonly string[]; readonly isLearner: boolean };

/** Compares the members with `expected`, which has the form of `--initial-cluster`. */
export function membershipFindings(members: readonly ListedMember[], expected: string): Finding[] {
  const planned = expected.split(',');
  const found = members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`));
  const remedy = 'Remove a stale member, or correct its peer URL: see docs/how-to/members.md';
  return [
    ...found
      .filter((each) => !planned.includes(each))
      .map((each) => obstacle(`The member ${each} is not expected.`, remedy)),
    ...planned.filter((each) => !found.includes(each)).map((each) => obstacle(`The cluster has no member ${each}.`)),
    ...members
      .filter(({ isLearner }) => isLearner)
      .map(({ name }) => obstacle(`${name} is a learner: promote it first.`)),
  ];
}

const quotaWarnFraction = 0.8;

export function quotaFindings(name: string, usedBytes: number, quotaBytes: number): Finding[] {
  const advice = quotaBytes < 0 || quotaBytes === Infinity ? quotaAdvice(1.5 * usedBytes).trim() : '';
  if (advice !== '')
    return [
      note(`${name} has no quota, and ${printBytes(usedBytes)} in use. etcd enforces a quota by default.`, advice),
    ];
  if (quotaBytes <= 0 || usedBytes < quotaBytes * quotaWarnFraction) return [];
  const text = `The database of ${name} has ${printBytes(usedBytes)} in use, and its quota is ${printBytes(quotaBytes)}.`;
  const remedy = 'Compact the history, delete keys, or raise --quota-backend-bytes on all members.';
  return [(usedBytes >= quotaBytes ? obstacle : note)(text, remedy)];
}

export interface UserOrRole {
  readonly kind: 'user' | 'role';
  readonly name: string;
  /** The total size of a role's permissions, or of a user's role names. */
  readonly grantedBytes: number;
}

const nameCharsMax = 40;

/** Reports a user or role that exceeds our size limits. It keeps working, so it does not block the migration. */
export function accountFindings({ kind, name, grantedBytes }: UserOrRole): Finding[] {
  const who = `The ${kind} ${name.length > nameCharsMax ? `${name.slice(0, nameCharsMax)}...` : name}`;
  const findings: Finding[] = [];
  if (Buffer.byteLength(name) > keyBytesMax)
    findings.push(note(`${who} has a name of more than ${keyBytesMax} bytes, so it cannot be migrated back to etcd.`));
  if (grantedBytes > grantedBytesMax)
    findings.push(note(`${who} has ${printBytes(grantedBytes)} of grants. They keep working, but none can be added.`));
  return findings;
}
