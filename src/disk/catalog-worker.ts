/** A thread that checks a catalog in use: see `scrub/catalog-check.ts`. `workerData` is its path. */
import { statSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import type { Bytes } from '../base/bytes.js';
import { faultText } from '../base/fault.js';
import { DamagedFile } from './damage.js';
import { codeOf } from './platform.js';
import type { CatalogCheckResult } from './scrub/catalog-check.js';
import { DirectReader } from './scrub/direct-reader.js';
import { damageCodes } from './scrub/file-check.js';
import { StoppedCatalog } from './values/stopped-catalog.js';

/** The two pages that each commit overwrites, at the largest page size. */
const headBytes = 2 * 65_536;

/** The file as it was when its head was read. */
class LiveFile {
  readonly sizeBytes: number;
  readBytes = 0;
  readonly #reader = new DirectReader();
  readonly #head: Bytes;

  constructor(readonly path: string) {
    this.#head = this.#reader.readNow(path, 0, headBytes).slice();
    this.sizeBytes = statSync(path).size;
    this.readBytes = this.#head.length;
  }

  read(offset: number, length: number): Bytes {
    if (offset + length <= this.#head.length) return this.#head.subarray(offset, offset + length);
    const bytes = this.#reader.readNow(this.path, offset, length);
    if (bytes.length < length) throw new Error(`the file ends before byte ${offset + length}`);
    this.readBytes += length;
    return bytes;
  }

  close(): void {}
}

function checkFile(path: string): CatalogCheckResult {
  let file: LiveFile | undefined;
  try {
    file = new LiveFile(path);
    new StoppedCatalog(path, file).verify(() => {});
    return { readBytes: file.readBytes, fault: undefined };
  } catch (cause) {
    if (cause instanceof Error && 'syscall' in cause && !damageCodes.includes(codeOf(cause))) throw cause;
    return { readBytes: file?.readBytes ?? 0, fault: cause instanceof DamagedFile ? cause.what : faultText(cause) };
  }
}

parentPort?.postMessage(checkFile(String(workerData)));
