/** A file that has a temporary suffix until it is complete and durable. */
import { dirname } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import type { OpenFile } from '../io.js';
import { nodeIo } from '../node-io.js';

export class AtomicFile {
  readonly #path: string;
  readonly #tempPath: string;
  readonly #file: OpenFile;
  #isOpen = true;
  sizeBytes = 0;

  constructor(
    path: string,
    suffix: string,
    private readonly io = nodeIo,
  ) {
    this.#path = path;
    this.#tempPath = `${path}${suffix}`;
    this.#file = io.openNow(this.#tempPath, 'replace');
  }

  write(piece: Bytes): void {
    this.#file.writeNow(piece, this.sizeBytes);
    this.sizeBytes += piece.length;
  }

  finish(): void {
    this.#file.syncNow();
    this.#close();
    this.io.renameNow(this.#tempPath, this.#path);
    this.io.syncFolderNow(dirname(this.#path));
  }

  /** Removes the temporary file. Does nothing after `finish`. */
  discard(): void {
    this.#close();
    this.io.removeNow(this.#tempPath);
  }

  #close(): void {
    if (this.#isOpen) this.#file.closeNow();
    this.#isOpen = false;
  }
}
