/** A file that has a temporary suffix until it is complete and durable. */
import { closeSync, constants, copyFileSync, openSync, rmSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Bytes } from '../base/bytes.js';
import { renameNow, syncFileNow, syncFolderNow } from './platform.js';

export class UnfinishedFile {
  readonly #path: string;
  readonly #unfinished: string;
  readonly #file: number;
  #isOpen = true;
  sizeBytes = 0;

  constructor(path: string, end: string) {
    this.#path = path;
    this.#unfinished = `${path}${end}`;
    this.#file = openSync(this.#unfinished, 'w', 0o600);
  }

  write(piece: Bytes): void {
    for (let at = 0; at < piece.length; ) at += writeSync(this.#file, piece, at);
    this.sizeBytes += piece.length;
  }

  finish(): void {
    syncFileNow(this.#file);
    this.#close();
    renameNow(this.#unfinished, this.#path);
    syncFolderNow(dirname(this.#path));
  }

  /** Removes the file, unless it is finished. */
  drop(): void {
    this.#close();
    rmSync(this.#unfinished, { force: true });
  }

  #close(): void {
    if (this.#isOpen) closeSync(this.#file);
    this.#isOpen = false;
  }
}

/** Copies a file into a folder that is not in use yet. The caller syncs that folder. */
export function copyDurably(from: string, to: string): void {
  copyFileSync(from, to, constants.COPYFILE_FICLONE);
  const file = openSync(to, 'r+');
  try {
    syncFileNow(file);
  } finally {
    closeSync(file);
  }
}
