/** The error for a damaged file in a data directory. It always names the file and how to recover. */
import { damageAdvice } from '../formats/wal/open.js';

export class DamagedFile extends Error {
  override readonly name = 'DamagedFile';
  /** How to recover. The message ends with it too. */
  readonly advice: string;

  constructor(
    readonly path: string,
    /** What is wrong, and where in the file. */
    readonly what: string,
    options?: ErrorOptions & { readonly advice?: string },
  ) {
    super(`${path}: ${what}; ${options?.advice ?? damageAdvice}`, options);
    this.advice = options?.advice ?? damageAdvice;
  }
}

export const damagedBytes = (path: string, offset: number, end: number): DamagedFile =>
  new DamagedFile(path, `bytes ${offset} to ${end} are damaged`);

/** Reports an `ENOENT` in a running member's folder as damage. */
export const missingFileIn = (folder: string, cause: Error): DamagedFile =>
  new DamagedFile(folder, `the folder or a file in it is missing (${cause.message})`, { cause });
