/**
 * One attempt to wait in a queue. A ticket puts the waiter's key, and ensures that it is deleted afterwards.
 *
 * Rule: no key is left behind, no matter when the attempt is abandoned. A shared lease may live as long as its process,
 * and a leftover key would block the queue until then.
 */
import { anySignal } from '../../base/timers/any-signal.js';
import { abortable } from '../abortable.js';
import type { CallOptions } from '../caller.js';
import { EtcdError } from '../errors.js';
import type { Lease } from '../lease/lease.js';
import type { Namespace } from '../namespace.js';
import { retry } from '../retry.js';
import { explainTimeout, signalOf } from '../time-limit.js';
import { untilChanged } from '../watch/until-changed.js';
import { WaitQueueEntry } from './wait-queue-entry.js';

export interface TicketOptions {
  /** The name of the queue. */
  readonly queue: string;
  readonly key: string;
  readonly lease: Lease;
  /** True if the lease was created for this ticket, and is revoked with it. */
  readonly ownsLease: boolean;
}

/** The result of joining a queue. */
export interface Enqueued {
  readonly entry: WaitQueueEntry;
  readonly isFirst: boolean;
}

/** How long to watch for a put with an unknown outcome. A stalled member may apply it when it resumes. */
const latePutMsMax = 15 * 60_000;

export class Ticket {
  readonly #keys: Namespace;
  readonly #options: TicketOptions;
  /** The full queue prefix and key. They include the namespace, because a lease can be used in several. */
  readonly #ids: readonly [queue: string, key: string];
  #enqueuing: Promise<Enqueued> | undefined;
  #leaving: Promise<void> | undefined;
  #hasAmbiguousPut = false;

  constructor(keys: Namespace, options: TicketOptions) {
    const { queue, key, lease } = options;
    this.#ids = [keys.at(`${queue}/`).id, keys.at(key).id];
    if (lease.queuedKeys.has(this.#ids[1]))
      throw new Error(`the lease ${lease.id.toString(16)} is already waiting for '${queue}'`);
    this.#keys = keys;
    this.#options = options;
  }

  /** Retries `put` until it succeeds. `signal` aborts the wait, but does not cancel a put in flight. */
  enqueue(put: () => Promise<Enqueued>, signal: AbortSignal): Promise<Enqueued> {
    const { lease } = this.#options;
    const attempt = () => {
      signal.throwIfAborted();
      return put().catch((cause: unknown) => {
        this.#hasAmbiguousPut ||= cause instanceof EtcdError && cause.is('outcomeUnknown');
        throw cause;
      });
    };
    this.#enqueuing = lease.queuedKeys.take(...this.#ids).then(() => retry(attempt, signal));
    return abortable(this.#enqueuing, signal);
  }

  /** Leaves the queue. With a shared lease, `options` limit only the wait, not the deletion itself. */
  async leave(options?: CallOptions): Promise<void> {
    const { lease, ownsLease } = this.#options;
    if (ownsLease) return lease.finishBeforeClose(lease.revoke(options));
    if (this.#leaving === undefined) {
      this.#leaving = lease.finishBeforeClose(this.#deleteKey());
      lease.queuedKeys.leave(...this.#ids, this.#leaving);
      // After a failure, let the next `leave` retry the deletion.
      this.#leaving.catch(() => {
        this.#leaving = undefined;
      });
    }
    await abortable(this.#leaving, anySignal(lease.signal, options && signalOf(options))).catch((cause: unknown) => {
      explainTimeout(cause, this.#keys.lastError);
      const isTimeout = cause instanceof EtcdError && cause.is('contextDeadlineExceeded');
      throw isTimeout ? cause.here({ isOutcomeUnknown: true }) : cause;
    });
  }

  async #deleteKey(): Promise<void> {
    const enqueued = await this.#enqueuing?.catch(() => undefined);
    if (enqueued !== undefined) await this.#delete(enqueued.entry);
    if (this.#hasAmbiguousPut) this.#deleteLatePut().catch(() => {});
  }

  #delete(entry: WaitQueueEntry): Promise<void> {
    return retry(() => entry.leave(), entry.lease.signal);
  }

  /** Deletes the key if a delayed put creates it after the lease has left the queue. */
  async #deleteLatePut(): Promise<never> {
    const keys = this.#keys;
    const { key, lease } = this.#options;
    const signal = signalOf({ signal: lease.signal, timeoutMs: latePutMsMax });
    for (;;) {
      const { pairs, revision } = await retry(() => keys.list(key, { signal }), signal);
      const [pair] = pairs;
      if (pair !== undefined && !lease.queuedKeys.has(this.#ids[1]))
        lease.queuedKeys.leave(...this.#ids, this.#delete(new WaitQueueEntry(keys, key, lease, pair.createRevision)));
      await untilChanged(keys, key, { revision: revision + 1, only: 'put', signal });
    }
  }
}
