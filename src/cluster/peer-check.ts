/** Checks, by the headers that a peer sends, whether it belongs to this cluster and runs a compatible version. */
import type { FieldValue } from '../base/logger.js';
import { apiVersion, minClusterVersion } from '../base/version.js';

export interface PeerHeaders {
  /** Empty if the header is missing, as in etcd 2.0. */
  readonly serverVersion: string;
  readonly minClusterVersion: string;
  /** In hex. */
  readonly clusterId: string;
  readonly from: string;
  readonly ownClusterId: string;
}

/** The text to send to the peer, and the message and fields to log. */
export interface Incompatibility {
  readonly text: 'incompatible version' | 'cluster ID mismatch';
  readonly msg: string;
  readonly fields: { readonly [key: string]: FieldValue };
}

export function checkPeer(headers: PeerHeaders): Incompatibility | undefined {
  const server = headers.serverVersion || '2.0.0';
  const minimum = headers.minClusterVersion || '2.0.0';
  const fields = {
    'local-member-cluster-id': headers.ownClusterId,
    'local-member-server-version': apiVersion,
    'local-member-server-minimum-cluster-version': minClusterVersion,
    'remote-peer-server-name': headers.from,
    'remote-peer-server-version': server,
    'remote-peer-server-minimum-cluster-version': minimum,
  };
  const versionError = checkVersion(headers.from, server, minimum);
  if (versionError !== undefined) {
    const msg = 'failed version compatibility check';
    return { text: 'incompatible version', msg, fields: { ...fields, error: versionError } };
  }
  if (headers.clusterId === headers.ownClusterId) return undefined;
  const msg = 'request cluster ID mismatch';
  return { text: 'cluster ID mismatch', msg, fields: { ...fields, 'remote-peer-cluster-id': headers.clusterId } };
}

function checkVersion(from: string, server: string, minimum: string): string | undefined {
  const detail = `remote[${from}]=${server}, local=${apiVersion}`;
  const [remote, required] = [majorMinorKey(server), majorMinorKey(minimum)];
  if (remote === undefined || required === undefined) return `remote version is no version: ${detail}`;
  if (remote < (majorMinorKey(minClusterVersion) ?? 0)) return `remote version is too low: ${detail}`;
  return required > (majorMinorKey(apiVersion) ?? 0) ? `local version is too low: ${detail}` : undefined;
}

/** Returns major and minor version as one number that sorts in the same order. */
function majorMinorKey(version: string): number | undefined {
  const parts = /^(\d{1,6})\.(\d{1,6})\.\d+(?:[-+].*)?$/.exec(version);
  return parts === null ? undefined : Number(parts[1]) * 1_000_000 + Number(parts[2]);
}
