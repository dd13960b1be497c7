/**
 * `KV.RangeStream`: sends a range in chunks. Each chunk is one message, and all have the revision of the first one.
 *
 * Source: etcd's `rangeStream`. The first chunk has 10 keys. The number doubles while chunks are small, and halves when
 * they are large. Only the last chunk has the header, `more` and `count`.
 */

import { rangeStreamAttributes } from '../apply/kind-attributes.js';
import { type Bytes, noBytes } from '../base/bytes.js';
import { endOfKey } from '../base/keys/range-ends.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { Store } from '../mvcc/store.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { keyOfKeyValue } from '../wire/messages/key-value.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { writeRangeTrailer } from '../wire/messages/kv-responses.js';
import { decodeFailure, streamDecodeError } from '../wire/proto/failure.js';
import { Reader } from '../wire/proto/reader.js';
import { Writer } from '../wire/proto/writer.js';
import { PendingRead } from './call-context.js';
import {
  LargeResponse,
  LargeResponseMethod,
  type ResponseSlices,
  untilReserved,
  untilWritable,
} from './large-response.js';
import { type Responder, reject } from './responder.js';
import { validateRangeStream } from './validate.js';

/** etcd sends all keys in one chunk if the limit is negative. Here, such a chunk has at most this many keys. */
const unlimitedChunkKeys = 10_000;
/** Maximum length of a chunk that has more than one key. */
const chunkBytesMax = 8 << 20;
/** Everything in a chunk that is not a key-value. */
const chunkOverheadBytes = 128;
const kvsTag = 0x12;

export interface RangeStreamDeps {
  readonly responder: Responder;
  readonly store: Store;
  readonly taskQueue: TaskQueue;
  readonly maxRequestBytes: number;
}

export class RangeStreamMethod extends LargeResponseMethod implements Method {
  readonly kind = 'serverStream';
  readonly #deps: RangeStreamDeps;

  constructor(deps: RangeStreamDeps) {
    super();
    this.#deps = deps;
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const { responder, taskQueue } = this.#deps;
    if (responder.rejectIfNoLeader(call)) return;
    const request = new RangeRequest();
    const failure = request.decode(bytes.slice(start, end), 0, end - start);
    if (failure !== decodeFailure.none) {
      const { code, text } = streamDecodeError(failure);
      return call.fail(code, text);
    }
    const error = validateRangeStream(request);
    if (error !== undefined) return reject(call, error);
    call.span?.child('range_streaming', rangeStreamAttributes(request));
    const stream = new RangeStream(call, request, this.#deps);
    const send = () => LargeResponse.start(call, stream.slices(), { taskQueue });
    if (request.serializable || responder.member.canReadLocally) send();
    else responder.member.readIndex(new PendingRead(call, send));
  }
}

class RangeStream {
  readonly #call: Call;
  readonly #request: RangeRequest;
  readonly #deps: RangeStreamDeps;
  readonly #cursor: RangeCursor;
  readonly #limit: number;
  #chunkKeys: number;
  #nextKey: Bytes;
  #sentKeys = 0;
  #headerRevision = 0;

  constructor(call: Call, request: RangeRequest, deps: RangeStreamDeps) {
    this.#call = call;
    this.#request = request;
    this.#deps = deps;
    this.#cursor = new RangeCursor(deps.store);
    this.#limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
    this.#chunkKeys = request.limit < 0 ? unlimitedChunkKeys : Math.min(workSizes.firstChunkKeys, this.#limit);
    this.#nextKey = request.key;
  }

  *slices(): ResponseSlices {
    try {
      yield* untilWritable(this.#call);
      return yield* this.#send();
    } finally {
      this.#cursor.close();
    }
  }

  /** Sends the chunks, yielding at least once between them. */
  *#send(): ResponseSlices {
    const { responder } = this.#deps;
    const { key, rangeEnd } = this.#request;
    const permission = responder.authorizeCall(
      this.#call,
      (caller) => responder.guard.checkRead(caller, key, rangeEnd) ?? responder.checkAuthRevision(caller),
    );
    if (permission === undefined) return undefined;
    for (let last = false; !last;) {
      const error = permission.error ?? (yield* this.#read());
      if (error !== undefined) return error;
      const cursor = this.#cursor;
      // The chunk is in memory twice while it is framed.
      cursor.pin();
      yield* untilReserved(this.#call, chunkOverheadBytes + 2 * cursor.bodyBytes);
      if (cursor.isInvalid) return 'compacted';
      const { more, count } = cursor;
      this.#sentKeys += cursor.returnedCount;
      const chunk = new Writer(chunkOverheadBytes + cursor.bodyBytes);
      last = !more || this.#sentKeys === this.#limit;
      if (last) this.#writeHeader(chunk);
      const from = chunk.at;
      chunk.reserve(cursor.bodyBytes);
      for (const end = from + cursor.bodyBytes; !cursor.done;) {
        chunk.at = cursor.fill(chunk.bytes, chunk.at, end);
        if (cursor.isInvalid) return 'compacted';
        if (!cursor.done) yield;
      }
      const next = more ? endOfKey(lastKey(chunk.bytes, from, chunk.at)) : noBytes;
      if (last) {
        const left = yield* this.#countFrom(next);
        if (typeof left === 'string') return left;
        writeRangeTrailer(chunk, more, this.#request.countOnly ? count : this.#sentKeys + left);
      }
      this.#sendChunk(chunk);
      this.#nextKey = next;
      this.#chunkKeys = this.#nextChunkKeys(chunk.at);
      if (last) break;
      yield* untilWritable(this.#call);
      // Let other calls have a turn before the next chunk.
      this.#call.memory.hold(0);
    }
    return void this.#call.end();
  }

  *#read(): Work<ErrorName | undefined> {
    const { store } = this.#deps;
    const request = this.#request;
    this.#headerRevision ||= store.revision;
    const cursor = this.#cursor;
    cursor.kvsOnly = true;
    for (;;) {
      const error = cursor.open(this.#nextRequest(this.#chunkKeys, request.countOnly));
      if (error !== undefined) return error;
      while (!cursor.plan(workSizes.readCost)) {
        if (cursor.isInvalid) return 'compacted';
        yield;
      }
      // Large values may follow small ones. etcd would build the large chunk in memory; here it is split.
      if (cursor.bodyBytes <= chunkBytesMax || this.#chunkKeys === 1) return undefined;
      this.#chunkKeys = Math.max(1, Math.floor((this.#chunkKeys * chunkBytesMax) / cursor.bodyBytes));
      cursor.close();
    }
  }

  /** The client's request for the remaining keys, at the revision of the first chunk. */
  #nextRequest(limit: number, countOnly: boolean): RangeRequest {
    const { rangeEnd, revision, sortTarget, keysOnly } = this.#request;
    const next = new RangeRequest();
    const bytes = new Uint8Array(this.#nextKey.length + rangeEnd.length);
    bytes.set(this.#nextKey);
    bytes.set(rangeEnd, this.#nextKey.length);
    next.bytes = bytes;
    next.keyEnd = next.rangeEndStart = this.#nextKey.length;
    next.rangeEndEnd = bytes.length;
    next.limit = limit;
    next.revision = revision > 0 ? revision : this.#headerRevision;
    next.sortTarget = sortTarget;
    next.keysOnly = keysOnly;
    next.countOnly = countOnly;
    return next;
  }

  /** Counts the remaining keys. There are some only if the limit was reached. */
  *#countFrom(key: Bytes): Work<number | ErrorName> {
    if (key.length === 0) return 0;
    this.#nextKey = key;
    const cursor = this.#cursor;
    const error = cursor.open(this.#nextRequest(0, true));
    if (error !== undefined) return error;
    while (!cursor.plan(workSizes.readCost) && !cursor.isInvalid) yield;
    cursor.close();
    return cursor.isInvalid ? 'compacted' : cursor.count;
  }

  #nextChunkKeys(chunkBytes: number): number {
    const max = this.#deps.maxRequestBytes;
    let keys = this.#chunkKeys;
    if (chunkBytes < max / 2) keys *= 2;
    else if (chunkBytes > max * 2) keys = Math.max(1, Math.floor(keys / 2));
    return Math.min(keys, this.#limit - this.#sentKeys);
  }

  #writeHeader(chunk: Writer): void {
    const { responder } = this.#deps;
    responder.header.revision = this.#headerRevision;
    responder.header.term = responder.member.term;
    responder.header.write(chunk);
  }

  #sendChunk(chunk: Writer): void {
    const message = new Writer(chunkOverheadBytes + chunk.at);
    message.bytesField(0x0a, chunk.bytes, 0, chunk.at);
    this.#call.send(message.bytes, 0, message.at, true);
  }
}

const reader = new Reader();

/** The key of the last `kvs` field in the body of a range response. */
function lastKey(bytes: Bytes, start: number, end: number): Bytes {
  reader.open(bytes, start, end);
  let last = noBytes;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === kvsTag) last = reader.view();
    else reader.skip(tag);
  }
  return keyOfKeyValue(last) ?? noBytes;
}
