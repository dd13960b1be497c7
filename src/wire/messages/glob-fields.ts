/**
 * The extension for keys by pattern: `glob` in requests, and `filtered` in responses. Both have this field number, which
 * etcd does not use, and so ignores.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Reader } from '../proto/reader.js';
import type { Writer } from '../proto/writer.js';

export const globField = 100;
export const globTag = globField * 8 + 2;
/** The encoded size of `filtered: true`. */
export const filteredBytes = 3;

export function writeFiltered(to: Writer): void {
  to.varint(globField * 8);
  to.byte(1);
}

/** Returns a view of the field's bytes. An empty pattern is none. */
export function readGlob(from: Reader): Bytes | undefined {
  const glob = from.view();
  return glob.length === 0 ? undefined : glob;
}
