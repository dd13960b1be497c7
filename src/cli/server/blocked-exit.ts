/**
 * Sends SIGKILL if a hung backup mount blocks the exit. Node joins every thread on exit, so a supervisor could
 * otherwise never restart the member. Embedded members do not use this, because they do not own the process.
 */
import { subscribe } from 'node:diagnostics_channel';
import { existsSync } from 'node:fs';
import { type UploaderThread, uploaderThreadChannel } from '../../backup/member/thread-channel.js';
import type { LineLogger } from '../../host/logging/logger.js';

const graceMs = 5000;
const pollMs = 5;

export function killIfExitBlocks(log: LineLogger): void {
  const threads = new Set<UploaderThread>();
  subscribe(uploaderThreadChannel, (message) => {
    const thread = message as UploaderThread;
    threads.add(thread);
    thread.worker.once('exit', () => threads.delete(thread));
    // Register again, to run after the listeners that flush logs.
    process.off('exit', onExit).on('exit', onExit);
  });

  /** Waits for the uploader threads. It blocks the event loop, so that a failed member runs no more code. */
  function onExit(code: number): void {
    for (const { worker } of threads) void worker.terminate();
    const deadlineMs = performance.now() + graceMs;
    while ([...threads].some(({ procPath }) => existsSync(procPath))) {
      if (performance.now() >= deadlineMs) return kill(code);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pollMs);
    }
  }

  function kill(code: number): void {
    log.warn('the backup location does not respond, which blocks the exit; sending SIGKILL', { 'exit-code': code });
    log.flush();
    process.kill(process.pid, 'SIGKILL');
  }
}
