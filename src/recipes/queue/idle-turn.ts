/**
 * Orders the idle workers of a queue, so that a new item does not make all of them race for it.
 *
 * The order is only a preference. A worker that has died keeps its position until its lease expires, so the others
 * wait for their turn only briefly.
 */
import { randomUUID } from 'node:crypto';
import { childOf } from '../../base/keys/lock-keys.js';
import {
  type Acquired,
  abortable,
  type Lease,
  type Namespace,
  QuotaExceededError,
  WaitQueue,
} from '../../client/index.js';

/** How long a worker leaves an item to those that have been idle for longer. */
const turnWaitMsMax = 1_000;

export class IdleTurn implements Disposable {
  readonly #left = new AbortController();
  readonly #first: Promise<Acquired | undefined>;

  constructor(keys: Namespace, name: string, lease: Lease) {
    const idle = `${name}/idle`;
    const waitQueue = new WaitQueue(keys, idle, { key: `${idle}/${randomUUID()}`, filter: childOf(`${idle}/`) });
    this.#first = waitQueue.wait('', { lease, signal: this.#left.signal }).catch((cause: unknown) => {
      // If a quota rejects the waiter's key, this worker does not wait for the others.
      if (cause instanceof QuotaExceededError) return undefined;
      throw cause;
    });
    // The next `wait` reports the error.
    this.#first.catch(() => {});
  }

  /** Resolves once this worker is the first, or the others have had their time. */
  async wait(signal: AbortSignal): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const elapsed = new Promise((resolve) => {
      timer = setTimeout(resolve, turnWaitMsMax);
    });
    await abortable(Promise.race([this.#first, elapsed]), signal).finally(() => clearTimeout(timer));
  }

  [Symbol.dispose](): void {
    this.#left.abort();
    this.#first.then((acquired) => acquired?.leave()).catch(() => {});
  }
}
