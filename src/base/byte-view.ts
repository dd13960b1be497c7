/** A byte array with a `DataView` of the same memory. */
import type { Bytes } from './bytes.js';

export interface ByteView {
  readonly bytes: Bytes;
  readonly view: DataView;
}

export const byteView = (bytes: Bytes): ByteView => ({
  bytes,
  view: new DataView(bytes.buffer, bytes.byteOffset, bytes.length),
});
