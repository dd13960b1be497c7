/** The diagnostics channel that announces each uploader thread, because a hung mount can block that thread. */
import type { Worker } from 'node:worker_threads';

export const uploaderThreadChannel = 'quorate:uploader-thread';

export interface UploaderThread {
  readonly worker: Worker;
  /** The thread's folder in `/proc`, which exists until it has ended. */
  readonly procPath: string;
}
