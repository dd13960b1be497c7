/** The error for a damaged file in a data directory. It always names the file and the way out. */
import { damageAdvice } from '../wire/wal/open.js';

export class DamagedFile extends Error {
  override readonly name = 'DamagedFile';

  constructor(
    readonly path: string,
    /** What is wrong, and where in the file. */
    readonly what: string,
    options?: ErrorOptions & { readonly advice?: string },
  ) {
    super(`${path}: ${what}; ${options?.advice ?? damageAdvice}`, options);
  }
}

/** LMDB's errors for pages that are not what it has written. `BAD_TXN` follows such an error that it has not passed on. */
const badPage = /^MDB_(CORRUPTED|PAGE_NOTFOUND|BAD_TXN|INVALID|INCOMPATIBLE|VERSION_MISMATCH|CURSOR_FULL|PAGE_FULL)\b/;

export const isBadPage = (cause: unknown): cause is Error => cause instanceof Error && badPage.test(cause.message);

/** For an `ENOENT` in a folder that a running member uses. */
export const missingFrom = (folder: string, cause: Error): DamagedFile =>
  new DamagedFile(folder, `the folder or a file in it is missing (${cause.message})`, { cause });
