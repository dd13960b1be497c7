/** Tells systemd, or another supervisor that set NOTIFY_SOCKET, that the server is ready. */
import { spawn } from 'node:child_process';
import { channel } from 'node:diagnostics_channel';
import type { Logger } from '../../base/logger.js';
import { readyChannel } from './ready-channel.js';

/**
 * Runs `systemd-notify`, because Node has no unix datagram sockets. The message comes from a child process, so the
 * service needs `NotifyAccess=all`.
 */
export function notifyReady(log: Logger, environment: NodeJS.ProcessEnv): void {
  channel(readyChannel).publish({});
  if (!environment.NOTIFY_SOCKET) return;
  log.info('notifying init daemon');
  const child = spawn('systemd-notify', ['--ready', `--pid=${process.pid}`], { stdio: 'ignore' });
  child.on('error', (cause) => log.error('failed to notify systemd for readiness', { error: cause.message }));
  child.on('exit', (code) => {
    if (code === 0) log.info('successfully notified init daemon');
    else log.error('failed to notify systemd for readiness', { error: `systemd-notify ended with ${code}` });
  });
}
