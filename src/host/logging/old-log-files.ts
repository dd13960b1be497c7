/**
 * The rotated log files next to the current one. Names, limits and compression are those of lumberjack, which etcd
 * uses, so that either program can manage the other's files.
 *
 *     etcd.log                              the current file
 *     etcd-2026-12-21T12-30-00.000.log      until this time
 *     etcd-2026-12-20T07-15-30.250.log.gz
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

export interface Rotation {
  readonly bytesMax: number;
  /** How many rotated files to keep. 0 keeps all. */
  readonly filesMax: number;
  /** How many days to keep rotated files. 0 keeps them forever. */
  readonly daysMax: number;
  /** Names contain local time instead of UTC. */
  readonly localTime: boolean;
  readonly compress: boolean;
}

interface OldFile {
  readonly name: string;
  readonly uncompressedName: string;
  readonly unixMs: number;
}

const dayMs = 24 * 60 * 60 * 1000;
const minuteMs = 60_000;
const gzipSuffix = '.gz';

export class OldLogFiles {
  readonly rotation: Rotation;
  readonly #dir: string;
  readonly #prefix: string;
  readonly #extension: string;
  #pruning: Promise<void> = Promise.resolve();

  constructor(path: string, rotation: Rotation) {
    this.rotation = rotation;
    this.#dir = dirname(path);
    this.#extension = extname(path);
    this.#prefix = `${basename(path, this.#extension)}-`;
  }

  /** Returns the rotated file name for the current time. */
  nameAt(now: Date): string {
    const offsetMs = this.rotation.localTime ? now.getTimezoneOffset() * minuteMs : 0;
    const time = new Date(now.getTime() - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-');
    return join(this.#dir, `${this.#prefix}${time}${this.#extension}`);
  }

  /** Deletes and compresses old files as configured. Failures are retried after the next rotation. */
  prune(nowMs = Date.now()): Promise<void> {
    const { filesMax, daysMax, compress } = this.rotation;
    if (filesMax > 0 || daysMax > 0 || compress)
      this.#pruning = this.#pruning.then(() => this.#prune(nowMs)).catch(() => {});
    return this.#pruning;
  }

  async #prune(nowMs: number): Promise<void> {
    const { filesMax, daysMax, compress } = this.rotation;
    const files = await this.#list();
    // A file and its compressed copy count as one.
    const names = [...new Set(files.map(({ uncompressedName }) => uncompressedName))];
    const kept = new Set(filesMax > 0 ? names.slice(0, filesMax) : names);
    const oldestMs = daysMax > 0 ? nowMs - daysMax * dayMs : Number.NEGATIVE_INFINITY;
    for (const { name, uncompressedName, unixMs } of files) {
      const path = join(this.#dir, name);
      if (!kept.has(uncompressedName) || unixMs < oldestMs) await rm(path, { force: true });
      else if (compress && name === uncompressedName) await compressFile(path);
    }
  }

  /** Newest first. */
  async #list(): Promise<readonly OldFile[]> {
    const files: OldFile[] = [];
    for (const name of await readdir(this.#dir)) {
      const uncompressedName = name.endsWith(gzipSuffix) ? name.slice(0, -gzipSuffix.length) : name;
      if (!uncompressedName.startsWith(this.#prefix) || !uncompressedName.endsWith(this.#extension)) continue;
      const time = uncompressedName.slice(this.#prefix.length, uncompressedName.length - this.#extension.length);
      const [, day, hour, minute, second] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(time) ?? [];
      const unixMs = Date.parse(`${day}T${hour}:${minute}:${second}Z`);
      if (!Number.isNaN(unixMs)) files.push({ name, uncompressedName, unixMs });
    }
    return files.sort((a, b) => b.unixMs - a.unixMs);
  }
}

/** Compresses a file in Node's thread pool. Overwrites any partial output from an earlier process. */
async function compressFile(path: string): Promise<void> {
  const copy = `${path}${gzipSuffix}`;
  const { mode } = await stat(path);
  try {
    await pipeline(createReadStream(path), createGzip(), createWriteStream(copy, { mode }));
  } catch (cause) {
    await rm(copy, { force: true });
    throw cause;
  }
  await rm(path);
}
