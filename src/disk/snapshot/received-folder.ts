/**
 * A snapshot that was received as files. In that case `<index>.snap.db` is a folder whose value files hold the
 * revisions. Its `db` file holds the other records, in etcd's format.
 */

import { join } from 'node:path';
import type { BoltEntry } from '../../formats/bolt/bolt-file.js';
import { revisionBytes, writeRevision } from '../../mvcc/revision-bytes.js';
import { damagedBytes } from '../damage.js';
import { type Io, withFile } from '../io.js';
import { makeFolders } from '../os/make-folders.js';
import type { DiskReserve } from '../space/disk-reserve.js';
import { listedBlocks } from '../values/listed-blocks.js';
import { readCatalog } from '../values/stopped-catalog.js';
import { valueFileName } from '../values/value-file.js';
import { writeWithReserve } from '../values/write-blocks.js';

export const isReceivedFolder = (io: Io, path: string): boolean => io.statNow(path)?.isFolder === true;

/** The file in etcd's format, for either kind of snapshot. */
export const databaseOfReceived = (io: Io, path: string): string =>
  isReceivedFolder(io, path) ? join(path, 'db') : path;

/** Populates a new value folder. The snapshot is left unchanged, so this can be repeated after a crash. */
export async function copyReceivedFiles(io: Io, from: string, to: string, reserve?: DiskReserve): Promise<void> {
  makeFolders(to, io);
  const copy = async (name: string) => {
    await io.copy(join(from, name), join(to, name)).catch((cause: unknown) => {
      if (reserve === undefined) throw cause;
      return copyWithReserve(io, join(from, name), join(to, name), reserve);
    });
    await withFile(io, join(to, name), 'update', (file) => file.sync());
  };
  const names = readCatalog(from, undefined, undefined, io).map(({ number }) => valueFileName(number));
  for (const mutable of ['catalog', ...names.splice(-1)]) await copy(mutable);
  if (io.exists(join(from, 'index'))) names.push('index');
  for (const name of names) await io.link(join(from, name), join(to, name)).catch(() => copy(name));
}

/** Copies a file piece by piece, so that each write can get space from the reserve. */
async function copyWithReserve(io: Io, from: string, to: string, reserve: DiskReserve): Promise<void> {
  const target = reserve.retryCreate(() => io.openNow(to, 'replace'));
  const piece = new Uint8Array(io.scaled(1 << 20));
  try {
    await withFile(io, from, 'read', async (source) => {
      for (let at = 0, length = 1; length > 0; at += length) {
        length = await source.read(piece, at);
        await writeWithReserve(target, piece.subarray(0, length), at, reserve.retryWrite.bind(reserve));
      }
    });
  } finally {
    await target.close();
  }
}

/** Returns the newest row at or before `revision`, encoded as an etcd database entry. */
export function newestRowIn(io: Io, folder: string, revision: number): BoltEntry | undefined {
  let newest: BoltEntry | undefined;
  for (const file of readCatalog(folder, undefined, undefined, io).reverse()) {
    if (newest !== undefined) break;
    if (file.index.mainOf(0) > revision) continue;
    const [path, dropped] = [join(folder, valueFileName(file.number)), new Set(file.dropped)];
    for (const { block, rowsBefore, offset, end } of listedBlocks(path, file, undefined, io)) {
      if (block === undefined) throw damagedBytes(path, offset, end);
      if (block.main > revision) break;
      for (; block.hasRow && block.main <= revision; block.next()) {
        if (dropped.has(rowsBefore + block.position)) continue;
        newest = { key: new Uint8Array(revisionBytes + Number(block.isTombstone)), value: block.value().slice() };
        writeRevision(newest.key, 0, block.main, block.sub, block.isTombstone);
      }
    }
  }
  return newest;
}
