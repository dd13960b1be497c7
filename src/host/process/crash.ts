/**
 * Ends the process after an error that it cannot handle: a broken invariant or an uncaught exception.
 *
 * The state in memory can no longer be trusted. So the process logs the reason in one line and exits immediately, as a
 * Go program does when it panics. Everything that it acknowledged is in its log.
 */
import { isBug } from '../../base/check.js';
import { diskFailedExitCode } from '../../disk/wal/wal.js';
import { DiskFailure } from '../../formats/wal/disk.js';
import type { LineLogger } from '../logging/logger.js';
import { reportFailure } from './failure.js';

/** Exit code of a Go program that panics. */
const panicExitCode = 2;

function adviceFor(cause: unknown): string {
  if (cause instanceof DiskFailure) return 'check the disk, and start again; see docs/how-to/recovery.md';
  if (isBug(cause)) return 'if the next start also crashes, start with --plain-index; see docs/how-to/recovery.md';
  return 'start again, and report this error with its stack if it returns';
}

/** Installs handlers that exit the process on any uncaught error or unhandled rejection. */
export function exitOnUncaughtError(log: LineLogger): void {
  process.on('uncaughtException', (cause: unknown, origin) => exitWithPanic(log, cause, origin));
}

export function exitWithPanic(log: LineLogger, cause: unknown, origin: string): never {
  try {
    const error = cause instanceof Error ? cause.message : String(cause);
    const stack = cause instanceof Error ? cause.stack : undefined;
    reportFailure(log, {
      level: 'fatal',
      msg: 'panic: the server cannot continue',
      fields: { error, origin, ...(stack !== undefined && { stack }) },
      whatToDo: adviceFor(cause),
    });
  } finally {
    process.exit(cause instanceof DiskFailure ? diskFailedExitCode : panicExitCode);
  }
}
