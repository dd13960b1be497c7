/** Handles write failures in offline tools, which must clean up and report the error where a member would exit. */
import { codeOf, errorText } from '../../base/error-text.js';
import { printBytes } from '../../base/text/go-text.js';
import { freeBytesOf } from '../values/held-files.js';

let rejectCurrentWork: (cause: unknown) => void = (cause) => {
  throw cause;
};

/** The `onFatal` option for a tool's value store. */
export const onFatal = (cause: unknown): void => rejectCurrentWork(cause);

/** Runs `work`, and rejects as soon as a write fails. `work` itself would wait for that write forever. */
export function rejectOnWriteFailure<T>(work: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    rejectCurrentWork = reject;
    work().then(resolve, reject);
  });
}

/** Thrown before work that would fill the disk. It is handled like a real ENOSPC from a write. */
export class NoSpaceError extends Error {
  readonly code = 'ENOSPC';
}

/**
 * Throws unless the disk of `folder` has space for `bytes`. Tools ask for the uncompressed size, because
 * they cannot know how well the data will shrink. So the disk that held a member's data may be too small for them.
 */
export function requireSpace(folder: string, bytes: number): void {
  const free = freeBytesOf(folder);
  if (free >= bytes) return;
  const sizes = `${printBytes(Math.ceil(bytes))}, but only ${printBytes(free)} is free besides what this command has already written`;
  throw new NoSpaceError(`no space left on device. The uncompressed data needs ${sizes}`);
}

/** Wraps an out-of-space error so that it names `path`. The OS error names no file, or a copy's source. */
export function diskWriteErrorOf(path: string, cause: unknown): Error | undefined {
  if (!['ENOSPC', 'EDQUOT', 'EFBIG'].includes(codeOf(cause))) return undefined;
  return new Error(`${path} cannot be written: ${errorText(cause).replace(/.*: /, '')}`, { cause });
}
