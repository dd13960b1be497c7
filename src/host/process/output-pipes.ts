/**
 * Node makes a pipe non-blocking when it first uses it as stdout or stderr. That flag is shared by all programs that have
 * inherited the pipe, such as the other commands of a script, whose writes then fail with EAGAIN. On Linux, opening the
 * pipe again through `/proc` gives this process flags of its own.
 */
import { constants, openSync, readlinkSync } from 'node:fs';
import { Socket } from 'node:net';

/** Reopens stdout and stderr on first use. Only our own programs may call this, and before their first output. */
export function reopenOutputPipes(): void {
  reopenOnUse('stdout', '/proc/self/fd/1');
  reopenOnUse('stderr', '/proc/self/fd/2');
}

function reopenOnUse(name: 'stdout' | 'stderr', path: string): void {
  const inherited = Object.getOwnPropertyDescriptor(process, name)?.get;
  if (inherited === undefined) return;
  let stream: unknown;
  Object.defineProperty(process, name, { get: () => (stream ??= reopenPipe(path) ?? inherited.call(process)) });
}

function reopenPipe(path: string): Socket | undefined {
  try {
    // Reopen only anonymous pipes. A FIFO can get a new reader, and only Node's own stream survives a write error.
    if (!readlinkSync(path).startsWith('pipe:')) return undefined;
    return new Socket({ fd: openSync(path, constants.O_WRONLY), readable: false, writable: true });
  } catch {
    // There is no `/proc`, or the pipe belongs to another user.
    return undefined;
  }
}
