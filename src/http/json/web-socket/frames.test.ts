// Proves: messages arrive whole, however they are split into frames and chunks. Broken rules close the connection.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes, noBytes, text, utf8 } from '../../../base/bytes.js';
import { forSeeds } from '../../../base/fixtures/seeds.js';
import { closeCode, FrameReader, frameOf, opcode } from './frames.js';

/** A frame of a client: masked. */
function masked(frame: Bytes, mask: Bytes): Bytes {
  const length = (frame[1] as number) < 126 ? 2 : frame[1] === 126 ? 4 : 10;
  const head = frame.slice(0, length);
  head[1] = (head[1] as number) | 0x80;
  return concatBytes([head, mask, frame.slice(length).map((byte, at) => byte ^ (mask[at & 3] as number))]);
}

class Sink {
  readonly seen: string[] = [];
  message = (bytes: Bytes, start: number, end: number) => void this.seen.push(text(bytes.subarray(start, end)));
  ping = (payload: Bytes) => void this.seen.push(`ping ${text(payload)}`);
  closed = (code: number, reason: string) => void this.seen.push(`closed ${code} ${reason}`);
}

function read(bytes: Bytes, max = 1 << 20): string[] {
  const sink = new Sink();
  new FrameReader(sink, max).add(bytes, 0, bytes.length);
  return sink.seen;
}

const plainMask = Uint8Array.of(1, 2, 3, 4);
const from = (code: number, payload: string, isFinal = true) =>
  masked(frameOf(code, isFinal, utf8(payload)), plainMask);

test('messages in any frames and chunks', () => {
  forSeeds(200, (random) => {
    const frames: Bytes[] = [];
    const sent: string[] = [];
    for (let left = 1 + random.below(5); left > 0; left--) {
      const message = 'm'.repeat(random.pick([0, 1, 125, 126, 127, 70_000]));
      const cut = random.below(message.length + 1);
      const pieces = random.oneIn(2) ? [message] : [message.slice(0, cut), message.slice(cut)];
      for (const [index, piece] of pieces.entries()) {
        const isLast = index === pieces.length - 1;
        frames.push(
          masked(frameOf(index === 0 ? opcode.text : opcode.continuation, isLast, utf8(piece)), random.bytes(4)),
        );
        if (!random.oneIn(3)) continue;
        // Control frames may come between the frames of a message.
        frames.push(from(opcode.ping, 'p'));
        if (!isLast) sent.push('ping p');
        else sent.push(message, 'ping p');
      }
      if (sent.at(-1) !== 'ping p' || frames.at(-1)?.[0] !== 0x89) sent.push(message);
    }
    const all = concatBytes(frames);
    const sink = new Sink();
    const reader = new FrameReader(sink, 1 << 20);
    for (let at = 0; at < all.length;) {
      const end = Math.min(all.length, at + 1 + random.below(random.oneIn(2) ? 5 : 100_000));
      reader.add(all, at, end);
      at = end;
    }
    deepEqual(sink.seen, sent);
  });
});

test('broken rules', () => {
  const close = (reason: string) => [`closed ${closeCode.protocolError} ${reason}`];
  deepEqual(read(frameOf(opcode.text, true, utf8('a'))), close('bad MASK'));
  deepEqual(read(from(3, 'a')), close('bad opcode 3'));
  deepEqual(read(from(0x40 | opcode.text, 'a')), close('RSV set'));
  deepEqual(read(from(opcode.continuation, 'a')), close('continuation after FIN'));
  deepEqual(read(concatBytes([from(opcode.text, 'a', false), from(opcode.text, 'b')])), close('data before FIN'));
  deepEqual(read(from(opcode.ping, 'a', false)), close('FIN not set on control'));
  deepEqual(read(from(opcode.ping, 'a'.repeat(126))), close('len > 125 for control'));
});

test('a message that is too large is refused before it has arrived', () => {
  const huge = from(opcode.text, 'a'.repeat(70_000));
  deepEqual(read(huge.slice(0, 20), 69_999), [`closed ${closeCode.tooLarge} `]);
  const halves = concatBytes([from(opcode.text, 'aaa', false), from(opcode.continuation, 'aaa')]);
  deepEqual(read(halves, 5), [`closed ${closeCode.tooLarge} `]);
});

test('nothing is read after a close', () => {
  const closing = masked(frameOf(opcode.close, true, Uint8Array.of(0x03, 0xe9)), plainMask);
  deepEqual(read(concatBytes([closing, from(opcode.text, 'late')])), ['closed 1001 ']);
  deepEqual(read(masked(frameOf(opcode.close, true, noBytes), plainMask)), ['closed 1000 ']);
  equal(read(noBytes).length, 0);
});
