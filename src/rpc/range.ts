/**
 * `KV.Range`: served synchronously if the member can serve reads right away, and otherwise when the read index is
 * confirmed. A range that is too large for one turn continues as a `LargeResponse`.
 */

import { responseBytesMax } from '../apply/outcome.js';
import { requestField } from '../apply/request-field.js';
import { startSpanFor } from '../apply/request-span.js';
import type { Bytes } from '../base/bytes.js';
import { Glob } from '../base/keys/glob.js';
import type { ServerCounters } from '../base/metrics/counters.js';
import type { Histogram } from '../base/metrics/histogram.js';
import type { Slices, TaskQueue } from '../base/tasks/task-queue.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import type { MemberApi } from '../member/ports/member-api.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { Store } from '../mvcc/store.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { writeRangeKv, writeRangeTrailer } from '../wire/messages/kv-responses.js';
import { decodeFailure } from '../wire/proto/failure.js';
import { PendingRead } from './call-context.js';
import type { FairShares } from './clients/fair-shares.js';
import { LargeResponse, LargeResponseMethod, type ResponseSlices, untilWritable } from './large-response.js';
import { type Responder, reject, rejectMalformed, rejectTooLarge } from './responder.js';
import { validateRange } from './validate.js';

/** The number of 64 KiB parts sent per slice. Copying them from the value store takes about 0.5 ms. */
const partsPerSlice = 2;
/** The memory of a streamed range without its keys: its cursor and its task. */
export const streamedBytes = 3072;
/** Everything in a response that is not a key-value. */
const headerBytesMax = 64;

export interface RangeDeps {
  readonly responder: Responder;
  readonly store: Store;
  readonly taskQueue: TaskQueue;
  readonly counters: ServerCounters;
  readonly shares?: FairShares;
  readonly transit?: { readonly isTight: boolean };
}

export class RangeMethod extends LargeResponseMethod implements Method {
  readonly kind = 'unary';
  readonly #deps: RangeDeps;
  readonly #responder: Responder;
  readonly #member: MemberApi;
  readonly #store: Store;
  readonly #request = new RangeRequest();
  readonly #requestSeconds: Histogram;
  readonly #rangeSeconds: Histogram;
  #cursor: RangeCursor;

  constructor(deps: RangeDeps) {
    super();
    this.#deps = deps;
    this.#requestSeconds = deps.counters.requestSeconds.of('Range true');
    this.#rangeSeconds = deps.counters.rangeSeconds.of('true');
    this.#responder = deps.responder;
    this.#member = deps.responder.member;
    this.#store = deps.store;
    this.#cursor = new RangeCursor(deps.store);
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    if (this.#responder.rejectIfNoLeader(call)) return;
    const request = this.#request;
    const failure = request.decode(bytes, start, end);
    if (failure !== decodeFailure.none) return rejectMalformed(call, failure);
    const error = validateRange(request);
    if (error !== undefined) return reject(call, error);
    if (call.span !== undefined) startSpanFor(call.span, requestField.range, bytes, start, end);
    const startedMs = call.receivedMs;
    if (request.serializable || this.#member.canReadLocally) return this.#respondTimed(call, request, startedMs);
    const copy = bytes.slice(start, end);
    call.state = copy;
    const read = () => {
      request.decode(copy, 0, copy.length);
      this.#respondTimed(call, request, startedMs);
    };
    // A read index confirms many reads at once, so they go through the fair-share queue again.
    const { shares } = this.#deps;
    this.#member.readIndex(new PendingRead(call, shares === undefined ? read : () => shares.continueRead(call, read)));
  }

  /**
   * Authorizes and serves the range, and records its latency since arrival. Both histograms get the same value, to save
   * a clock read.
   */
  #respondTimed(call: Call, request: RangeRequest, startedMs: number): void {
    if (!this.#responder.guard.allowsAll) {
      const authError = this.#responder.checkRead(call, request.key, request.rangeEnd);
      if (authError !== undefined) return reject(call, authError);
    }
    this.#store.counters.ranges++;
    const error = this.#respond(call, request);
    const tookMs = this.#member.nowMs() - startedMs;
    const seconds = tookMs / 1000;
    if (error !== undefined) {
      const { counters } = this.#deps;
      counters.requestSeconds.of('Range false').observe(seconds);
      counters.rangeSeconds.of('false').observe(seconds);
      return reject(call, error);
    }
    this.#requestSeconds.observe(seconds);
    this.#deps.counters.recentReads.observe(tookMs);
    this.#rangeSeconds.observe(seconds);
  }

  /** Sends the response, or returns the error to reject the call with. */
  #respond(call: Call, request: RangeRequest): ErrorName | undefined {
    if (isSingleKeyGet(request) && this.#get(call, request)) return undefined;
    const glob = request.glob && Glob.parse(request.glob);
    if (typeof glob === 'string') return glob;
    const cursor = this.#cursor;
    cursor.isShortOfMemory = this.#deps.transit?.isTight === true;
    const error = cursor.open(request, glob);
    if (error !== undefined) return error;
    const revision = this.#store.revision;
    if (!cursor.plan(workSizes.inlineRangeKeys) || !isSentAtOnce(call, cursor.bodyBytes)) {
      // The range is too large for one turn, so the call takes the cursor over, and the next request gets a new one.
      this.#cursor = new RangeCursor(this.#store);
      const heldBytes = streamedBytes + cursor.windowBytes + 3 * (request.end - request.start) + (glob?.sizeBytes ?? 0);
      if (!call.memory.hold(heldBytes)) {
        cursor.close();
        return 'transitFull';
      }
      const [key, rangeEnd] = [request.key.slice(), request.rangeEnd.slice()];
      const { guard } = this.#responder;
      const permission = this.#responder.authorizeCall(call, (caller) => guard.checkRead(caller, key, rangeEnd));
      if (permission === undefined) {
        cursor.close();
        return undefined;
      }
      const range = { request: request.bytes.slice(request.start, request.end), cursor };
      const { taskQueue } = this.#deps;
      LargeResponse.start(call, sendLargeRange(call, cursor, this.#responder, revision), {
        taskQueue,
        permission,
        range,
      });
      return undefined;
    }
    const writer = this.#responder.startResponse(revision);
    this.#responder.header.write(writer);
    cursor.write(writer);
    call.reply(writer.bytes, 0, writer.at);
    return undefined;
  }

  /** The most common read: the current value of one key. Returns false if the value must be streamed. */
  #get(call: Call, request: RangeRequest): boolean {
    const stored = this.#store.get(request.key);
    // The value is unpacked by now, so it is sent whatever its size. Streaming it would unpack it at least once more.
    if (stored !== undefined && !fitsMemory(call, stored.length)) return false;
    const writer = this.#responder.startResponse(this.#store.revision);
    this.#responder.header.write(writer);
    if (stored !== undefined) {
      writeRangeKv(writer, stored, 0, stored.length);
      writeRangeTrailer(writer, false, 1);
    }
    call.reply(writer.bytes, 0, writer.at);
    return true;
  }
}

/** Whether a response may be built whole. Otherwise its values stay in the store until its client can take them. */
function isSentAtOnce(call: Call, bodyBytes: number): boolean {
  return bodyBytes <= workSizes.inlineRangeBytes && fitsMemory(call, bodyBytes);
}

function fitsMemory(call: Call, bodyBytes: number): boolean {
  const bytes = bodyBytes + headerBytesMax;
  return bytes <= call.roomBytes || call.memory.fitsPool(bytes);
}

function isSingleKeyGet(request: RangeRequest): boolean {
  return (
    request.rangeEndStart === request.rangeEndEnd &&
    request.revision <= 0 &&
    !request.keysOnly &&
    !request.countOnly &&
    request.minModRevision === 0 &&
    request.maxModRevision === 0 &&
    request.minCreateRevision === 0 &&
    request.maxCreateRevision === 0 &&
    request.glob === undefined
  );
}

/**
 * Plans the range of an open cursor in slices, and then sends it in parts, as fast as the client reads. The response
 * starts with its length, so that is computed before the first value is read. Only one part is in memory at a time. The
 * response's header has `revision`.
 */
function* sendLargeRange(call: Call, cursor: RangeCursor, responder: Responder, revision: number): ResponseSlices {
  cursor.pin();
  try {
    do {
      yield;
      if (cursor.isInvalid) return 'compacted';
    } while (!cursor.isPlanned && !cursor.plan(workSizes.readCost));
    const writer = responder.startResponse(revision);
    responder.header.write(writer);
    const length = writer.at + cursor.bodyBytes;
    if (length > responseBytesMax) return void rejectTooLarge(call, length);
    call.beginMessage(length);
    call.sendPart(writer.bytes.slice(0, writer.at));
    return (yield* sendParts(call, cursor)) ?? void call.end();
  } finally {
    cursor.close();
  }
}

/** A function of its own, because a generator that waits for a slow client would keep its last part alive. */
function* sendNextPart(call: Call, cursor: RangeCursor): Slices {
  const part = call.allocatePart();
  let filled = 0;
  while (!cursor.isInvalid) {
    filled = cursor.fill(part, filled, part.length);
    if (filled === part.length || cursor.done) break;
    // Values may lie so far apart that one part takes several slices.
    yield;
  }
  if (!cursor.isInvalid && filled > 0) call.sendPart(filled === part.length ? part : part.subarray(0, filled));
}

/** Sends the body of a planned cursor, as the rest of the message that the call has begun. */
export function* sendParts(call: Call, cursor: RangeCursor): ResponseSlices {
  for (let count = 0; ; count++) {
    if (count % partsPerSlice === 0 || !call.writable) yield* untilWritable(call);
    yield* sendNextPart(call, cursor);
    if (cursor.isInvalid) return 'compacted';
    if (cursor.done) return undefined;
  }
}
