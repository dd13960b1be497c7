/** Matches configuration keys to etcd's struct fields in the same way as Go's JSON decoder. */
import { isTable, type Table } from './yaml-values.js';

/** Case-folds a key as Go does, which includes mapping the long s (ſ) to s. */
export const foldCase = (key: string): string => key.toLowerCase().replaceAll('ſ', 's');

/**
 * Looks up a key case-insensitively. As in Go, duplicate spellings apply in sorted order: later values win, and tables
 * are merged.
 */
export function getIgnoringCase(table: Table, key: string): unknown {
  const spellings = Object.keys(table).filter((name) => foldCase(name) === key);
  return spellings.sort().reduce<unknown>((earlier, name) => overlay(earlier, table[name]), undefined);
}

function overlay(earlier: unknown, later: unknown): unknown {
  // Null empties a list, and leaves other values as they are.
  if (later === null) return Array.isArray(earlier) ? null : (earlier ?? null);
  if (!isTable(earlier) || !isTable(later)) return later ?? earlier;
  const keys = [...Object.keys(earlier), ...Object.keys(later)].map(foldCase);
  return Object.fromEntries(
    keys.map((key) => [key, overlay(getIgnoringCase(earlier, key), getIgnoringCase(later, key))]),
  );
}

/** Options that etcd's configuration file can set only by their Go field names. */
export const goFieldKeys: Readonly<Record<string, string>> = {
  'client-transport-security.crl-file': 'clienttlsinfo.crlfile',
  'peer-transport-security.crl-file': 'peertlsinfo.crlfile',
};

const tlsFields = ['AllowedCN', 'AllowedHostname', 'CipherSuites', 'EmptyCN', 'InsecureSkipVerify', 'ServerName'];
const urlFields = [
  'ListenPeer',
  'ListenClient',
  'ListenClientHttp',
  'ListenMetrics',
  'AdvertisePeer',
  'AdvertiseClient',
];
/** Go field names that work in etcd but not here. Most restrict access, so they are rejected rather than ignored. */
const rejectedFields: readonly string[] = [
  ...tlsFields.flatMap((field) => [`ClientTLSInfo.${field}`, `PeerTLSInfo.${field}`]),
  ...urlFields.map((field) => `${field}Urls`),
  // etcd 3.4's names for the listen and advertise URL fields.
  ...['LPUrls', 'LCUrls', 'APUrls', 'ACUrls'],
  'HostWhitelist',
];

/** Returns the unsupported Go fields that the file sets. */
export function unsupportedFields(root: Table): readonly string[] {
  const valueAt = (path: string) =>
    path
      .split('.')
      .reduce<unknown>((value, key) => (isTable(value) ? getIgnoringCase(value, foldCase(key)) : undefined), root);
  return rejectedFields.filter((path) => isSet(valueAt(path)));
}

const isSet = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value);
