/**
 * Keeps listening to a keep-alive stream that has timed out, while its renewals are repeated on a new one. The member
 * may only be slow. If all members are, a lease lives on these late answers.
 *
 * One stream is kept at a time, because streams would otherwise pile up during an outage.
 */
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../gen/api.js';
import type { Stream } from '../caller.js';

type KeepAliveStream = Stream<LeaseKeepAliveRequest>;

/** `Pending` is what the owner needs to know about an unanswered request. */
export class OverdueStream<Pending> {
  #stream: KeepAliveStream | undefined;
  #pending = new Map<bigint, Pending>();

  /** Keeps or cancels `stream`, whose oldest request for each lease is in `pending`. New streams avoid its member. */
  adopt(stream: KeepAliveStream, pending: Map<bigint, Pending>): void {
    if (this.#stream !== undefined || stream.avoidMember === undefined) return stream.cancel('unanswered');
    this.#stream = stream;
    this.#pending = pending;
    stream.avoidMember();
  }

  /**
   * Returns the request that a late response confirms. A late "lease not found" is ignored, because it may come from a
   * member that hung before it learned of the lease.
   */
  confirmed(stream: KeepAliveStream, { ID, TTL }: LeaseKeepAliveResponse): Pending | undefined {
    if (stream !== this.#stream) return undefined;
    const pending = this.#pending.get(ID);
    this.forget(ID);
    return TTL > 0 ? pending : undefined;
  }

  /** Stops waiting for a lease, and closes the stream after the last one. */
  forget(id: bigint): void {
    if (this.#pending.delete(id) && this.#pending.size === 0) this.close();
  }

  ended(stream: KeepAliveStream): void {
    if (stream === this.#stream) this.close();
  }

  close(): void {
    const stream = this.#stream;
    this.#stream = undefined;
    this.#pending.clear();
    stream?.cancel();
  }
}
