/**
 * Reports to systemd, or to another supervisor that set NOTIFY_SOCKET: see sd_notify(3).
 *
 * By default, systemd accepts messages only from a service's main process. Node has no unix datagram sockets, so this
 * calls the C library.
 */
import { getSystemErrorName } from 'node:util';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { loadKoffi } from '../../disk/os/native-packages.js';
import { progressChannel } from '../../disk/progress-channel.js';

/** systemd's default start timeout. */
const extensionMs = 90_000;
const extendEveryMs = 1000;
const retryMs = 100;

/** Extends the start timeout while a conversion or a repair makes progress. Returns a function that stops doing so. */
export function extendStartOnProgress({ NOTIFY_SOCKET }: NodeJS.ProcessEnv): () => void {
  let nextMs = 0;
  const extend = () => {
    if (!NOTIFY_SOCKET || performance.now() < nextMs) return;
    nextMs = performance.now() + extendEveryMs;
    send(NOTIFY_SOCKET, `EXTEND_TIMEOUT_USEC=${1000 * extensionMs}`);
  };
  progressChannel.subscribe(extend);
  return () => progressChannel.unsubscribe(extend);
}

export function notifyReady(log: Logger, { NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID }: NodeJS.ProcessEnv): void {
  if (!NOTIFY_SOCKET) return;
  log.info('notifying init daemon');
  sendReady(NOTIFY_SOCKET, log);
  // Like /livez, the watchdog shows only that the event loop is running. A lost quorum must not restart every member.
  const everyMs = Math.min(Number(WATCHDOG_USEC) / 4000, extensionMs);
  if (everyMs > 0 && Number(WATCHDOG_PID ?? process.pid) === process.pid)
    setInterval(() => send(NOTIFY_SOCKET, 'WATCHDOG=1'), everyMs).unref();
}

function sendReady(address: string, log: Logger): void {
  const error = send(address, `READY=1\nMAINPID=${process.pid}`);
  if (error === undefined) log.info('successfully notified init daemon');
  else if (error === 'EAGAIN') setTimeout(() => sendReady(address, log), retryMs).unref();
  else log.error('failed to notify systemd for readiness', { error, 'notify-socket': address });
}

let sendTo: ((address: string, message: string) => string | undefined) | undefined;

/** Sends a message without blocking. Returns an error message on failure. */
function send(address: string, message: string): string | undefined {
  try {
    sendTo ??= openDatagramSocket();
    return sendTo(address, message);
  } catch (cause) {
    return errorText(cause);
  }
}

const linux = { afUnix: 1, sockDgram: 2, sockNonblock: 0o4000, sockCloexec: 0o2000000 };

function openDatagramSocket(): NonNullable<typeof sendTo> {
  if (process.platform !== 'linux') throw new Error('NOTIFY_SOCKET is supported only on Linux');
  const koffi = loadKoffi();
  // Load symbols from the process itself, which works with any C library.
  const libc = koffi.load(null);
  const sendto = libc.func('long sendto(int, const void *, size_t, int, const void *, unsigned int)');
  const lastError = () => getSystemErrorName(-koffi.errno());
  const type = linux.sockDgram | linux.sockNonblock | linux.sockCloexec;
  const socket: number = libc.func('int socket(int, int, int)')(linux.afUnix, type, 0);
  if (socket < 0) throw new Error(lastError());
  return (address, message) => {
    // `@` stands for the zero byte that begins a name in the abstract namespace.
    const path = Buffer.from(address.replace(/^@/, '\0'));
    const to = Buffer.concat([Buffer.from(Uint16Array.of(linux.afUnix).buffer), path]);
    const bytes = Buffer.from(message);
    return sendto(socket, bytes, bytes.length, 0, to, to.length) < 0 ? lastError() : undefined;
  };
}
