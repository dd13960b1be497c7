/** The `fields` output format: one `"Name" : value` line per field, which is easy to parse with `awk`. */

import { idToHex, idToPaddedHex } from '../../base/ids.js';
import { quote, quoteBytes } from '../../base/text/go-text.js';
import type { KeyValue, ResponseHeader } from '../../gen/api.js';

export const field = (name: string, value: string | number | bigint | boolean): string => `"${name}" : ${value}\n`;
export const textField = (name: string, value: string | Uint8Array): string =>
  field(name, typeof value === 'string' ? quote(value) : quoteBytes(value));

export const idField = (name: string, id: bigint, isHex: boolean): string => field(name, isHex ? idToHex(id) : id);

/** Formats a lease ID. In hex, it is padded to 16 digits. */
export const leaseField = (name: string, id: bigint, isHex: boolean): string => field(name, isHex ? hex16(id) : id);

export const hex16 = idToPaddedHex;

export function headerFields(header: ResponseHeader | undefined, isHex: boolean): string {
  const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = header ?? {};
  const ids = idField('ClusterID', clusterId, isHex) + idField('MemberID', memberId, isHex);
  // Responses that do not involve keys may have no revision.
  return ids + (revision > 0 ? field('Revision', revision) : '') + field('RaftTerm', raftTerm);
}

/** Formats a key-value pair. `prefix` is `Prev` for a previous value. */
export function pairFields(prefix: '' | 'Prev', pair: KeyValue, isHex: boolean): string {
  return [
    textField(`${prefix}Key`, pair.key),
    field(`${prefix}CreateRevision`, pair.createRevision),
    field(`${prefix}ModRevision`, pair.modRevision),
    field(`${prefix}Version`, pair.version),
    textField(`${prefix}Value`, pair.value),
    leaseField(`${prefix}Lease`, pair.lease, isHex),
  ].join('');
}
