/**
 * Keeps listening to keep-alive streams that have timed out, while their renewals are repeated on a new one. The member
 * may only be slow. If all members are, a lease lives on these late answers.
 */
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../gen/api.js';
import type { Stream } from '../caller.js';

type KeepAliveStream = Stream<LeaseKeepAliveRequest>;
/** When a stream's unanswered requests were sent, by lease. */
type Pending = Map<bigint, number>;

/** Streams would otherwise pile up during an outage. The oldest are kept, because their answers come first. */
const streamsMax = 4;

export class OverdueStreams {
  /** Oldest first. */
  readonly #streams = new Map<KeepAliveStream, Pending>();

  /** Keeps or cancels `stream`. New streams avoid its member. */
  adopt(stream: KeepAliveStream, pending: Pending): void {
    if (this.#streams.size === streamsMax || stream.avoidMember === undefined) return stream.cancel('unanswered');
    this.#streams.set(stream, pending);
    stream.avoidMember();
  }

  /**
   * Returns when the request was sent that a late response confirms. A late "lease not found" is ignored, because it
   * may come from a member that hung before it learned of the lease.
   */
  confirmed(stream: KeepAliveStream, { ID, TTL }: LeaseKeepAliveResponse): number | undefined {
    const askedMs = this.#streams.get(stream)?.get(ID);
    if (askedMs !== undefined) this.forget(ID, stream);
    return TTL > 0 ? askedMs : undefined;
  }

  /** Stops waiting for a lease on all streams, or on those up to `newest`. A stream is closed with its last lease. */
  forget(id: bigint, newest?: KeepAliveStream): void {
    for (const [stream, pending] of this.#streams) {
      if (pending.delete(id) && pending.size === 0) this.remove(stream);
      if (stream === newest) return;
    }
  }

  remove(stream: KeepAliveStream): void {
    if (this.#streams.delete(stream)) stream.cancel();
  }
}
