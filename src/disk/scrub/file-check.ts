/** The interface through which the scrub checks one file of a running member. */
import type { Bytes } from '../../base/bytes.js';

/**
 * Reads from the file, subject to the scrub's rate limit. Returns fewer bytes at end of file. The result is valid until
 * the next read.
 */
export type ReadFile = (offset: number, length: number) => Promise<Bytes>;

/** The number of bytes to check at a time, which takes well under a millisecond. */
export const sliceBytes = 128 << 10;

export interface FileCheck {
  readonly path: string;
  /** False once the member has removed or replaced the file. Its findings are then discarded. */
  isInUse(): boolean;
  /** Checks the file, and resolves to a description of any damage. It may be called more than once. */
  run(read: ReadFile): Promise<string | undefined>;
  /** Begins to repair the file. Returns false if that is not possible. */
  repair?(error: string): boolean;
}

/** Error codes of a missing or unreadable file. Others, such as running out of descriptors, do not imply damage. */
export const damageCodes: readonly string[] = ['EIO', 'ENOENT', 'EBADMSG', 'EUCLEAN', 'ENODATA'];
