/**
 * The version of a cluster, which all its members support. The leader decides it from the versions of the servers.
 *
 *     nothing decided, some unknown -> 3.0.0
 *     all respond                   -> the lowest major.minor among them, but never lower than before
 *     an older version is decided   -> it stays until an operator finalizes the migration, to allow a rollback
 *     a downgrade is enabled        -> its target, exactly one minor version lower
 *     a downgrade is canceled       -> the version before the downgrade, if all servers support it
 */
import { apiVersion, joinableVersionMin, minClusterVersion } from '../base/version.js';
import type { Downgrade } from './store.js';

export interface Version {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
}

/** Parses `3.7.1` or `3.7.0-rc.1`. Returns undefined where semver rejects the text. */
export function parseVersion(text: string): Version | undefined {
  const match = /^(\d+)\.(\d+)\.(\d+)(?:[-+].*)?$/.exec(text);
  if (match === null) return undefined;
  const [, major, minor, patch] = match;
  return { major: Number(major), minor: Number(minor), patch: Number(patch) };
}

export function compareVersions(a: Version, b: Version): number {
  return a.major - b.major || a.minor - b.minor || a.patch - b.patch;
}

/** Returns the cluster version for a server version. Cluster versions have no patch level. */
export const minorOf = ({ major, minor }: Version): Version => ({ major, minor, patch: 0 });
export const versionText = ({ major, minor, patch }: Version): string => `${major}.${minor}.${patch}`;
/** Formats a cluster version as etcd does: `3.7.0` -> `3.7`. */
export const shortVersion = (text: string): string => text.split('.').slice(0, 2).join('.');

/** The only version to which a cluster of `version` can be downgraded. */
export const downgradeTarget = ({ major, minor }: Version): Version => ({ major, minor: minor - 1, patch: 0 });

export interface VersionState {
  /** Undefined until the first leader has decided it. */
  readonly cluster: string | undefined;
  /** The version that each server reports, or undefined for a server that did not respond. */
  readonly servers: readonly (string | undefined)[];
  readonly downgrade: Downgrade;
  /** True if an operator has finalized the migration, which allows the upgrade. etcd would upgrade automatically. */
  readonly isFinal?: boolean;
}

/** A Quorate-only action of the `Downgrade` RPC that finalizes a migration. etcd rejects it as an unknown method. */
export const finalizeAction: number = 100;

export type Decision =
  | { readonly kind: 'keep' }
  | { readonly kind: 'set'; readonly version: string }
  /** The enabled downgrade is not possible. */
  | {
      readonly kind: 'impossible';
      readonly from: 'cluster-version' | 'minimal-server-version';
      readonly version: string;
    };

export function decideClusterVersion({ cluster, servers, downgrade, isFinal = false }: VersionState): Decision {
  const lowest = lowestOf(servers);
  const current = parseVersion(cluster ?? '');
  if (current === undefined) {
    return { kind: 'set', version: lowest === undefined ? minClusterVersion : versionText(minorOf(lowest)) };
  }
  if (lowest === undefined) return { kind: 'keep' };
  if (downgrade.enabled) return decideDowngrade(current, lowest, downgrade.targetVersion);
  const canUpgrade = current.major === lowest.major && current.minor < lowest.minor;
  if (!canUpgrade) return { kind: 'keep' };
  if (isFinal || cluster === minClusterVersion) return { kind: 'set', version: versionText(minorOf(lowest)) };
  // Raise versions below 3.5 at once: rollback to 3.4 is unsupported, and new members could not join.
  return current.minor < 5 ? { kind: 'set', version: joinableVersionMin } : { kind: 'keep' };
}

function decideDowngrade(current: Version, lowest: Version, targetText: string): Decision {
  const target = parseVersion(targetText);
  const isTarget = (version: Version) => target !== undefined && compareVersions(version, target) === 0;
  if (isTarget(current)) return { kind: 'keep' };
  if (!isTarget(downgradeTarget(current)))
    return { kind: 'impossible', from: 'cluster-version', version: versionText(current) };
  if (isTarget(downgradeTarget(lowest))) return { kind: 'set', version: targetText };
  return { kind: 'impossible', from: 'minimal-server-version', version: versionText(lowest) };
}

/** Whether a downgrade to `target` can ever begin: a server that responded is at most one minor version above it. */
export function canDowngrade(servers: VersionState['servers'], target: Version): boolean {
  const lowest = lowestOf(servers.filter((server) => server !== undefined));
  return lowest !== undefined && compareVersions(downgradeTarget(lowest), target) <= 0;
}

/**
 * Restores the cluster version after a downgrade to `targetText` was canceled. Raises it by exactly one minor version,
 * because only an operator may finalize a migration. Keeps it if a server is unresponsive or already downgraded.
 */
export function afterCanceledDowngrade({ cluster, servers, downgrade }: VersionState, targetText: string): Decision {
  const [lowest, target] = [lowestOf(servers), parseVersion(targetText)];
  if (downgrade.enabled || cluster !== targetText || lowest === undefined || target === undefined)
    return { kind: 'keep' };
  const before = { ...target, minor: target.minor + 1 };
  return compareVersions(before, lowest) <= 0 ? { kind: 'set', version: versionText(before) } : { kind: 'keep' };
}

/** The version of an older etcd that the cluster keeps until the migration is finalized, such as `3.5`. */
export function unfinalizedVersion(
  cluster: string | undefined,
  downgrade: Pick<Downgrade, 'enabled'> | undefined,
): string | undefined {
  if (cluster === undefined || cluster === minClusterVersion || downgrade?.enabled === true) return undefined;
  const [current, own] = [parseVersion(cluster), parseVersion(apiVersion)];
  return current && own && compareVersions(current, minorOf(own)) < 0 ? shortVersion(cluster) : undefined;
}

/** Returns undefined if any of the versions is unknown. */
function lowestOf(servers: readonly (string | undefined)[]): Version | undefined {
  let lowest: Version | undefined;
  for (const text of servers) {
    const version = parseVersion(text ?? '');
    if (version === undefined) return undefined;
    if (lowest === undefined || compareVersions(version, lowest) < 0) lowest = version;
  }
  return lowest;
}

/** Whether all servers run the target version of a downgrade, which completes it. */
export function isDowngradeComplete(servers: readonly (string | undefined)[], target: string): boolean {
  const targetVersion = parseVersion(target);
  if (targetVersion === undefined) return false;
  return servers.every((text) => {
    const version = parseVersion(text ?? '');
    return version !== undefined && compareVersions(minorOf(version), minorOf(targetVersion)) === 0;
  });
}
