/**
 * `KV.RangeStream`: sends a range in chunks. Each chunk is one message, and all have the revision of the first one.
 *
 * A chunk is never built. Its values stay in the store until the client can take them, as those of a `Range` do.
 *
 * Source: etcd's `rangeStream`. The first chunk has 10 keys. The number doubles while chunks are small, and halves when
 * they are large. Only the last chunk has the header, `more`, `count` and `filtered`.
 */

import { rangeStreamAttributes } from '../apply/kind-attributes.js';
import { type Bytes, noBytes } from '../base/bytes.js';
import { Glob } from '../base/keys/glob.js';
import type { Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { decodeFailure, streamDecodeError } from '../wire/proto/failure.js';
import { Writer } from '../wire/proto/writer.js';
import { PendingRead } from './call-context.js';
import {
  LargeResponse,
  LargeResponseMethod,
  type ResponseSlices,
  untilReserved,
  untilWritable,
} from './large-response.js';
import { type RangeDeps, sendParts, streamedBytes } from './range.js';
import { reject } from './responder.js';
import { validateRangeStream } from './validate.js';

/** etcd sends all keys in one chunk if the limit is negative. Here, such a chunk has at most this many keys. */
const unlimitedChunkKeys = 10_000;
/** Maximum length of a chunk that has more than one key. */
const chunkBytesMax = 8 << 20;
/** The field `range_response` of a chunk. */
const rangeResponseTag = 0x0a;

export interface RangeStreamDeps extends Pick<RangeDeps, 'responder' | 'store' | 'taskQueue' | 'transit'> {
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
    const glob = request.glob && Glob.parse(request.glob);
    if (typeof glob === 'string') return reject(call, glob);
    call.span?.child('range_streaming', rangeStreamAttributes(request));
    const stream = new RangeStream(call, request, glob, this.#deps);
    const send = () => LargeResponse.start(call, stream.slices(), { taskQueue, isRead: true });
    if (request.serializable || responder.member.canReadLocally) send();
    else responder.member.readIndex(new PendingRead(call, send));
  }
}

class RangeStream {
  readonly #call: Call;
  readonly #request: RangeRequest;
  readonly #glob: Glob | undefined;
  readonly #deps: RangeStreamDeps;
  readonly #cursor: RangeCursor;
  readonly #limit: number;
  #chunkKeys: number;
  #nextKey: Bytes;
  #sentKeys = 0;
  #headerRevision = 0;

  constructor(call: Call, request: RangeRequest, glob: Glob | undefined, deps: RangeStreamDeps) {
    this.#call = call;
    this.#request = request;
    this.#glob = glob;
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
    const [call, cursor] = [this.#call, this.#cursor];
    for (;;) {
      const error = permission.error ?? (yield* this.#read());
      if (error !== undefined) return error;
      cursor.pin();
      this.#sentKeys += cursor.returnedCount;
      this.#nextKey = cursor.more ? cursor.keyOfNextPart() : noBytes;
      const keysBytes = key.length + this.#nextKey.length + 2 * rangeEnd.length;
      yield* untilReserved(call, streamedBytes + cursor.windowBytes + 2 * keysBytes + (this.#glob?.sizeBytes ?? 0));
      const isLast = !cursor.more || this.#sentKeys === this.#limit;
      if (isLast) {
        const left = cursor.more ? yield* this.#countRemaining() : 0;
        if (typeof left === 'string') return left;
        cursor.addTrailer(this.#request.countOnly ? cursor.count : this.#sentKeys + left);
      }
      if (cursor.isInvalid) return 'compacted';
      this.#beginChunk(isLast);
      const failure = yield* sendParts(call, cursor);
      if (failure !== undefined) return failure;
      if (isLast) return void call.end();
      this.#chunkKeys = this.#nextChunkKeys(cursor.bodyBytes);
      // Let other calls have a turn before the next chunk.
      call.memory.hold(0);
      yield* untilWritable(call);
    }
  }

  *#read(): Work<ErrorName | undefined> {
    const { store } = this.#deps;
    const request = this.#request;
    this.#headerRevision ||= store.revision;
    const cursor = this.#cursor;
    cursor.kvsOnly = true;
    cursor.isShortOfMemory = this.#deps.transit?.isTight === true;
    for (;;) {
      const error = cursor.open(this.#nextRequest(this.#chunkKeys, request.countOnly), this.#glob);
      if (error !== undefined) return error;
      while (!cursor.plan(workSizes.readCost) && !cursor.isInvalid) yield;
      if (cursor.isInvalid) return 'compacted';
      // Large values may follow small ones. etcd would send the large chunk, which its client must hold; here it is split.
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

  /** Counts the keys beyond the limit. */
  *#countRemaining(): Work<number | ErrorName> {
    const cursor = new RangeCursor(this.#deps.store);
    try {
      const error = cursor.open(this.#nextRequest(0, true), this.#glob);
      if (error !== undefined) return error;
      while (!cursor.plan(workSizes.readCost) && !cursor.isInvalid) yield;
      return cursor.isInvalid ? 'compacted' : cursor.count;
    } finally {
      cursor.close();
    }
  }

  #nextChunkKeys(chunkBytes: number): number {
    const max = this.#deps.maxRequestBytes;
    let keys = this.#chunkKeys;
    if (chunkBytes < max / 2) keys *= 2;
    else if (chunkBytes > max * 2) keys = Math.max(1, Math.floor(keys / 2));
    return Math.min(keys, this.#limit - this.#sentKeys);
  }

  /** Sends all of a chunk that precedes its key-values. */
  #beginChunk(isLast: boolean): void {
    const { responder } = this.#deps;
    const { bodyBytes } = this.#cursor;
    const header = responder.startResponse(this.#headerRevision);
    if (isLast) responder.header.write(header);
    const head = new Writer(16 + header.at);
    head.byte(rangeResponseTag);
    head.varint(header.at + bodyBytes);
    head.raw(header.bytes, 0, header.at);
    this.#call.beginMessage(head.at + bodyBytes);
    this.#call.sendPart(head.copy());
  }
}
