/** SIGUSR2 toggles debug logging, even while the member cannot serve. SIGHUP reopens the log files, for logrotate. */
import { isatty } from 'node:tty';
import { changeLevel } from '../../base/logger.js';
import type { LineLogger } from './logger.js';

export function handleLogSignals(log: LineLogger): void {
  const usual = log.level === 'debug' ? 'info' : log.level;
  process.on('SIGUSR2', () => changeLevel(log, log.debugEnabled ? usual : 'debug', 'SIGUSR2'));
  // SIGHUP still stops the server if there is no log file, or in a terminal, where it means that the terminal was
  // closed.
  if (log.writesFile && !isatty(0)) process.on('SIGHUP', () => log.reopen());
}
