/** Checks the blocks of value files. Files only grow, so the blocks that were written before a check do not change. */
import { byteView } from '../../base/byte-view.js';
import { isIntact } from '../values/block.js';
import type { StoredValues } from '../values/stored-values.js';
import type { ValueFile } from '../values/value-file.js';
import { type FileCheck, type ReadFile, sliceBytes } from './file-check.js';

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
    yield { path: valueFile.path, isInUse, run: (read) => checkBlocks(valueFile, read) };
    if (valueFile === last || valueFile === files.last) return;
  }
}

async function checkBlocks(valueFile: ValueFile, read: ReadFile): Promise<string | undefined> {
  const { index, writtenBytes } = valueFile;
  for (const { offset, end } of index.dictionaryCopies) {
    const bytes = await read(offset, end - offset);
    if (!isIntact(byteView(bytes), 0, bytes.length)) return `bytes ${offset} to ${end} are damaged`;
  }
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
      if (!isIntact(stored, offset - start, end - start)) return `bytes ${offset} to ${end} are damaged`;
    }
  }
  return undefined;
}
