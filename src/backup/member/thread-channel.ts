/** The diagnostics channel that reports each uploader thread to the server program, which a hung mount can block. */
import type { Worker } from 'node:worker_threads';

export const uploaderThreadChannel = 'quorate:uploader-thread';

export interface UploaderThread {
  readonly worker: Worker;
  /** The thread's folder in `/proc`, which exists until it has ended. */
  readonly procPath: string;
}
