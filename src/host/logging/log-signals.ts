/**
 * SIGUSR2 switches debug lines on and off, also while the member cannot serve. SIGHUP opens log files again, for
 * logrotate scripts that send it.
 */
import { isatty } from 'node:tty';
import { changeLevel } from '../../base/logger.js';
import type { LineLogger } from './logger.js';

export function obeyLogSignals(log: LineLogger): void {
  const usual = log.level === 'debug' ? 'info' : log.level;
  process.on('SIGUSR2', () => changeLevel(log, log.debugEnabled ? usual : 'debug', 'SIGUSR2'));
  // Without a log file, the signal ends the server as usual. In a terminal too, because it means that the terminal was
  // closed.
  if (log.writesFile && !isatty(0)) process.on('SIGHUP', () => log.reopen());
}
