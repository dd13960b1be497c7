/** The error for a damaged file in a data directory. It always names the file and the way out. */
import { damageAdvice } from '../wire/wal/open.js';

export class DamagedFile extends Error {
  override readonly name = 'DamagedFile';

  constructor(
    readonly path: string,
    /** What is wrong, and where in the file. */
    readonly what: string,
    options?: ErrorOptions,
  ) {
    super(`${path}: ${what}; ${damageAdvice}`, options);
  }
}
