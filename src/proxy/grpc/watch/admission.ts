/**
 * Checks a client's read permission and fetches the current revision before its watch starts.
 *
 * Concurrent checks for the same token and range share one request, so a mass reconnect costs only a few.
 */
import type { Caller } from '../../../client/caller.js';
import { kvService, type ResponseHeader } from '../../../gen/api.js';
import type { Span } from '../span.js';

export class WatchAdmission {
  readonly #caller: Caller;
  /** Checks in flight and those queued behind them, keyed by request. */
  readonly #asked = new Map<string, Promise<unknown>>();
  readonly #next = new Map<string, Promise<ResponseHeader | undefined>>();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /**
   * Rejects with `EtcdError` if the client may not read these keys. With `isRecent`, the revision is fetched after this
   * call starts.
   */
  ask(span: Span, isRecent: boolean): Promise<ResponseHeader | undefined> {
    const name = `${isRecent} ${span.name}`;
    let answer = this.#next.get(name);
    if (answer === undefined) {
      answer = this.#askAfter(this.#asked.get(name), name, span, isRecent);
      this.#next.set(name, answer);
    }
    return answer;
  }

  async #askAfter(before: Promise<unknown> | undefined, name: string, { key, rangeEnd }: Span, isRecent: boolean) {
    await before?.catch(() => {});
    this.#next.delete(name);
    const request = { key, rangeEnd, countOnly: true, limit: 1, serializable: !isRecent };
    const asked = this.#caller.call(kvService.range, request);
    this.#asked.set(name, asked);
    try {
      return (await asked).header;
    } finally {
      if (this.#asked.get(name) === asked) this.#asked.delete(name);
    }
  }
}
