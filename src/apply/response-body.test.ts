// Proves: the pieces of a response, joined, equal what a single buffer would hold, wherever nested messages begin and
// end.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { Random } from '../base/random.js';
import type { Writer } from '../wire/proto/writer.js';
import { ResponseBody } from './response-body.js';

/** Writes random bytes and nested messages, and returns them as one buffer. */
function some(random: Random, body: ResponseBody, depth: number): Bytes {
  const parts: Bytes[] = [];
  for (let count = random.below(4); count > 0; count--) {
    if (depth < 4 && random.oneIn(2)) {
      const mark = body.position();
      const inner = some(random, body, depth + 1);
      const head = (to: Writer, length: number) => {
        to.byte(0x22);
        to.varint(length);
      };
      body.close(mark, head);
      parts.push(headOf(head, inner.length), inner);
    } else {
      const bytes = random.bytes(random.below(random.pick([3, 100, 90_000])));
      body.tail.raw(bytes, 0, bytes.length);
      body.flush();
      parts.push(bytes);
    }
  }
  return concatBytes(parts);
}

function headOf(write: (to: Writer, length: number) => void, length: number): Bytes {
  const alone = new ResponseBody();
  write(alone.tail, length);
  return concatBytes(alone.take());
}

test('pieces and nested messages', () => {
  const body = new ResponseBody();
  let inPieces = 0;
  forSeeds(200, (random) => {
    const expected = some(random, body, 0);
    equal(body.bytes, expected.length);
    const pieces = body.take();
    if (pieces.length > 1) inPieces++;
    ok(Buffer.compare(concatBytes(pieces), expected) === 0);
  });
  ok(inPieces > 20);
  deepEqual(body.take().length, 1);
});
