/** What the scrub needs to know to check one file of a running member. */
import type { Bytes } from '../../base/bytes.js';

/** Reads from the file, at the scrub's pace. The result is shorter if the file ends, and valid until the next read. */
export type ReadFile = (offset: number, length: number) => Promise<Bytes>;

/** Checking this much takes well under a millisecond. */
export const sliceBytes = 128 << 10;

export interface FileCheck {
  readonly path: string;
  /** False once the member has removed or replaced the file. What was found then means nothing. */
  isInUse(): boolean;
  /** Resolves to what is wrong and where, or to undefined. It may be run more than once. */
  run(read: ReadFile): Promise<string | undefined>;
  /** Begins to repair the file. Returns false if that is not possible. */
  repair?(error: string): boolean;
}

/** Errors that say that the file is lost or cannot be read. Others, such as a lack of descriptors, say nothing about it. */
export const damageCodes: readonly string[] = ['EIO', 'ENOENT', 'EBADMSG', 'EUCLEAN', 'ENODATA'];
