/**
 * Writes the length prefix of a nested protobuf message after its content. The varint is padded to four bytes, so the
 * content never has to move.
 */
import type { Writer } from '../../wire/proto/writer.js';

const lengthBytes = 4;

/** Returns where the content begins. Pass that to `writeLength` when the message is complete. */
export function reserveLength(out: Writer): number {
  out.reserve(lengthBytes);
  out.at += lengthBytes;
  return out.at;
}

/** Overwrites the reserved bytes. The unused high digits are zero. */
export function writeLength({ bytes, at }: Writer, start: number): void {
  const length = at - start;
  for (let i = 0; i < lengthBytes; i++)
    bytes[start - lengthBytes + i] = ((length >>> (7 * i)) & 0x7f) | (i < lengthBytes - 1 ? 0x80 : 0);
}
