/**
 * Checks a client's read permission and fetches the current revision before its watch starts.
 *
 * Concurrent checks for the same token and range share one request, so a mass reconnect costs only a few.
 *
 * A check never joins a request that is already in flight, but waits for the next one. The client may have written a
 * key after that request was sent, and its watch "from now" would then start before its own write.
 */
import type { Caller } from '../../../client/caller.js';
import { kvService, type ResponseHeader } from '../../../gen/api.js';
import type { Span } from '../span.js';

export class WatchAdmission {
  readonly #caller: Caller;
  /** Checks in flight and those queued behind them, keyed by request. */
  readonly #inFlight = new Map<string, Promise<unknown>>();
  readonly #queued = new Map<string, Promise<ResponseHeader | undefined>>();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /**
   * Rejects with `EtcdError` if the client may not read these keys. With `isLinearizable`, the revision comes from a
   * linearizable read that starts after this call.
   */
  check(span: Span, isLinearizable: boolean): Promise<ResponseHeader | undefined> {
    const name = `${isLinearizable} ${span.name}`;
    let result = this.#queued.get(name);
    if (result === undefined) {
      result = this.#checkAfter(this.#inFlight.get(name), name, span, isLinearizable);
      this.#queued.set(name, result);
    }
    return result;
  }

  async #checkAfter(
    before: Promise<unknown> | undefined,
    name: string,
    { key, rangeEnd }: Span,
    isLinearizable: boolean,
  ) {
    await before?.catch(() => {});
    this.#queued.delete(name);
    const request = { key, rangeEnd, countOnly: true, limit: 1, serializable: !isLinearizable };
    const pending = this.#caller.call(kvService.range, request);
    this.#inFlight.set(name, pending);
    try {
      return (await pending).header;
    } finally {
      if (this.#inFlight.get(name) === pending) this.#inFlight.delete(name);
    }
  }
}
