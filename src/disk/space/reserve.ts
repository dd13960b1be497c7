/**
 * The reserve: disk space that a member preallocates for when its disk is full. It is a folder:
 *
 *     space             truncated to release blocks
 *     inode-0 ... 15    empty files, for a file system that has no inode left
 *
 * The content is irrelevant, and any of it may be missing. It stays when the member stops, because the next start needs
 * it if the disk has filled meanwhile.
 */
import { randomFillSync } from 'node:crypto';
import { join } from 'node:path';
import { type Io, type OpenFile, readFileSize, withFileNow } from '../io.js';

export const spareFilesMax = 16;
const spareNames = Array.from({ length: spareFilesMax }, (_, i) => `inode-${i}`);
const probeFiles = 4;

let filler: Uint8Array | undefined;
/** Writes random bytes, because a compressing file system allocates no space for zeroes. */
function writeFiller(file: OpenFile, from: number, to: number): void {
  filler ??= randomFillSync(new Uint8Array(128 << 10));
  for (let at = from; at < to; at += filler.length) file.writeNow(filler.subarray(0, to - at), at);
}

export class Reserve {
  readonly #folder: string;
  readonly #path: string;
  bytes = 0;
  #spareFileNames: string[] = [];

  /** Reuses the reserve of an earlier run, without writing anything. */
  constructor(
    private readonly io: Io,
    folder: string,
  ) {
    this.#folder = folder;
    this.#path = join(folder, 'space');
    this.inspect();
  }

  get spareFiles(): number {
    return this.#spareFileNames.length;
  }

  /** Measures the reserve's real size. An operator may have deleted it, and a copied directory may be sparse. */
  inspect(): void {
    this.#spareFileNames = [];
    try {
      this.#spareFileNames = this.io.listNow(this.#folder).filter((name) => spareNames.includes(name));
      const { sizeBytes = 0, allocatedBytes = 0 } = this.io.statNow(this.#path) ?? {};
      this.bytes = sizeBytes > 1 << 20 && allocatedBytes === 0 ? 0 : sizeBytes;
    } catch {
      this.bytes = 0;
    }
  }

  /** Like `inspect`, but first warms the kernel's caches, so that a stalled disk does not block the thread. */
  async inspectAsync(): Promise<void> {
    await Promise.allSettled([this.io.list(this.#folder), readFileSize(this.io, this.#path)]);
    this.inspect();
  }

  /** Grows the reserve. If the disk fills up, it keeps the space allocated so far and throws. */
  growTo(bytes: number): void {
    this.#makeFolder();
    const file = this.io.openNow(this.#path, 'create');
    try {
      file.truncateNow(this.bytes);
      writeFiller(file, this.bytes, bytes);
    } finally {
      this.bytes = file.sizeNow();
      // Sync now. Otherwise the kernel flushes everything at once later, which delays log syncs.
      const close = () => file.closeNow();
      file.sync().then(close, close);
    }
    for (const name of spareNames.filter((each) => !this.#spareFileNames.includes(each))) {
      this.io.openNow(join(this.#folder, name), 'create').closeNow();
      this.#spareFileNames.push(name);
    }
  }

  /** Releases space to the file system. Returns false if the reserve was empty. */
  release(bytes: number): boolean {
    if (this.bytes === 0) return false;
    this.bytes = Math.max(0, this.bytes - bytes);
    try {
      withFileNow(this.io, this.#path, 'create', (file) => file.truncateNow(this.bytes));
    } catch {
      // On a copy-on-write file system, even truncation may need space.
      this.bytes = 0;
      this.io.removeNow(this.#path);
    }
    return true;
  }

  /** Prevents reflinks to the reserve at shutdown, because operators often copy a stopped member's directory. */
  close(): void {
    this.io.preventReflinks(this.#path);
  }

  /** Releases one inode. Returns false if none is left. */
  releaseInode(): boolean {
    const name = this.#spareFileNames.pop();
    if (name !== undefined) this.io.removeNow(join(this.#folder, name));
    return name !== undefined;
  }

  /** Writes test files totalling `bytes`, and throws on failure. This is the only way to detect a disk quota. */
  probe(bytes: number): void {
    this.#makeFolder();
    const paths = Array.from({ length: probeFiles }, (_, i) => join(this.#folder, `probe-${i}`));
    try {
      for (const path of paths)
        withFileNow(this.io, path, 'replace', (file) => writeFiller(file, 0, Math.ceil(bytes / probeFiles)));
    } finally {
      for (const path of paths) this.io.removeNow(path);
    }
  }

  /** Creates the folder but not its parent. A missing parent means that the data directory is being deleted. */
  #makeFolder(): void {
    if (!this.io.exists(this.#folder)) this.io.makeFolderNow(this.#folder);
  }
}
