/** The outcome of applying one entry. It depends only on the log and the state, so all members agree on it. */
import type { Bytes } from '../base/bytes.js';
import type { LeaseId, MemberId } from '../base/ids.js';
import type { V2Result } from '../v2/store.js';
import type { ErrorName } from '../wire/errors.js';
import type { Piece } from './response-body.js';

export type Alarm = { readonly memberId: MemberId; readonly alarm: number };

/** The maximum length of a response: grpc-go's limit for messages that a server sends. */
export const responseBytesMax = 2 ** 31 - 1;

/** `revision` is the revision for the response's header: the store's revision after the entry. */
export type Outcome =
  | { readonly kind: 'rejected'; readonly error: ErrorName; readonly revision: number }
  /** `prevKv` is the encoded `KeyValue` that was replaced, if there was one and the request asked for it. */
  | { readonly kind: 'put'; readonly revision: number; readonly prevKv: Bytes | undefined }
  /** `body` is the encoded response without its header, in pieces. A small response, which most are, is one piece. */
  | { readonly kind: 'deleteRange' | 'txn'; readonly revision: number; readonly body: readonly Bytes[] }
  /** A response that is too large to hold in memory. Its ranges must be pinned before the next entry is applied. */
  | { readonly kind: 'largeRead'; readonly revision: number; readonly body: readonly Piece[] }
  /** The compaction has been scheduled. A `physical` one gets its response after its last slice. */
  | { readonly kind: 'compaction'; readonly revision: number; readonly compacted: number }
  | { readonly kind: 'leaseGrant'; readonly revision: number; readonly id: LeaseId; readonly ttlSeconds: number }
  | { readonly kind: 'leaseRevoke'; readonly revision: number }
  | { readonly kind: 'login'; readonly revision: number; readonly token: string }
  | { readonly kind: 'alarm'; readonly revision: number; readonly alarms: readonly Alarm[] }
  /** The v2 store's result; undefined for a request that nobody waits for. */
  | { readonly kind: 'v2'; readonly revision: number; readonly result: V2Result | undefined }
  /** The request was applied, but its response is too long to be sent. */
  | { readonly kind: 'tooLarge'; readonly revision: number; readonly bytes: number }
  | { readonly kind: 'done'; readonly revision: number };

export function rejected(error: ErrorName, revision: number): Outcome {
  return { kind: 'rejected', error, revision };
}
