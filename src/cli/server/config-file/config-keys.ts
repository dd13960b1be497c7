/** The keys of the configuration file, as Go's JSON decoder matches them with the fields of etcd's structs. */
import { isTable, type Table } from './yaml-values.js';

/** Go also takes the long s for an s. */
export const folded = (key: string): string => key.toLowerCase().replaceAll('ſ', 's');

/**
 * The value of a key, in any case. Go reads the spellings in sorted order: a later one replaces an earlier one, but adds
 * to it if both are tables.
 */
export function inAnyCase(table: Table, key: string): unknown {
  const spellings = Object.keys(table).filter((name) => folded(name) === key);
  return spellings.sort().reduce<unknown>((earlier, name) => overlaid(earlier, table[name]), undefined);
}

function overlaid(earlier: unknown, later: unknown): unknown {
  // Null empties a list, and leaves other values as they are.
  if (later === null) return Array.isArray(earlier) ? null : (earlier ?? null);
  if (!isTable(earlier) || !isTable(later)) return later ?? earlier;
  const keys = [...Object.keys(earlier), ...Object.keys(later)].map(folded);
  return Object.fromEntries(keys.map((key) => [key, overlaid(inAnyCase(earlier, key), inAnyCase(later, key))]));
}

/** Fields without a documented key, which a file can set by their names in Go. It is etcd's only way to name these lists. */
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
/** The other such fields that have an effect in etcd. Most of them limit who may connect, so none is just ignored. */
const refusedFields: readonly string[] = [
  ...tlsFields.flatMap((field) => [`ClientTLSInfo.${field}`, `PeerTLSInfo.${field}`]),
  ...urlFields.map((field) => `${field}Urls`),
  // The names of the first four in etcd 3.4.
  ...['LPUrls', 'LCUrls', 'APUrls', 'ACUrls'],
  'HostWhitelist',
];

/** Returns those of them that the file sets. */
export function unsupportedFields(root: Table): readonly string[] {
  const valueAt = (path: string) =>
    path.split('.').reduce<unknown>((value, key) => (isTable(value) ? inAnyCase(value, folded(key)) : undefined), root);
  return refusedFields.filter((path) => isSet(valueAt(path)));
}

const isSet = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value);
