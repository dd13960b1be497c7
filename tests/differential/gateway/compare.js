/** Compares two responses after removing what must differ: random ids, sizes of files, and Go's random spaces. */
import { withPlainSpaces } from '../../harness/go-text.js';

const masks = [
  // After a comma, Go's protobuf writes a space or not, depending on how it was built.
  [/("(?:[^"\\]|\\.)*")|, /g, (_, string) => string ?? ','],
  // Ids that the server draws. Those of the cluster and the member are derived from the flags, and must be equal.
  [/"(ID|lease)":"\d{16,}"/g, '"$1":"random"'],
  // For an election without a lease, etcd grants one even if the request then fails.
  [/\{"ID":"random"\},?/g, ''],
  [/,"leases":\[\]/g, ''],
  // Go lists the keys of a lease in random order.
  [/(?<="keys":\[)[^\]]*/g, (keys) => keys.split(',').sort().join()],
  [/"(dbSize|dbSizeInUse|dbSizeQuota|raftIndex|raftAppliedIndex|TTL|hash)":"?\d+"?/g, '"$1":"any"'],
  [/http:\/\/127\.0\.0\.1:\d+/g, 'http://address'],
  [/received message larger than max \(\d+/g, 'received message larger than max (any'],
];

export const masked = (body) =>
  masks.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), withPlainSpaces(body));

/** Returns what differs, or undefined. */
export function difference(etcd, quorate) {
  const [one, other] = [etcd, quorate].map(({ status, headers, body }) =>
    JSON.stringify({ status, headers, body: masked(body) }),
  );
  return one === other ? undefined : `\n    etcd:    ${one}\n    Quorate: ${other}`;
}
