/**
 * Compares two responses to the same request.
 *
 * Only four things may differ: the raft term, which is higher on a member that was started more often; the remaining
 * time of a lease; the leases in a keys-only range; and the order of items where etcd does not guarantee one.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { compareBytes } from '../../../../dist/base/bytes.js';
import { KV, Lease } from '../../../../dist/gen/etcdserverpb/rpc_pb.js';
import { KeyValueSchema } from '../../../../dist/gen/mvccpb/kv_pb.js';
import { dropLeasesOfRange, dropLeasesOfTxn } from '../../../../dist/server/fixtures/keys-only.js';

const equalBytes = (a, b) => Buffer.compare(a, b) === 0;

/** Describes the difference, or returns undefined if there is none. */
export function difference(method, request, [etcd, quorate]) {
  if (etcd.code !== quorate.code || etcd.text !== quorate.text)
    return `the call ends with ${endOf(etcd)}, but here with ${endOf(quorate)}`;
  if (equalBytes(etcd.bytes, quorate.bytes)) return undefined;
  const [first, second] = [etcd, quorate].map(({ bytes }) => settled(method, request, bytes));
  if (equalBytes(toBinary(method.output, first), toBinary(method.output, second))) return undefined;
  return firstDifference(first, second, method.output.name) ?? 'its bytes';
}

const endOf = ({ code, text }) => `${code} ${text}`;

function settled(method, request, bytes) {
  const message = fromBinary(method.output, bytes);
  if (message.header) message.header.raftTerm = 0n;
  if (method === Lease.method.leaseLeases) message.leases.sort((a, b) => Number(a.ID - b.ID));
  if (method === Lease.method.leaseTimeToLive) {
    if (message.TTL > 0n) message.TTL = 1n;
    message.keys.sort(compareBytes);
  }
  if (method === KV.method.range) dropLeasesOfRange(request, message);
  if (method === KV.method.txn) dropLeasesOfTxn(request, message);
  if (method === KV.method.range && request.sortTarget > 0) settleTies(message, ranks[request.sortTarget]);
  return message;
}

const ranks = [
  undefined,
  (kv) => kv.version,
  (kv) => kv.createRevision,
  (kv) => kv.modRevision,
  (kv) => Buffer.from(kv.value).toString('latin1'),
];

/** etcd's sort is not stable. Items of equal rank come in any order, and a limit may cut off any of them. */
function settleTies(message, rankOf) {
  const { kvs, more } = message;
  for (let from = 0, to = 1; to <= kvs.length; to++) {
    if (to < kvs.length && rankOf(kvs[to]) === rankOf(kvs[from])) continue;
    const alike = kvs.slice(from, to).sort((a, b) => compareBytes(a.key, b.key));
    const settled = more && to === kvs.length ? alike.map(() => create(KeyValueSchema)) : alike;
    kvs.splice(from, alike.length, ...settled);
    from = to;
  }
}

/** Returns the path to the first value that differs, and both values. */
export function firstDifference(a, b, path) {
  const deeper = typeof a === 'object' && typeof b === 'object' && a !== null && b !== null;
  const equal = deeper && a instanceof Uint8Array ? equalBytes(a, b) : a === b;
  if (!deeper || a instanceof Uint8Array) return equal ? undefined : `${path}: ${shown(a)}, ${shown(b)}`;
  for (const name of new Set([...Object.keys(a), ...Object.keys(b)])) {
    const found = firstDifference(a[name], b[name], Array.isArray(a) ? `${path}[${name}]` : `${path}.${name}`);
    if (found !== undefined) return found;
  }
  return undefined;
}

const shownMax = 1500;

/** Formats a message or a part of it for people: keys and values as text, long ones shortened. */
export function shown(value) {
  const text = JSON.stringify(value, (name, part) => {
    if (name === '$typeName') return undefined;
    if (typeof part === 'bigint') return Number(part);
    return part instanceof Uint8Array ? bytesShown(part) : part;
  });
  return text === undefined || text.length <= shownMax ? String(text) : `${text.slice(0, shownMax)}...`;
}

function bytesShown(bytes) {
  const text = Buffer.from(bytes.subarray(0, 120)).toString('latin1');
  return bytes.length <= 120
    ? text
    : `${text}... (${bytes.length} bytes, ${Buffer.from(bytes).toString('base64').slice(-12)})`;
}
