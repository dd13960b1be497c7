/** Reads the blocks of one value file of a stopped member, including damaged ones. */

import { byteView } from '../../base/byte-view.js';
import type { Bytes } from '../../base/bytes.js';
import { nodeIo } from '../node-io.js';
import { Block } from './block.js';
import { decodeDictionary, dictionaryIn, readDictionaryBytes } from './dictionary.js';
import type { ListedFile } from './stopped-catalog.js';

/** The minimum size of a read. */
const readBytes = 1 << 20;

export interface ListedBlock {
  /** The bytes [offset, end) of the file. */
  readonly offset: number;
  readonly end: number;
  /** The number of revisions in all blocks before this one. */
  readonly rowsBefore: number;
  /** A cursor at the block's first row. Undefined if the block is damaged or missing. */
  readonly block: Block | undefined;
}

/**
 * Yields the file's blocks. `onBadCopy` is called for a damaged copy of the dictionary, which loses no rows if the
 * other copy is intact.
 */
export function* listedBlocks(
  path: string,
  { index, length }: ListedFile,
  onBadCopy?: (offset: number, end: number) => void,
  io = nodeIo,
): Generator<ListedBlock> {
  const file = io.openNow(path, 'read');
  try {
    const block = new Block();
    const size = file.sizeNow();
    let bytes: Bytes = readDictionaryBytes(file, index.dictionaryBytes);
    const dictionary = dictionaryIn(bytes);
    for (const { offset, end } of index.dictionaryCopies)
      if (decodeDictionary(bytes.subarray(offset, end)) === undefined) onBadCopy?.(offset, end);
    let from = 0;
    let to = 0;
    for (let number = 0; number < index.count; number++) {
      const offset = index.offsetOf(number);
      const end = number + 1 < index.count ? index.offsetOf(number + 1) : length;
      if (end > to && end <= size) {
        bytes = new Uint8Array(Math.min(Math.max(end - offset, readBytes), size - offset));
        from = offset;
        to = offset + file.readNow(bytes, 0, bytes.length, offset);
      }
      const isValid = end <= to && block.openStored(byteView(bytes), offset - from, end - from, dictionary);
      yield { offset, end, rowsBefore: index.rowsBefore(number), block: isValid ? block : undefined };
    }
  } finally {
    file.closeNow();
  }
}
