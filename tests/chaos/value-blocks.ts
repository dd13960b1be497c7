/** Finds and changes values in a member's files, where they are compressed. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { byteView } from '../../dist/base/byte-view.js';
import { finish } from '../../dist/base/tasks/work.js';
import { valuesFolderOf } from '../../dist/disk/data-dir/layout.js';
import { nodeIo } from '../../dist/disk/node-io.js';
import { replaceBlock } from '../../dist/disk/scrub/resized-block.js';
import { Block } from '../../dist/disk/values/block.js';
import { blockKind, kindAt, padded, seal, storedBytesAt } from '../../dist/disk/values/block-format.js';
import { BlockPacker } from '../../dist/disk/values/block-packer.js';
import { BlockWriter } from '../../dist/disk/values/block-writer.js';
import { decodeDictionary, isZstd, noDictionary } from '../../dist/disk/values/dictionary.js';
import { readCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { valueFileName } from '../../dist/disk/values/value-file.js';

type Stored = { readonly dataDir: string };

const textOf = (value: Uint8Array) => Buffer.from(value).toString('latin1');

/** Returns the first intact block with a value that has `text`, if there is one. The member may be running. */
export function findBlock({ dataDir }: Stored, text: string) {
  const folder = valuesFolderOf(dataDir);
  for (const name of readdirSync(folder).filter((each) => each.endsWith('.values'))) {
    const path = join(folder, name);
    const file = byteView(new Uint8Array(readFileSync(path)));
    const { bytes, view } = file;
    let dictionary = noDictionary;
    for (let start = 0, end = 0; start + 8 <= bytes.length; start = end) {
      end = start + storedBytesAt(view, start);
      if (end > bytes.length) break;
      const found = decodeDictionary(bytes.subarray(start, end));
      if (found !== undefined && isZstd(found)) dictionary = found;
      const block = new Block();
      if (!block.openStored(file, start, end, dictionary)) continue;
      const rows = [];
      for (; block.hasRow; block.next())
        rows.push({ main: block.main, sub: block.sub, isTombstone: block.isTombstone, value: textOf(block.value()) });
      if (rows.some(({ value }) => value.includes(text))) return { path, file, start, end, rows, dictionary };
    }
  }
  return undefined;
}

export function blockWith(member: Stored, text: string) {
  const block = findBlock(member, text);
  if (block === undefined) throw new Error(`no value file of ${member.dataDir} has ${text}`);
  return block;
}

/** Replaces a text in a block of a stopped member, so that neither its checksum nor its summary shows that. */
export function replaceText(member: Stored, right: string, wrong: string): void {
  const { path, file, start, end, rows, dictionary } = blockWith(member, right);
  const writer = new BlockWriter();
  for (const { main, sub, isTombstone, value } of rows)
    writer.add(main, sub, isTombstone, new Uint8Array(Buffer.from(value.replaceAll(right, wrong), 'latin1')));
  const block =
    kindAt(file.view, start) === blockKind.plain
      ? seal(writer.bytes, blockKind.plain)
      : finish(new BlockPacker().compress(writer, dictionary.codec));
  if (block === undefined) throw new Error('the block could not be compressed');
  if (block.length <= end - start) {
    file.bytes.set(padded(block, end - start), start);
    return writeFileSync(path, file.bytes);
  }
  const folder = valuesFolderOf(member.dataDir);
  const listed = readCatalog(folder).find(({ number }) => valueFileName(number) === basename(path));
  if (listed === undefined) throw new Error(`the catalog does not list ${path}`);
  let number = 0;
  while (listed.index.offsetOf(number) < start) number++;
  replaceBlock(nodeIo, folder, {
    file: listed,
    number,
    bytes: block,
    read: (from, to) => file.bytes.subarray(from, to),
  });
}
