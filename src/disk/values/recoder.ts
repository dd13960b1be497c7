/** Runs `recode` in a thread, which ends soon after its last task. Small tasks run on the calling thread, in slices. */
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { recodeWorkerUrl } from '../worker-urls.js';
import { type Piece, type RecodeTask, recode } from './recode.js';

const inlineBytesMax = 512 << 10;
const idleMsMax = 2000;

export class Recoder {
  #thread: { readonly worker: Worker; readonly isUrgent: boolean } | undefined;
  #idle: NodeJS.Timeout | undefined;

  /** The thread is optional, because it uses about 30 MB. */
  constructor(readonly mayUseThread: boolean) {}

  /** Runs one task at a time. Tasks that are not urgent yield the CPU to requests. */
  async *run(task: Omit<RecodeTask, 'pieceBytes'>, isUrgent: boolean): AsyncGenerator<Piece> {
    if (task.liveBytes <= inlineBytesMax || !this.mayUseThread) {
      for (const piece of recode({ ...task, pieceBytes: 64 << 10 })) yield await nextTurn(piece);
      return;
    }
    clearTimeout(this.#idle);
    if (this.#thread?.isUrgent !== isUrgent) await this.close();
    this.#thread ??= { worker: startThread(isUrgent), isUrgent };
    const { worker } = this.#thread;
    const ask = (message?: RecodeTask) => {
      worker.postMessage(message);
      const answer = once(worker, 'message').then(([piece]): Piece | undefined => piece);
      // Avoid an unhandled rejection: this is awaited only after the previous piece is written.
      answer.catch(() => {});
      return answer;
    };
    let isDone = false;
    try {
      for (let piece = await ask({ ...task, pieceBytes: 2 << 20 }); piece !== undefined; ) {
        const next = ask();
        yield piece;
        piece = await next;
      }
      isDone = true;
    } finally {
      if (isDone) this.#idle = setTimeout(() => this.close(), idleMsMax).unref();
      else await this.close();
    }
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    await thread?.worker.terminate();
  }
}

function startThread(isUrgent: boolean): Worker {
  const resourceLimits = { maxYoungGenerationSizeMb: 2 };
  return new Worker(recodeWorkerUrl(), { execArgv: [], workerData: { isUrgent }, resourceLimits });
}
