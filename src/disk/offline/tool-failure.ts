/**
 * Handles write failures in offline tools. A member would exit immediately, but a tool must clean up and report the
 * error.
 */
import { faultText } from '../../base/fault.js';

let abandon: (cause: unknown) => void = (cause) => {
  throw cause;
};

/** The `onFatal` option for a tool's value store. */
export const onFatal = (cause: unknown): void => abandon(cause);

/** Runs `work`, and rejects as soon as a write fails. `work` itself would wait for that write forever. */
export function rejectOnWriteFailure<T>(work: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    abandon = reject;
    work().then(resolve, reject);
  });
}

/**
 * Builds an error that names `path` for a full or failing disk. The system's error names no file, or the source file.
 */
export function writeFailure(path: string, cause: unknown): Error | undefined {
  const code = cause instanceof Error && (cause as NodeJS.ErrnoException).code;
  if (typeof code !== 'string' || !['ENOSPC', 'EDQUOT', 'EFBIG'].includes(code)) return undefined;
  return new Error(`${path} cannot be written: ${faultText(cause).replace(/.*: /, '')}`, { cause });
}
