/**
 * A range that is too large for one turn. It is planned in slices and then sent in parts, as fast as the client reads,
 * at the revision where it began.
 *
 * The response starts with its length, so the length is computed before the first value is read. Only one part is in
 * memory at a time.
 */

import { answerBytesMax } from '../apply/outcome.js';
import type { RangeCursor } from '../mvcc/range-cursor.js';
import type { Call } from '../wire/grpc/service.js';
import { type Answers, refuseTooLarge } from './answers.js';
import type { ResponseSlices } from './large-response.js';
import { untilWritable } from './large-response.js';

/** A range is answered within its turn if it exceeds neither of these limits. */
export const wholeKeysMax = 4000;
export const wholeBytesMax = 1 << 17;

const planKeys = 8000;
/** Parts of 64 KiB that one slice may send: half a millisecond of copying out of the value store. */
const partsPerSlice = 2;

/** Sends the range of an open cursor, and closes it. The response's header has `revision`. */
export function* sendLargeRange(call: Call, cursor: RangeCursor, answers: Answers, revision: number): ResponseSlices {
  cursor.hold();
  try {
    do {
      yield;
      if (cursor.lost) return 'compacted';
    } while (!cursor.planned && !cursor.plan(planKeys));
    const writer = answers.begin(revision);
    answers.header.write(writer);
    const length = writer.at + cursor.bodyBytes;
    if (length > answerBytesMax) return void refuseTooLarge(call, length);
    call.beginMessage(length);
    call.sendPart(writer.bytes.slice(0, writer.at));
    return yield* sendParts(call, cursor);
  } finally {
    cursor.close();
  }
}

function* sendParts(call: Call, cursor: RangeCursor): ResponseSlices {
  for (let count = 0; ; count++) {
    if (count % partsPerSlice === 0 || !call.writable) yield* untilWritable(call);
    const part = call.takePart();
    let filled = 0;
    while (!cursor.lost) {
      filled = cursor.fill(part, filled, part.length);
      if (filled === part.length || cursor.done) break;
      // Values may lie so far apart that one part takes several slices.
      yield;
    }
    if (cursor.lost) return 'compacted';
    if (filled > 0) call.sendPart(filled === part.length ? part : part.subarray(0, filled));
    if (cursor.done) return void call.end();
  }
}
