/** Rebuilds the list of value files from the files themselves, after commits of the catalog were lost. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { byteView } from '../../base/byte-view.js';
import { noBytes } from '../../base/bytes.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import { Block } from '../values/block.js';
import { blockHeaderBytes, storedBytesAt } from '../values/block-format.js';
import { BlockIndex } from '../values/block-index.js';
import { dictionaryIn, noDictionary } from '../values/dictionary.js';
import { byFirstRevision, type ListedFile } from '../values/stopped-catalog.js';
import { valueFileName } from '../values/value-file.js';

export const valueFileNumbersIn = (folder: string): number[] =>
  readdirSync(folder)
    .filter((name) => /^[\da-f]{16}\.values$/.test(name))
    .map((name) => Number.parseInt(name, 16));

/** Returns the files in the order of their first revisions. A reclaim's output may overlap its sources. */
export function salvagedFiles(folder: string, listed: readonly ListedFile[]): ListedFile[] {
  const pathOf = (number: number) => join(folder, valueFileName(number));
  const missing = listed.filter(({ number }) => !existsSync(pathOf(number)));
  // The last block of a file can hold any revision up to the first of the next file.
  const endOf = (file: ListedFile) =>
    listed
      .slice(listed.indexOf(file) + 1)
      .find(({ index }) => index.count > 0)
      ?.index.mainOf(0) ?? file.index.mainOf(file.index.count - 1);
  const files = listed.map((file) => {
    if (missing.includes(file)) return file;
    // Only the newest file can end in uncommitted rows, which the log would add a second time.
    const mayBeNewest = file === listed.at(-1) || file.index.count === 0;
    const found = findBlocks(pathOf(file.number), mayBeNewest ? file.length : Infinity);
    return found.length >= file.length || file.index.count === 0 ? { ...file, ...found } : file;
  });
  for (const number of valueFileNumbersIn(folder).sort((a, b) => b - a)) {
    if (listed.some((file) => file.number === number)) continue;
    const found = findBlocks(pathOf(number), Infinity);
    const main = found.index.mainOf(0);
    // A file is deleted only after its copy is committed. Other unlisted files may be uncommitted or outdated.
    const source = missing.find((file) => file.number < number && file.index.mainOf(0) <= main && main <= endOf(file));
    const isOutdated = files.some(
      (file) => file.number > number && !missing.includes(file) && startsWithin(file.index, found.index),
    );
    if (source !== undefined && !isOutdated) files.push({ ...source, ...found, number, dropped: [] });
  }
  return files.sort(byFirstRevision);
}

function startsWithin(file: BlockIndex, other: BlockIndex): boolean {
  const order = (block: number) => file.mainOf(0) - other.mainOf(block) || file.subOf(0) - other.subOf(block);
  return file.count > 0 && order(0) >= 0 && order(other.count - 1) <= 0;
}

/** Rebuilds a file's block index by walking the block headers, up to the first damaged block. */
function findBlocks(path: string, lengthMax: number): Pick<ListedFile, 'index' | 'length' | 'rows'> {
  const source = new DatabaseFile(path);
  try {
    const end = Math.min(lengthMax, source.sizeBytes);
    const read = (at: number, length: number) => (length > 0 && at + length <= end ? source.read(at, length) : noBytes);
    const sizeAt = (at: number) =>
      at + blockHeaderBytes > end ? 0 : storedBytesAt(byteView(read(at, blockHeaderBytes)).view, 0);
    const dictionary = dictionaryIn(read(0, 2 * sizeAt(0))) ?? noDictionary;
    const found = { index: new BlockIndex(), length: 2 * dictionary.stored.length, rows: 0 };
    for (const block = new Block(); ;) {
      const bytes = read(found.length, sizeAt(found.length));
      if (!block.openStored(byteView(bytes), 0, bytes.length, dictionary)) return found;
      found.index.add(block.main, block.sub, found.length, found.rows, false);
      for (; block.hasRow; block.next()) found.rows++;
      found.length += bytes.length;
    }
  } finally {
    source.close();
  }
}
