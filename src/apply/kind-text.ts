/**
 * Requests in protobuf's text format, as in etcd's log messages. Each is one line. A value is shown only as its size,
 * because it may be a secret.
 *
 *     key:"foo" value_size:3 lease:7
 *     compare:<target:VALUE key:"a" value_size:1> success:<request_put:<key:"a" value_size:1>> failure:<>
 */

import type { Bytes } from '../base/bytes.js';
import { idToPaddedHex } from '../base/ids.js';
import type { LeaseGrantRequest, LeaseRevokeRequest } from '../gen/etcdserverpb/rpc_pb.js';
import type { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import { type Compare, compareOperand, type RequestOp, type TxnRequest } from '../wire/messages/txn-request.js';

/** Longer texts are truncated, to keep log messages short. etcd has no limit. */
export const textLengthMax = 2000;
const nestingMax = 8;

export function compactionText({ revision, physical }: CompactionRequest): string {
  return fields(['revision', revision], ['physical', physical]);
}

export function leaseGrantText({ TTL, ID }: LeaseGrantRequest): string {
  return `ttl:${TTL}-second id:${idToPaddedHex(ID)}`;
}

export function leaseRevokeText({ ID }: LeaseRevokeRequest): string {
  return `id:${idToPaddedHex(ID)}`;
}

/** Fields that are zero, empty or false are left out. */
function fields(...all: readonly (readonly [string, number | bigint | boolean | string])[]): string {
  return all
    .filter(([, value]) => Boolean(value))
    .map(([name, value]) => `${name}:${value}`)
    .join(' ');
}

const orders = ['', 'ASCEND', 'DESCEND'];
const targets = ['', 'VERSION', 'CREATE', 'MOD', 'VALUE'];

export function rangeText(range: RangeRequest): string {
  return fields(
    ['key', quoted(range.key)],
    ['range_end', quoted(range.rangeEnd)],
    ['limit', range.limit],
    ['revision', range.revision],
    ['sort_order', orders[range.sortOrder] ?? range.sortOrder],
    ['sort_target', targets[range.sortTarget] ?? range.sortTarget],
    ['serializable', range.serializable],
    ['keys_only', range.keysOnly],
    ['count_only', range.countOnly],
    ['min_mod_revision', range.minModRevision],
    ['max_mod_revision', range.maxModRevision],
    ['min_create_revision', range.minCreateRevision],
    ['max_create_revision', range.maxCreateRevision],
  );
}

export function putText(put: PutRequest): string {
  return fields(
    ['key', quoted(put.key)],
    ['value_size', put.value.length],
    ['lease', put.lease],
    ['prev_kv', put.prevKv],
    ['ignore_value', put.ignoreValue],
    ['ignore_lease', put.ignoreLease],
  );
}

export function deleteRangeText(deletion: DeleteRangeRequest): string {
  return fields(['key', quoted(deletion.key)], ['range_end', quoted(deletion.rangeEnd)], ['prev_kv', deletion.prevKv]);
}

/** Stops soon after `lengthMax`, because the whole text of a large transaction takes over 100 MB to build. */
export function txnText(txn: TxnRequest, depth = 0, lengthMax = textLengthMax): string {
  let text = '';
  const append = <Item>(opening: string, list: readonly Item[], textOf: (item: Item) => string) => {
    text += opening;
    for (let i = 0; i < list.length && text.length <= lengthMax; i++)
      text += (i > 0 ? ' ' : '') + textOf(list[i] as Item);
    text += '>';
  };
  const textOfOp = (op: RequestOp) => opText(op, depth, lengthMax - text.length);
  append('compare:<', txn.compare, compareText);
  append(' success:<', txn.success, textOfOp);
  append(' failure:<', txn.failure, textOfOp);
  return text;
}

function opText(op: RequestOp, depth: number, lengthMax: number): string {
  switch (op.kind) {
    case 'range':
      return `request_range:<${rangeText(op)}>`;
    case 'put':
      return `request_put:<${putText(op)}>`;
    case 'deleteRange':
      return `request_delete_range:<${deleteRangeText(op)}>`;
    case 'txn':
      return `request_txn:<${depth < nestingMax ? txnText(op, depth + 1, lengthMax) : '...'}>`;
    case 'empty':
      return '';
  }
}

const results = ['', 'GREATER', 'LESS', 'NOT_EQUAL'];
const compareTargets = ['', 'CREATE', 'MOD', 'VALUE', 'LEASE'];

function compareText(compare: Compare): string {
  const { operand, number } = compare;
  return fields(
    ['result', results[compare.result] ?? compare.result],
    ['target', compareTargets[compare.target] ?? compare.target],
    ['key', quoted(compare.key)],
    ['version', operand === compareOperand.version ? number : 0],
    ['create_revision', operand === compareOperand.create ? number : 0],
    ['mod_revision', operand === compareOperand.mod ? number : 0],
    ['value_size', operand === compareOperand.value ? compare.value.length : 0],
    ['lease', operand === compareOperand.lease ? compare.lease : 0],
    ['range_end', quoted(compare.rangeEnd)],
  );
}

const escapes: Readonly<Record<number, string>> = { 10: '\\n', 13: '\\r', 9: '\\t', 34: '\\"', 92: '\\\\' };

/** Quotes and escapes a key. Returns '' for an empty key. */
function quoted(bytes: Bytes): string {
  if (bytes.length === 0) return '';
  const truncated = bytes.length > textLengthMax ? bytes.subarray(0, textLengthMax) : bytes;
  let text = '';
  for (const byte of truncated) {
    const short = escapes[byte];
    if (short !== undefined) text += short;
    else text += byte >= 32 && byte < 127 ? String.fromCharCode(byte) : `\\${byte.toString(8).padStart(3, '0')}`;
  }
  return `"${text}"`;
}
