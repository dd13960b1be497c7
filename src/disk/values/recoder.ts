/** Runs `recode` in a thread, which ends soon after its last task. Small tasks run on the calling thread, in slices. */
import type { Io, RecodeWorker } from '../io.js';
import { type Piece, type RecodeTask, recodeInSlices } from './recode.js';

const inlineBytesMax = 512 << 10;
/** The bytes that the calling thread copies per turn. A larger value is split across turns. */
export const sliceBytes = 64 << 10;
/** Under heavy writes, a file fills every few seconds. A new thread for each would compile the codec again. */
const idleMsMax = 10_000;

export class Recoder {
  #thread: { readonly worker: RecodeWorker; readonly isUrgent: boolean } | undefined;
  #cancelIdle: (() => void) | undefined;

  /** The thread is optional, because it uses about 30 MB. */
  constructor(
    private readonly io: Io,
    private readonly mayUseThread: boolean,
  ) {}

  /** Runs one task at a time. Tasks that are not urgent yield the CPU to requests. */
  async *run(task: Omit<RecodeTask, 'pieceBytes'>, isUrgent: boolean): AsyncGenerator<Piece> {
    const { io } = this;
    if (task.liveBytes <= io.scaled(inlineBytesMax) || !this.mayUseThread) {
      for (const piece of recodeInSlices(io, { ...task, pieceBytes: io.scaled(sliceBytes) })) {
        await io.nextTurn();
        if (piece !== undefined) yield piece;
      }
      return;
    }
    this.#cancelIdle?.();
    if (this.#thread?.isUrgent !== isUrgent) await this.close();
    this.#thread ??= { worker: io.startWorker(isUrgent), isUrgent };
    const { worker } = this.#thread;
    const requestPiece = (message?: RecodeTask) => {
      const result = worker.next(message);
      // Avoid an unhandled rejection: this is awaited only after the previous piece is written.
      result.catch(() => {});
      return result;
    };
    let isDone = false;
    try {
      for (let piece = await requestPiece({ ...task, pieceBytes: io.scaled(2 << 20) }); piece !== undefined;) {
        const next = requestPiece();
        yield piece;
        piece = await next;
      }
      isDone = true;
    } finally {
      if (isDone) this.#cancelIdle = io.after(idleMsMax, () => void this.close());
      else await this.close();
    }
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    await thread?.worker.end();
  }
}
