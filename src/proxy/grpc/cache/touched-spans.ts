/** The keys that a request reads or writes. */
import type { Bytes } from '../../../base/bytes.js';
import { noBytes } from '../../../base/bytes.js';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '../../../wire/messages/kv-requests.js';
import { type RequestOp, TxnRequest } from '../../../wire/messages/txn-request.js';
import { Span } from '../span.js';

const requests = {
  '/etcdserverpb.KV/Range': RangeRequest,
  '/etcdserverpb.KV/Put': PutRequest,
  '/etcdserverpb.KV/DeleteRange': DeleteRangeRequest,
  '/etcdserverpb.KV/Txn': TxnRequest,
} as const;

export type KvPath = keyof typeof requests;

export const isKvPath = (path: string): path is KvPath => Object.hasOwn(requests, path);

export function touchedSpans(path: KvPath, bytes: Bytes): readonly Span[] {
  const request = new requests[path]();
  request.decode(bytes, 0, bytes.length);
  const spans: Span[] = [];
  const ops: RequestOp[] = [request];
  // Iterate, because deeply nested transactions would overflow the stack.
  for (let op = ops.pop(); op !== undefined; op = ops.pop()) {
    if (op.kind === 'txn') {
      for (const { key, rangeEnd } of op.compare) spans.push(new Span(key, rangeEnd));
      for (const branch of [op.success, op.failure]) for (const inner of branch) ops.push(inner);
    } else if (op.kind === 'put') spans.push(new Span(op.key, noBytes));
    else if (op.kind !== 'empty') spans.push(new Span(op.key, op.rangeEnd));
  }
  return spans;
}
