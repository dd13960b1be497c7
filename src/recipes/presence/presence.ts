/**
 * A key that shows that a process is alive, such as a service instance, a worker or a machine.
 *
 * The key has a lease, so it disappears when the process dies or is disconnected. A process that is still running
 * recreates the key as soon as it can, including after another client deletes it.
 */

import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { exponentialMs } from '../../base/backoff.js';
import { checkCallOptions, checkLimits } from '../../base/call-options.js';
import { anySignal } from '../../base/timers/any-signal.js';
import {
  abortable,
  isClientClosed,
  type Lease,
  LeaseEndedError,
  type Limits,
  type Namespace,
  retry,
  signalOf,
  untilDeleted,
} from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { timeoutSignalOf } from '../time-limit.js';

/** Options for registering a process through a `Presence`, the key that shows that the process is alive. */
export interface PresenceOptions {
  /** How long the key remains visible after the process dies. Default: 10 seconds. */
  readonly ttlSeconds?: number | undefined;
  /** Cancels the initial registration. Once the process is registered, the signal has no effect. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout of the initial registration. Default: no timeout. */
  readonly timeoutMs?: number | undefined;
}

export interface PresenceSpec<Value> extends PresenceOptions {
  readonly key: string;
  readonly value: Value;
  encode(value: Value): string;
}

/** The events that a `Presence` emits when its key disappears and is recreated. */
export interface PresenceEvents {
  /** The key is no longer visible, for example because its lease expired. The process is trying to recreate the key. */
  lost: [cause: unknown];
  /** An attempt to recreate the key failed, and will be retried. */
  failed: [cause: unknown];
  /** The key is visible again. */
  returned: [];
}

/** One registration of the key, from its put until it is lost. */
interface KeyRegistration {
  readonly lease: Lease;
  readonly createRevision: number;
  /** A revision at which the key is known to have existed. */
  readonly revision: number;
}

const defaultTtlSeconds = 10;
const pauseMsMin = 100;
const pauseMsMax = 5_000;

/**
 * A key that shows that this process is alive. The key has a lease, so it disappears when the process dies or is
 * disconnected. A process that is still running recreates the key as soon as it can.
 */
export class Presence<Value> extends EventEmitter<PresenceEvents> implements AsyncDisposable {
  readonly #keys: Namespace;
  readonly #spec: PresenceSpec<Value>;
  /** The value to publish. */
  #value: Value;
  /** Undefined while the key is lost. */
  #current: KeyRegistration | undefined;
  readonly #leaving = new AbortController();
  #done: Promise<void> = Promise.resolve();

  private constructor(keys: Namespace, spec: PresenceSpec<Value>) {
    super();
    this.#keys = keys;
    this.#spec = spec;
    this.#value = spec.value;
  }

  /**
   * Creates the key, and resolves when other clients can see it. While the cluster is unreachable, the call keeps
   * retrying. Rejects if the cluster rejects the write.
   */
  static async begin<Value>(keys: Namespace, spec: PresenceSpec<Value>): Promise<Presence<Value>> {
    const presence = new Presence(keys, spec);
    const signal = signalOf(spec);
    signal?.throwIfAborted();
    const first = await retry(() => presence.#register(signal), signal);
    presence.#done = presence.#maintain(first);
    // Avoid an unhandled rejection. `leave` reports the error to its caller.
    presence.#done.catch(() => {});
    return presence;
  }

  /** Whether the key is visible to other clients, as far as this process knows. */
  get isPresent(): boolean {
    return this.#current?.lease.isAlive ?? false;
  }

  /**
   * Updates the key's value. If the key is currently missing, for example because its lease expired, the call resolves
   * immediately, and the new value is written when the key is recreated.
   */
  async set(value: Value, limits: Limits = {}): Promise<void> {
    checkCallOptions(limits);
    // Encode first, so that an invalid value is not kept for the next registration.
    const encoded = this.#spec.encode(value);
    this.#value = value;
    if (this.#current === undefined) return;
    const { lease } = this.#current;
    const ref = this.#keys.at(this.#spec.key);
    const put = ref.put(encoded, { lease });
    await this.#keys.txn().if(ref.lease.equals(lease.id)).then(put).commit(limits);
  }

  /**
   * Settles when the process has left, or can no longer register again because its client was closed.
   * @internal
   */
  get over(): Promise<void> {
    return this.#done;
  }

  /** Deletes the key. If this rejects, the key remains visible until its lease ends. */
  leave(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    this.#leaving.abort();
    return markTimeoutAmbiguous(abortable(this.#done, timeoutSignalOf(this.#keys, limits)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  /** Makes one attempt to register. If `signal` aborts, the key is not left behind. */
  async #register(signal?: AbortSignal): Promise<KeyRegistration> {
    const { key, encode } = this.#spec;
    const lease = await this.#freshLease(signal ?? this.#leaving.signal);
    const value = this.#value;
    try {
      const ref = this.#keys.at(key);
      const put = ref.put(encode(value), { lease });
      // Read the creation revision back, because the key may be left over from a dead process.
      const { results, revision } = await this.#keys.txn().then(put, ref.get()).commit({ signal });
      this.#current = { lease, createRevision: results[1]?.createRevision ?? revision, revision };
      if (value !== this.#value) await this.set(this.#value, { signal });
      return this.#current;
    } catch (cause) {
      this.#current = undefined;
      lease.revoke().catch(() => {});
      throw cause;
    }
  }

  /**
   * Grants leases until one is still alive. A grant that was delayed by an outage may already have expired, which would
   * make the key flap.
   */
  async #freshLease(signal: AbortSignal): Promise<Lease> {
    for (;;) {
      const lease = await this.#keys.lease(this.#spec.ttlSeconds ?? defaultTtlSeconds, { signal });
      if (lease.isAlive) return lease;
      lease.revoke().catch(() => {});
    }
  }

  /** Turns a listener's exception into an unhandled rejection, so that it cannot prevent re-registration. */
  async #emitSafely(emit: () => void): Promise<void> {
    emit();
  }

  /** Keeps the key registered until the process leaves. */
  async #maintain(first: KeyRegistration): Promise<void> {
    for (let current: KeyRegistration | undefined = first; current !== undefined; current = await this.#reregister()) {
      if (current !== first) void this.#emitSafely(() => this.emit('returned'));
      const cause = await this.#untilLost(current);
      this.#current = undefined;
      if (isClosing(cause)) return;
      if (this.#leaving.signal.aborted) return current.lease.revoke();
      current.lease.revoke().catch(() => {});
      void this.#emitSafely(() => this.emit('lost', cause));
    }
  }

  /** Resolves to the reason when the key is lost or the process leaves. */
  async #untilLost({ lease, createRevision, revision }: KeyRegistration): Promise<unknown> {
    const { key } = this.#spec;
    const signal = anySignal(lease.signal, this.#leaving.signal);
    try {
      await untilDeleted(this.#keys, { key, createRevision, revision }, signal);
      return new Error(`'${key}' was deleted by another client`);
    } catch (cause) {
      return cause;
    }
  }

  /** Registers again, retrying until it succeeds. Resolves to undefined if the process leaves first. */
  async #reregister(): Promise<KeyRegistration | undefined> {
    const { signal } = this.#leaving;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        return await this.#register();
      } catch (cause) {
        if (signal.aborted || isClosing(cause)) return undefined;
        void this.#emitSafely(() => this.emit('failed', cause));
      }
      // Add jitter, so that processes that were disconnected together do not retry together.
      const pauseMs = exponentialMs(pauseMsMin, failures, pauseMsMax) * (0.5 + Math.random());
      await sleep(pauseMs, undefined, { signal }).catch(() => {});
    }
    return undefined;
  }
}

/** Whether the error means that the client was closed, so that retrying cannot succeed. */
function isClosing(cause: unknown): boolean {
  return isClientClosed(cause) || (cause instanceof LeaseEndedError && cause.reason === 'closed');
}
