/**
 * `--experimental-serializable-ordering`: a read never returns older state than an earlier read, whichever member
 * answers.
 *
 * The proxy guarantees this by making every read linearizable. (etcd's proxy compares revisions instead, and asks other
 * members until one is recent enough.)
 */
import type { Bytes } from '../../base/bytes.js';
import { RangeRequest } from '../../gen/api.js';
import type { Call, Method } from '../../wire/grpc/service.js';
import { RangeRequest as QuickRangeRequest } from '../../wire/messages/kv-requests.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { decode, encode } from '../../wire/proto/table-codec.js';

const request = new QuickRangeRequest();

export function linearized(inner: Method): Method {
  return {
    kind: inner.kind,
    message(call: Call, bytes: Bytes, start: number, end: number) {
      const isRead = request.decode(bytes, start, end) === decodeFailure.none;
      if (!isRead || !request.serializable) return inner.message(call, bytes, start, end);
      const asked = encode(RangeRequest, { ...decode(RangeRequest, bytes, start, end), serializable: false });
      inner.message(call, asked, 0, asked.length);
    },
    canceled: (call) => inner.canceled?.(call),
    drained: (call) => inner.drained?.(call),
  };
}
