/** Waiters for a revision to be reached. */
import { listenForAbort } from '../listen-for-abort.js';

interface Waiter {
  readonly revision: number;
  readonly resolve: () => void;
  readonly reject: (cause: unknown) => void;
}

export class RevisionWaiters {
  readonly #waiters = new Set<Waiter>();
  #end: { readonly cause: unknown } | undefined;

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  get revisionMax(): number {
    let revisionMax = 0;
    for (const { revision } of this.#waiters) revisionMax = Math.max(revisionMax, revision);
    return revisionMax;
  }

  /** Resolves when the revision is reached. Rejects if the signal aborts or `end` is called. */
  async wait(revision: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.#end !== undefined) throw this.#end.cause;
    let abort = () => {};
    let waiter: Waiter | undefined;
    const reached = new Promise<void>((resolve, reject) => {
      waiter = { revision, resolve, reject };
      this.#waiters.add(waiter);
      abort = () => reject(signal?.reason);
    });
    if (signal !== undefined) listenForAbort(signal, abort);
    try {
      await reached;
    } finally {
      signal?.removeEventListener('abort', abort);
      if (waiter !== undefined) this.#waiters.delete(waiter);
    }
  }

  notifyReached(revision: number): void {
    if (!this.hasWaiters) return;
    for (const waiter of this.#waiters) {
      if (waiter.revision > revision) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
  }

  /** Rejects all current and future waiters. */
  end(cause: unknown): void {
    this.#end ??= { cause };
    for (const { reject } of this.#waiters) reject(cause);
    this.#waiters.clear();
  }
}
