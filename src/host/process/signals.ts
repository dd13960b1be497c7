/**
 * Handles SIGINT and SIGTERM. The process shuts down gracefully and then re-raises the signal, so that its parent sees
 * the cause (a shell shows 130 or 143). A second signal ends it immediately.
 *
 * Windows has no signals. Node reports Ctrl-C, Ctrl-Break and a closed console as SIGINT, SIGBREAK and SIGHUP, but
 * `process.kill` ends a process at once, whatever the signal.
 */
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import type { Logger } from '../../base/logger.js';

/** Go's names for the signals, which appear in etcd's log. */
const goNames = { SIGINT: 'interrupt', SIGTERM: 'terminated', SIGBREAK: 'interrupt', SIGHUP: 'terminated' } as const;

type Signal = keyof typeof goNames;
const forceExitMs = 1000;

const isWindows = (): boolean => process.platform === 'win32';
/** The exit code that a shell reports for a process killed by `signal`. */
const exitCodeOf = (signal: Signal): number => 128 + constants.signals[signal];

/** On the first signal, calls `stop`, waits for it without a timeout, and exits. */
export function stopOnSignals(log: Logger, stop: () => Promise<void>): void {
  const signals: readonly Signal[] = isWindows() ? ['SIGINT', 'SIGTERM', 'SIGBREAK', 'SIGHUP'] : ['SIGINT', 'SIGTERM'];
  const handle = (signal: Signal) => {
    // Without our handler, the next signal has its default effect and kills the process.
    for (const each of signals) process.off(each, handle);
    log.info('received signal; shutting down', { signal: goNames[signal] });
    stop().then(
      () => exitWith(signal),
      (cause: unknown) => {
        log.error('failed to shut down gracefully', { error: cause instanceof Error ? cause.message : String(cause) });
        process.exit(1);
      },
    );
  };
  for (const signal of signals) process.on(signal, handle);
}

const hasNoTerminal = (): boolean => !isWindows() && ![0, 1, 2].some((descriptor) => isatty(descriptor));

/**
 * Detects `nohup` indirectly, because Node resets all signal handlers at startup. bash and zsh set `$_` to the command
 * that they ran, and a parent script under `nohup` still ignores SIGHUP.
 */
const isUnderNohup = (): boolean =>
  hasNoTerminal() && (process.env._?.endsWith('/nohup') === true || parentIgnoresHangup());

function parentIgnoresHangup(): boolean {
  try {
    return /^SigIgn:.*[13579bdf]$/m.test(readFileSync(`/proc/${process.ppid}/status`, 'latin1'));
  } catch {
    return false;
  }
}

/** Whether SIGHUP is ignored. `honorNohup` sets it once, because the terminal and the parent may be gone later. */
export let outlivesHangup = false;

/**
 * A server without a terminal ignores SIGHUP. A client does so only under `nohup`, and otherwise exits to free its
 * locks.
 */
export function honorNohup(role: 'server' | 'client'): void {
  outlivesHangup = role === 'server' ? hasNoTerminal() : isUnderNohup();
  if (outlivesHangup) process.on('SIGHUP', () => {});
}

/** Sends a signal to this process. Its handlers run, even on Windows. Without any, the process ends. */
export function raise(signal: Signal): void {
  if (!isWindows()) process.kill(process.pid, signal);
  else if (!process.emit(signal, signal)) process.exit(exitCodeOf(signal));
}

function exitWith(signal: Signal): void {
  // PID 1 in a container ignores signals that it has no handler for, so exit explicitly.
  if (process.pid === 1) process.exit(0);
  process.removeAllListeners(signal);
  raise(signal);
  setTimeout(() => process.exit(exitCodeOf(signal)), forceExitMs);
}
