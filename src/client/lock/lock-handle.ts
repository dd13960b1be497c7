/** The first entry in a queue, as long as it is held: what a lock and the leadership of an election have in common. */
import type { CallOptions } from '../caller.js';
import type { Comparison } from '../kv/comparison.js';
import { disposalMsMax, type LeaseEndedError } from '../lease/lease.js';
import { listenForAbort } from '../listen-for-abort.js';
import { LockEndedError } from './lock-ended-error.js';
import type { Acquired } from './wait-queue.js';
import type { WaitQueueEntry } from './wait-queue-entry.js';

export class LockHandle implements AsyncDisposable {
  protected readonly entry: WaitQueueEntry;
  readonly #acquired: Pick<Acquired, 'leave'>;
  readonly #controller = new AbortController();
  /** There is nothing left to release. */
  #isGone = false;

  constructor(acquired: Omit<Acquired, 'place'> | Omit<Acquired, 'entry'>) {
    this.#acquired = acquired;
    this.entry = 'entry' in acquired ? acquired.entry : acquired.place;
    listenForAbort(this.entry.lease.signal, this.#leaseEnded);
    this.entry.untilDeleted(this.#controller.signal).then(
      () => this.lost('its key was deleted'),
      (cause: unknown) => this.lost('its key cannot be watched', cause),
    );
  }

  /** @deprecated Use `entry`. */
  protected get place(): WaitQueueEntry {
    return this.entry;
  }

  readonly #leaseEnded = () => {
    const { reason } = this.entry.lease.signal;
    this.lost((reason as LeaseEndedError).message, reason);
  };

  #end(cause: LockEndedError): void {
    this.entry.lease.signal.removeEventListener('abort', this.#leaseEnded);
    this.#controller.abort(cause);
  }

  /** The key that stands for the holder. It exists as long as this is held. */
  get key(): string {
    return this.entry.key;
  }

  /**
   * Greater than that of every earlier holder. Send it along when you write to another system, and let that refuse
   * numbers smaller than the greatest it has seen: then a holder that has lost it without knowing does no harm.
   *
   * It is a revision, so a restore from a backup sets it back, unless that is made with `--bump-revision`.
   */
  get fencingToken(): number {
    return this.entry.revision;
  }

  /**
   * Aborts when this is no longer held, whether it was lost or released. Its reason is a `LockEndedError`. Reading this
   * property reads the clock, so the signal has aborted even if the process was stopped and no timer has fired yet.
   */
  get signal(): AbortSignal {
    if (!this.entry.lease.isAlive) this.#leaseEnded();
    return this.#controller.signal;
  }

  /** Whether this is held for certain. */
  get isHeld(): boolean {
    return !this.signal.aborted;
  }

  /**
   * A condition for transactions: they change something in etcd only if this is still held.
   *
   *     await etcd.txn().if(lock.held).then(etcd.at('result').put(result)).commit();
   */
  get held(): Comparison {
    return this.entry.exists;
  }

  protected lost(why: string, cause?: unknown): void {
    if (this.#controller.signal.aborted) return;
    this.#end(new LockEndedError('lost', `'${this.key}' is no longer held: ${why}`, { cause }));
    // Something may be left in the cluster, but nobody has to wait until it is gone.
    this.#isGone = true;
    this.#acquired.leave().catch(() => {});
  }

  /**
   * Lets the next waiter have it. If the cluster cannot be reached, this rejects: with a lease of yours only
   * when that has ended, or after `timeoutMs`. The next one comes at the latest when the lease has ended.
   * If it is lost already, there is nothing to do. After a failure, you can call it again.
   */
  async release(options?: CallOptions): Promise<void> {
    if (this.#isGone) return;
    this.#end(new LockEndedError('released', `'${this.key}' was released`));
    await this.#acquired.leave(options);
    this.#isGone = true;
  }

  /**
   * If the cluster cannot be reached, this gives up soon and without an error. What was done under the lock is done, and
   * the next one comes when the lease has ended.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release({ timeoutMs: disposalMsMax }).catch(() => {});
  }
}
