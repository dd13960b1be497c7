/**
 * Logs the line "request stats" for each unary call that takes longer than `--warning-unary-request-duration`, and at
 * the level debug for every unary call, like etcd's `logUnaryRequestStats`.
 *
 * No copy of the request is kept for this. At response time it is still in the transport's buffer, a log entry,
 * or the pending read.
 */

import { requestField } from '../apply/request-field.js';
import { requestText } from '../apply/request-text.js';
import { type Bytes, noBytes } from '../base/bytes.js';
import type { Logger } from '../base/logger.js';
import { printDuration } from '../base/text/go-text.js';
import { KV } from '../gen/etcdserverpb/rpc_pb.js';
import { errors } from '../wire/errors.js';
import type { SlowCall } from '../wire/grpc/slow-calls.js';
import { InternalRaftRequest } from '../wire/messages/raft-request.js';
import { RequestFilter, txnElementsMax } from '../wire/messages/request-filter.js';
import { TxnRequest } from '../wire/messages/txn-request.js';
import { decodeFailure } from '../wire/proto/failure.js';
import { Reader } from '../wire/proto/reader.js';
import { LargeResponse } from './large-response.js';
import { WriteReply } from './write.js';

/** A request in `bytes[start, end)`. */
export interface EncodedRequest {
  readonly field: number;
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
}

export interface RequestStatsDeps {
  readonly log: Logger;
  /** Calls that take longer are logged as warnings. */
  readonly warningMs: number;
  /** The time of day `agoMs` ago, as the logger prints it. */
  timeAgo(agoMs: number): string;
  /** The entry whose outcome is being delivered; undefined if there is none. */
  applying(): EncodedRequest | undefined;
}

interface Kind {
  readonly field: number;
  /** Tag of the response's field that counts keys. */
  readonly countTag: number | undefined;
}

const kinds: Readonly<Record<string, Kind>> = {
  '/etcdserverpb.KV/Range': { field: requestField.range, countTag: 0x20 },
  '/etcdserverpb.KV/Put': { field: requestField.put, countTag: undefined },
  '/etcdserverpb.KV/DeleteRange': { field: requestField.deleteRange, countTag: 0x10 },
  '/etcdserverpb.KV/Txn': { field: requestField.txn, countTag: undefined },
};

const succeededTag = 0x10;
/** etcd's values for the kinds of requests that it does not inspect. */
const unknownCounts = { requestCount: -1, responseCount: -1, content: '' };

export function logRequestStats(deps: RequestStatsDeps, slow: SlowCall): void {
  const { call, tookMs, requestBytes, responseBytes } = slow;
  const { log, warningMs, timeAgo } = deps;
  // Rate-limited requests are delayed on purpose, so do not log them as slow.
  const isSlow = tookMs > warningMs && !slow.error.startsWith(errors.rateExceeded.text);
  if (slow.stage === 'started' || slow.stage === 'abandoned' || (!isSlow && !log.debugEnabled)) return;
  const kind = kinds[call.path];
  const counts = kind === undefined ? unknownCounts : countsOf(deps, kind, slow);
  const fields = {
    'start time': timeAgo(tookMs),
    'time spent': printDuration(tookMs),
    remote: call.peer,
    'response type': call.path,
    'request count': counts.requestCount,
    'request size': kind === undefined ? -1 : requestBytes,
    'response count': counts.responseCount,
    'response size': kind === undefined ? -1 : responseBytes,
    'request content': counts.content,
    client: call.usage?.name,
  };
  if (log.debugEnabled) log.debug('request stats', fields);
  else log.warn('request stats', fields);
}

function countsOf(deps: RequestStatsDeps, kind: Kind, slow: SlowCall) {
  const { response } = slow;
  const range = LargeResponse.of(slow.call)?.range;
  if (range !== undefined) {
    const content = requestText(kind.field, range.request, 0, range.request.length);
    return { requestCount: 0, responseCount: range.cursor.count, content };
  }
  const encoded = encodedRequestOf(deps, kind.field, slow);
  const content = encoded === undefined ? '' : requestText(encoded.field, encoded.bytes, encoded.start, encoded.end);
  const responseCount = kind.countTag === undefined ? 0 : numberAt(response, kind.countTag);
  if (kind.field === requestField.put) return { requestCount: 1, responseCount, content };
  if (kind.field !== requestField.txn) return { requestCount: 0, responseCount, content };
  return { requestCount: encoded === undefined ? 0 : operationsRun(encoded, response), responseCount, content };
}

/** Returns the encoded request of a call that is ending, or undefined if it has been released. */
export function encodedRequestOf(
  { applying }: Pick<RequestStatsDeps, 'applying'>,
  field: number,
  { call, request }: SlowCall,
): EncodedRequest | undefined {
  if (call.state instanceof WriteReply) {
    const { entry } = call.state;
    const proposed = new InternalRaftRequest();
    return proposed.decode(entry, 0, entry.length) === decodeFailure.none ? proposed : undefined;
  }
  const bytes = call.state instanceof Uint8Array ? call.state : decodable(field, request);
  if (bytes !== undefined) return { field, bytes, start: 0, end: bytes.length };
  const entry = applying();
  return entry?.field === field ? entry : undefined;
}

const txnFilter = new RequestFilter(KV.method.txn, { elementsMax: txnElementsMax });

/** The transport has the client's own bytes, also of a transaction that was rejected as too large to decode. */
function decodable(field: number, request: Bytes | undefined): Bytes | undefined {
  if (request === undefined || field !== requestField.txn) return request;
  const filtered = txnFilter.apply(request, 0, request.length) ?? request;
  return filtered instanceof Uint8Array ? filtered : undefined;
}

/** The number of operations in the branch that was taken. */
function operationsRun({ bytes, start, end }: EncodedRequest, response: Bytes): number {
  const txn = new TxnRequest();
  if (response === noBytes || txn.decode(bytes, start, end) !== decodeFailure.none) return 0;
  return numberAt(response, succeededTag) === 0 ? txn.failure.length : txn.success.length;
}

/** A numeric field of a message; 0 if it is missing. */
export function numberAt(message: Bytes, fieldTag: number): number {
  const reader = new Reader();
  reader.open(message, 0, message.length);
  let found = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === fieldTag) found = reader.int64();
    else reader.skip(tag);
  }
  return found;
}
