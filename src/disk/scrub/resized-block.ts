/**
 * Replaces a block of a halted member's value file by a larger one, which takes a new file.
 *
 *     the new file, synced -> one commit of the catalog lists it in place of the old one -> the old one is deleted
 *
 * After a crash at any step, the catalog lists a complete file, and the next start deletes the other.
 */
import { join } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Io, withFileNow } from '../io.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import { BlockIndex } from '../values/block-index.js';
import { entriesOfUpdate, entryNamesOf } from '../values/catalog.js';
import { manifestIn } from '../values/catalog-entries.js';
import { pageOf } from '../values/entry-table.js';
import { Manifest } from '../values/manifest.js';
import { readManifest } from '../values/manifest-format.js';
import { type ListedFile, readCatalog } from '../values/stopped-catalog.js';
import { valueFileName } from '../values/value-file.js';

const writeBytes = 1 << 20;

export interface Replacement {
  readonly file: ListedFile;
  /** The block to replace, and its new bytes. */
  readonly number: number;
  readonly bytes: Bytes;
  /** Reads another block of the file, or a copy of its dictionary. It may return less only of a damaged one. */
  readonly read: (offset: number, end: number) => Bytes;
}

/** Returns the new file as the catalog lists it. */
export function replaceBlock(io: Io, folder: string, replacement: Replacement): ListedFile {
  const { file } = replacement;
  const number = 1 + Math.max(...readCatalog(folder, undefined, undefined, io).map((listed) => listed.number));
  const path = join(folder, valueFileName(number));
  const dropLists = Math.sign(file.dropped.length);
  let copy: ListedFile;
  try {
    copy = { ...file, ...writeCopy(io, path, replacement), number, dropLists, dropListsFound: dropLists };
    io.syncFolderNow(folder);
  } catch (cause) {
    // The repair may now need the space for a peer's database.
    io.removeNow(path);
    throw cause;
  }
  replaceEntries(io, manifestIn(folder), file, copy);
  io.removeNow(join(folder, valueFileName(file.number)));
  return copy;
}

function writeCopy(io: Io, path: string, { file, number, bytes, read }: Replacement) {
  const [old, index] = [file.index, new BlockIndex()];
  const output = new Writer();
  let writtenBytes = 0;
  withFileNow(io, path, 'replace', (target) => {
    const flush = () => {
      target.writeNow(output.bytes.subarray(0, output.at), writtenBytes);
      writtenBytes += output.at;
      output.reset();
    };
    const add = (content: Bytes, length: number) => {
      output.raw(content, 0, content.length);
      for (let at = content.length; at < length; at++) output.byte(0);
      if (output.at >= writeBytes) flush();
    };
    for (const { offset, end } of old.dictionaryCopies) add(read(offset, end), end - offset);
    for (let at = 0; at < old.count; at++) {
      const [offset, end] = [old.offsetOf(at), at + 1 < old.count ? old.offsetOf(at + 1) : file.length];
      index.add(old.mainOf(at), old.subOf(at), writtenBytes + output.at, old.rowsBefore(at), old.isDense(at));
      add(at === number ? bytes : read(offset, end), end - offset);
    }
    flush();
    target.syncNow();
  });
  return { index, length: writtenBytes };
}

function replaceEntries(io: Io, path: string, old: ListedFile, copy: ListedFile): void {
  const added = entriesOfUpdate({ ...copy, valueFile: copy, fromBlock: 0, blocks: copy.index.count }, 0);
  const source = new DatabaseFile(path, io);
  let manifest: Manifest | undefined;
  try {
    manifest = Manifest.open(io, path, readManifest(path, source));
    manifest.commitNow([
      ...entryNamesOf(old).map((name) => pageOf(name, undefined)),
      ...added.map(([name, value]) => pageOf(name, value)),
    ]);
  } finally {
    manifest?.close();
    source.close();
  }
}
