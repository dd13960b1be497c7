/** Reports why the process exits: in the log, and as plain text if stderr is a terminal. */
import { isatty } from 'node:tty';
import type { Fields, Level } from '../../base/logger.js';
import { withoutCredentials } from '../../base/text/redact.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { LineLogger } from '../logging/logger.js';

export interface Failure {
  readonly level: Level;
  readonly msg: string;
  readonly fields?: Fields | undefined;
  /** The reason printed on the terminal. Defaults to `fields.error`, or else `msg`. */
  readonly cause?: string;
  readonly whatToDo: string;
}

/** Logs the failure, flushes the log, and prints it on a terminal. The caller must exit afterwards. */
export function reportFailure(log: LineLogger, { level, msg, fields = {}, cause, whatToDo }: Failure): void {
  log.log(level, msg, { ...fields, 'what-to-do': whatToDo });
  log.flush();
  printFailure(cause ?? (typeof fields.error === 'string' ? fields.error : msg), whatToDo);
}

export function printFailure(cause: string, whatToDo: string): void {
  printOnTerminal([...`Error: ${cause}`.split('\n'), `What to do: ${whatToDo}`]);
}

/**
 * Prints nothing unless stderr is a terminal with a window, because a program that collects it expects only log lines.
 * Some programs, such as etcd's test framework, collect it through a pseudo-terminal, whose width is then 0.
 */
export function printOnTerminal(lines: readonly string[]): void {
  if (!isatty(2) || !(process.stderr.columns > 0)) return;
  process.stderr.write(`\n${lines.map((line) => visibleText(withoutCredentials(line))).join('\n')}\n\n`);
}
