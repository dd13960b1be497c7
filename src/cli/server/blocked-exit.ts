/**
 * Lets the server exit while its backup's mount hangs. Node's exit waits for every thread, so a supervisor would never
 * get to restart the member. An embedded member does not use this, because the process is not its own.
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

  /** Waits without the event loop, because a member that has failed must not run again. */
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
