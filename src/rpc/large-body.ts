/**
 * Sends a response body in pieces. Each piece is sent when the call is writable, and released afterwards. The large
 * ranges of a read-only transaction are not even read before that.
 */

import { responseBytesMax } from '../apply/outcome.js';
import { isDeferred, type Piece } from '../apply/response-body.js';
import type { CallPermission } from '../auth/call-permission.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { Store } from '../mvcc/store.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call } from '../wire/grpc/service.js';
import { DeferredRanges } from './deferred-ranges.js';
import { LargeResponse, type ResponseSlices, untilWritable } from './large-response.js';
import { reject, rejectTooLarge } from './responder.js';

/** A slice sends this much, and each step counts as at least `stepBytesMin`. A step that may scan takes half a slice. */
const sliceBytes = 128 << 10;
const stepBytesMin = 2 << 10;
/** The memory of a range that has not been read yet. */
const deferredBytes = 512;

interface LargeBodyDeps {
  readonly store: Store;
  readonly taskQueue: TaskQueue;
}

/** The memory that a body holds until it has been sent. */
export const heldBytesOf = (pieces: readonly Piece[]): number =>
  pieces.reduce((bytes, piece) => bytes + (isDeferred(piece) ? deferredBytes : piece.length), 0);

/** Streams the body. Omit `permission` for a write, so that the client learns the result even after a revocation. */
export function sendLargeBody(call: Call, pieces: Piece[], deps: LargeBodyDeps, permission?: CallPermission): void {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  if (length > responseBytesMax) return rejectTooLarge(call, length);
  if (!call.memory.hold(heldBytesOf(pieces), permission === undefined))
    return reject(call, permission === undefined ? 'responseExceedsMemory' : 'transitFull');
  // Never return `compacted` for a write, because the client would assume that it was not applied.
  const lostError = permission === undefined ? 'responseExceedsMemory' : 'compacted';
  LargeResponse.start(call, sendPieces(call, pieces, deps.store, lostError), { taskQueue: deps.taskQueue, permission });
  call.beginMessage(length);
}

function* sendPieces(call: Call, pieces: Piece[], store: Store, lostError: ErrorName): ResponseSlices {
  const deferred = pieces.filter(isDeferred);
  const ranges = deferred.length === 0 ? undefined : new DeferredRanges(store, deferred);
  try {
    for (let next = 0, leftBytes = 0; ;) {
      if (leftBytes <= 0 || !call.writable) {
        yield* untilWritable(call);
        leftBytes = sliceBytes;
      }
      if (ranges?.isLost === true) return lostError;
      const piece = pieces[next];
      if (piece === undefined) return void call.end();
      if (ranges !== undefined) ranges.progress++;
      const part = isDeferred(piece) ? ranges?.next(piece, call.roomBytes) : piece;
      const mayScan = isDeferred(piece) && piece.request.rangeEnd.length > 0;
      leftBytes -= mayScan ? sliceBytes / 2 : Math.max(stepBytesMin, part?.length ?? 0);
      if (part === undefined || part === piece) delete pieces[next++];
      if (part === undefined || part.length === 0) continue;
      if (part === piece) call.sendPart(part);
      else call.sendBorrowedPart(part);
    }
  } finally {
    ranges?.close();
  }
}
