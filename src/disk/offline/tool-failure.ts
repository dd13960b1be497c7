/**
 * What happens when a tool cannot write a value store. A member would stop at once. A tool has to remove what it has
 * written, and to say what is wrong.
 */
import { faultText } from '../../base/fault.js';

let abandon: (cause: unknown) => void = (cause) => {
  throw cause;
};

/** For the options of a value store. */
export const onFatal = (cause: unknown): void => abandon(cause);

/** Does the tool's work, and rejects as soon as a write fails: the work itself would wait for it for ever. */
export function untilFailure<T>(work: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    abandon = reject;
    work().then(resolve, reject);
  });
}

/** What to report if the disk is full or fails: the system's error names no file, or one that was only read. */
export function writeFailure(path: string, cause: unknown): Error | undefined {
  const code = cause instanceof Error && (cause as NodeJS.ErrnoException).code;
  if (typeof code !== 'string' || !['ENOSPC', 'EDQUOT', 'EFBIG'].includes(code)) return undefined;
  return new Error(`${path} cannot be written: ${faultText(cause).replace(/.*: /, '')}`, { cause });
}
