/** The base class of held locks and leaderships. Both hold the first entry of a wait queue. */
import { checkCallOptions } from '../../base/call-options.js';
import type { CallOptions } from '../caller.js';
import type { Comparison } from '../kv/comparison.js';
import { disposalMsMax, type LeaseEndedError } from '../lease/lease.js';
import { listenForAbort } from '../listen-for-abort.js';
import { LockEndedError } from './lock-ended-error.js';
import type { Acquired } from './wait-queue.js';
import type { WaitQueueEntry } from './wait-queue-entry.js';

/** Something that this process holds until it releases or loses it, such as a lock or a leadership. */
export class LockHandle implements AsyncDisposable {
  protected readonly entry: WaitQueueEntry;
  readonly #acquired: Pick<Acquired, 'leave'>;
  readonly #controller = new AbortController();
  /** True once there is nothing left to release. */
  #isReleased = false;

  constructor(acquired: Acquired) {
    this.#acquired = acquired;
    this.entry = acquired.entry;
    listenForAbort(this.entry.lease.signal, this.#leaseEnded);
    this.entry.untilDeleted(this.#controller.signal).then(
      () => this.lost('its key was deleted'),
      (cause: unknown) => this.lost('its key cannot be watched', cause),
    );
  }

  readonly #leaseEnded = () => {
    const { reason } = this.entry.lease.signal;
    this.lost((reason as LeaseEndedError).message, reason);
  };

  #end(cause: LockEndedError): void {
    this.entry.lease.signal.removeEventListener('abort', this.#leaseEnded);
    this.#controller.abort(cause);
  }

  /** The key that represents the holder. It exists for as long as the lock is held. */
  get key(): string {
    return this.entry.key;
  }

  /**
   * A number that is greater than the token of every previous holder. Include it in writes to other systems, and have
   * them reject tokens below the highest they have seen. A holder that has unknowingly lost the lock then cannot do
   * harm.
   *
   * The token is a revision, which `quorateutl` raises in a restore. After a restore that does not, such as `etcdutl`'s
   * default, new holders can get lower tokens than earlier holders did.
   */
  get fencingToken(): number {
    return this.entry.revision;
  }

  /**
   * Aborts when the lock is lost or released. The reason is a `LockEndedError`. Each time you read this property, the
   * client compares the expiry time of the lock's lease with the clock. The signal is therefore up to date even right
   * after the process was paused, before any timer has fired.
   */
  get signal(): AbortSignal {
    if (!this.entry.lease.isAlive) this.#leaseEnded();
    return this.#controller.signal;
  }

  /** Whether the lock is known to be held. */
  get isHeld(): boolean {
    return !this.signal.aborted;
  }

  /**
   * A transaction condition that succeeds only while the lock is held.
   *
   *     await etcd.txn().if(lock.held).then(etcd.at('result').put(result)).commit();
   */
  get held(): Comparison {
    return this.entry.exists;
  }

  protected lost(reason: string, cause?: unknown): void {
    if (this.#controller.signal.aborted) return;
    this.#end(new LockEndedError('lost', `'${this.key}' is no longer held: ${reason}`, { cause }));
    // The key may still exist, but callers need not wait for its removal.
    this.#isReleased = true;
    this.#acquired.leave().catch(() => {});
  }

  /**
   * Releases the lock to the next waiter. Does nothing if the lock is already lost.
   *
   * Normally, the call rejects if the cluster is unreachable. If you passed the option `lease` when you acquired the
   * lock, the call keeps trying instead, and rejects only when that lease ends, `timeoutMs` elapses or you abort the
   * call. After a failure, you can call `release` again. Even if you do not, the next waiter acquires the lock when the
   * lock's lease ends.
   */
  async release(options?: CallOptions): Promise<void> {
    checkCallOptions(options ?? {});
    if (this.#isReleased) return;
    this.#end(new LockEndedError('released', `'${this.key}' was released`));
    await this.#acquired.leave(options);
    this.#isReleased = true;
  }

  /**
   * Releases the lock. If the cluster is unreachable, this soon gives up silently, because the protected work is
   * complete and the next waiter gets the lock when the lease expires.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release({ timeoutMs: disposalMsMax }).catch(() => {});
  }
}
