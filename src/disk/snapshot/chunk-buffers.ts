/**
 * The buffers for the chunks of a snapshot's files. With a new buffer for each chunk, V8 would mark its entire heap
 * several times a second, which takes a quarter of the CPU during a transfer.
 */
import type { Bytes } from '../../base/bytes.js';

export const chunkBytes = 512 << 10;

/** The reference is weak, so that the buffers are freed once no transfer uses them. */
let spare = new WeakRef<Bytes[]>([]);

/** The buffer may still hold the bytes of an earlier chunk. */
export const takeChunkBuffer = (length: number): Bytes =>
  length > chunkBytes
    ? new Uint8Array(length)
    : (spare.deref()?.pop() ?? new Uint8Array(chunkBytes)).subarray(0, length);

/** Nothing may use the memory of `bytes` afterwards. Any buffer of another size is left to the garbage collector. */
export function releaseChunkBuffer({ buffer }: Bytes): void {
  if (buffer.byteLength !== chunkBytes) return;
  const buffers = spare.deref() ?? [];
  if (buffers.length === 0) spare = new WeakRef(buffers);
  buffers.push(new Uint8Array(buffer));
}
