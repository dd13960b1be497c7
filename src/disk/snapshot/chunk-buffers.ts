/**
 * A buffer pool for the chunks of a snapshot transfer. With a new buffer for each chunk, V8 would mark its entire heap
 * several times a second, which takes a quarter of the CPU during a transfer.
 */
import type { Bytes } from '../../base/bytes.js';

export const chunkBytes = 512 << 10;

/** The reference is weak, so that the buffers are freed once no transfer uses them. */
let pool = new WeakRef<Bytes[]>([]);

/** Returns a buffer of `length` bytes, from the pool if possible. It is not zeroed. */
export const takeChunkBuffer = (length: number): Bytes =>
  length > chunkBytes
    ? new Uint8Array(length)
    : (pool.deref()?.pop() ?? new Uint8Array(chunkBytes)).subarray(0, length);

/** Returns a buffer to the pool, unless it has another size. The caller must not use it afterwards. */
export function releaseChunkBuffer({ buffer }: Bytes): void {
  if (buffer.byteLength !== chunkBytes) return;
  const buffers = pool.deref() ?? [];
  if (buffers.length === 0) pool = new WeakRef(buffers);
  buffers.push(new Uint8Array(buffer));
}
