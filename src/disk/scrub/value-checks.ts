/**
 * Checks the blocks of value files, by unpacking each and comparing its rows with its summary. Files only grow, so the
 * blocks that were written before a check do not change.
 */
import { byteView } from '../../base/byte-view.js';
import type { Io } from '../io.js';
import { Block } from '../values/block.js';
import { type Dictionary, decodeDictionary, noDictionary } from '../values/dictionary.js';
import type { StoredValues } from '../values/stored-values.js';
import type { ValueFile } from '../values/value-file.js';
import { type FileCheck, type ReadFile, sliceBytes } from './file-check.js';

/** The bytes to unpack per turn. One read may hold a thousand times its size. */
const unpackedSliceBytes = 512 << 10;

/** Yields a check per value file. Skips files created later, because a busy member may outpace the scrub. */
export function* valueChecks(values: StoredValues): Generator<FileCheck> {
  const { files } = values;
  const checked = new Set<ValueFile>();
  const last = files?.last;
  while (files !== undefined && values.files === files) {
    const valueFile = files.all.find((each) => !checked.has(each));
    if (valueFile === undefined) return;
    checked.add(valueFile);
    const isInUse = () => values.files === files && files.all.includes(valueFile);
    yield { path: valueFile.path, isInUse, run: (read) => checkBlocks(values.io, valueFile, read) };
    if (valueFile === last || valueFile === files.last) return;
  }
}

async function checkBlocks(io: Io, valueFile: ValueFile, read: ReadFile): Promise<string | undefined> {
  const { index, writtenBytes } = valueFile;
  const block = new Block();
  let dictionary: Dictionary | undefined = noDictionary;
  for (const { offset, end } of writtenBytes > 0 ? index.dictionaryCopies : []) {
    dictionary = decodeDictionary(await read(offset, end - offset));
    if (dictionary === undefined) return `bytes ${offset} to ${end} are damaged`;
  }
  let unpackedBytes = 0;
  const isWritten = (number: number) => number < index.count && index.offsetOf(number) < writtenBytes;
  for (let from = 0; isWritten(from);) {
    const start = index.offsetOf(from);
    let to = from + 1;
    while (isWritten(to) && valueFile.endOf(to) - start <= sliceBytes) to++;
    const bytes = await read(start, valueFile.endOf(to - 1) - start);
    const stored = byteView(bytes);
    for (; from < to; from++) {
      const [offset, end] = [index.offsetOf(from), valueFile.endOf(from)];
      if (end - start > bytes.length) return `bytes ${start + bytes.length} to ${writtenBytes} are missing`;
      if (!block.openStored(stored, offset - start, end - start, dictionary))
        return `bytes ${offset} to ${end} are damaged`;
      unpackedBytes += block.end - block.start;
      if (unpackedBytes >= io.scaled(unpackedSliceBytes)) unpackedBytes = await io.nextTurn().then(() => 0);
    }
  }
  return undefined;
}
