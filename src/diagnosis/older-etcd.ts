/**
 * Patch releases of etcd that apply some entries differently from later ones, and so from Quorate. Members that disagree
 * on an entry have different data from then on. Source: etcd's changelogs.
 */
import { type Finding, risky } from './finding.js';
import { type ClusterState, namesOf } from './state.js';

/** For each change, the first patch release that has it, by minor version. */
const firstPatches = {
  /** Permissions are checked in nested transactions, and for the lease and `prev_kv` of a put in a transaction. */
  txnPermissions: { 5: 30, 6: 11 },
  /** Updating the peer URLs of a learner does not promote it. */
  learnerUpdate: { 5: 31, 6: 12 },
  /** The alarm NOSPACE rejects puts in nested transactions. */
  nestedTxnCost: { 5: 33, 6: 14, 7: 1 },
} as const;

export type EtcdChange = keyof typeof firstPatches;

/** Returns the release to upgrade to if a server of this version lacks the change. */
export function requiredUpgradeFor(change: EtcdChange, version = ''): string | undefined {
  const [, minor, patch] = (/^3\.(\d+)\.(\d+)/.exec(version) ?? []).map(Number);
  if (minor === undefined || patch === undefined) return undefined;
  const patches: Readonly<Record<number, number>> = firstPatches[change];
  // Quorate shares a cluster with no etcd before 3.5.
  const series = Math.max(minor, 5);
  const first = patches[series];
  return first !== undefined && (minor < series || patch < first) ? `3.${series}.${first}` : undefined;
}

type Versioned = { readonly name: string; readonly version?: string | undefined };

/** The names of the members that lack the change, and the releases that they need. Undefined if there are none. */
export function membersWithout(
  change: EtcdChange,
  members: readonly Versioned[],
): { name: string; version: string } | undefined {
  const older = members.filter(({ version }) => requiredUpgradeFor(change, version) !== undefined);
  const releases = new Set(older.map(({ version }) => requiredUpgradeFor(change, version)));
  return older.length === 0 ? undefined : { name: namesOf(older), version: [...releases].sort().join(' / ') };
}

export function olderEtcdFindings({ members, hasAuth }: ClusterState): Finding[] {
  const older = hasAuth === true ? membersWithout('txnPermissions', members) : undefined;
  return older === undefined ? [] : [risky('olderEtcd', older)];
}
