/** Waiters for a revision to be reached. */
import { listenForAbort } from '../listen-for-abort.js';

interface Waiter {
  readonly revision: number;
  readonly resolve: () => void;
  readonly reject: (cause: unknown) => void;
}

export class RevisionWaiters {
  readonly #goals = new Set<Waiter>();
  #end: { readonly cause: unknown } | undefined;

  get areOpen(): boolean {
    return this.#goals.size > 0;
  }

  get furthest(): number {
    let furthest = 0;
    for (const { revision } of this.#goals) furthest = Math.max(furthest, revision);
    return furthest;
  }

  /** Resolves when the revision is reached. Rejects if the signal aborts or `end` is called. */
  async wait(revision: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.#end !== undefined) throw this.#end.cause;
    let abort = () => {};
    let goal: Waiter | undefined;
    const met = new Promise<void>((resolve, reject) => {
      goal = { revision, resolve, reject };
      this.#goals.add(goal);
      abort = () => reject(signal?.reason);
    });
    if (signal !== undefined) listenForAbort(signal, abort);
    try {
      await met;
    } finally {
      signal?.removeEventListener('abort', abort);
      if (goal !== undefined) this.#goals.delete(goal);
    }
  }

  reached(revision: number): void {
    for (const goal of this.#goals) {
      if (goal.revision > revision) continue;
      this.#goals.delete(goal);
      goal.resolve();
    }
  }

  /** Rejects all current and future waiters. */
  end(cause: unknown): void {
    this.#end ??= { cause };
    for (const { reject } of this.#goals) reject(cause);
    this.#goals.clear();
  }
}
