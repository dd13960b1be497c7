/**
 * Ends the process after an error that it cannot handle: a broken invariant or an uncaught exception.
 *
 * The state in memory can no longer be trusted. So the process logs the reason in one line and exits immediately, as a
 * Go program does when it panics. Everything that it acknowledged is in its log.
 */
import { isBug } from '../../base/check.js';
import { diskFailedExitCode } from '../../disk/wal.js';
import { DiskFailure } from '../../wire/wal/disk.js';
import type { LineLogger } from '../logging/logger.js';

/** Exit code of a Go program that panics. */
const panicExitCode = 2;

const advice = 'if the next start also crashes, start with --plain-index; see docs/how-to/recovery.md';

/** Installs handlers that exit the process on any uncaught error or unhandled rejection. */
export function exitOnUncaughtError(log: LineLogger): void {
  process.on('uncaughtException', (cause: unknown, origin) => exitWithPanic(log, cause, origin));
}

export function exitWithPanic(log: LineLogger, cause: unknown, origin: string): never {
  try {
    const error = cause instanceof Error ? cause.message : String(cause);
    const stack = cause instanceof Error ? cause.stack : undefined;
    log.log('fatal', 'panic: the server cannot continue', {
      error,
      origin,
      ...(stack !== undefined && { stack }),
      ...(isBug(cause) && { 'what-to-do': advice }),
    });
  } finally {
    process.exit(cause instanceof DiskFailure ? diskFailedExitCode : panicExitCode);
  }
}
