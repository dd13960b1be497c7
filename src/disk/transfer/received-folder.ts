/**
 * A snapshot that was received as files. In that case `<index>.snap.db` is a folder whose value files hold the
 * revisions. Its `db` file holds the other records, in etcd's format.
 */

import { existsSync, statSync } from 'node:fs';
import { link, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { revisionBytes, writeRevision } from '../../mvcc/revision-bytes.js';
import type { BoltEntry } from '../../wire/bolt/bolt-file.js';
import { damagedBytes } from '../damage.js';
import type { DiskReserve } from '../space/room.js';
import { copyDurably } from '../unfinished-file.js';
import { listedBlocks } from '../values/listed-blocks.js';
import { readCatalog } from '../values/stopped-catalog.js';
import { valueFileName } from '../values/value-file.js';

export const isReceivedFolder = (path: string): boolean =>
  statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/** The file in etcd's format, for either kind of snapshot. */
export const databaseOfReceived = (path: string): string => (isReceivedFolder(path) ? join(path, 'db') : path);

/** Populates a new value folder. The snapshot is left unchanged, so this can be repeated after a crash. */
export async function copyReceivedFiles(from: string, to: string, room?: DiskReserve): Promise<void> {
  await mkdir(to, { recursive: true, mode: 0o700 });
  const copy = async (name: string) => {
    const attempt = () => copyDurably(join(from, name), join(to, name));
    try {
      attempt();
    } catch (cause) {
      if (room === undefined) throw cause;
      await room.repeat(cause, 4 << 20, attempt);
    }
  };
  const names = readCatalog(from).map(({ number }) => valueFileName(number));
  for (const growing of ['catalog', ...names.splice(-1)]) await copy(growing);
  if (existsSync(join(from, 'index'))) names.push('index');
  for (const name of names) await link(join(from, name), join(to, name)).catch(() => copy(name));
}

/** Returns the newest row at or before `revision`, encoded as an etcd database entry. */
export function newestRowIn(folder: string, revision: number): BoltEntry | undefined {
  let newest: BoltEntry | undefined;
  for (const file of readCatalog(folder).reverse()) {
    if (newest !== undefined) break;
    if (file.index.mainOf(0) > revision) continue;
    const [path, dropped] = [join(folder, valueFileName(file.number)), new Set(file.dropped)];
    for (const { block, rowsBefore, offset, end } of listedBlocks(path, file)) {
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
