/**
 * Deduplicates concurrent lookups of a name, like Go's singleflight. Otherwise, redialing a peer whose name gets no DNS
 * response would pile up queries.
 *
 * A lookup is cancelled soon after its last caller has left, so that it does not keep the process running.
 */

/** How long a lookup outlives its callers. It exceeds the redial delay, so a slow lookup survives dial timeouts. */
const lingerMs = 250;

interface Lookup<Result> {
  readonly result: Promise<Result>;
  readonly cancel: AbortController;
  callers: number;
  linger: NodeJS.Timeout | undefined;
}

export class SharedLookups<Result> {
  readonly #running = new Map<string, Lookup<Result>>();
  readonly #lookup: (name: string, signal: AbortSignal) => Promise<Result>;

  constructor(lookup: (name: string, signal: AbortSignal) => Promise<Result>) {
    this.#lookup = lookup;
  }

  /** Starts a lookup, or joins the one in flight. Rejects with `signal.reason` as soon as `signal` is aborted. */
  get(name: string, signal?: AbortSignal): Promise<Result> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const lookup = this.#running.get(name) ?? this.#start(name);
      lookup.callers++;
      clearTimeout(lookup.linger);
      const onAbort = () => {
        reject(signal?.reason);
        if (--lookup.callers === 0) lookup.linger = setTimeout(() => this.#end(name, lookup), lingerMs).unref();
      };
      signal?.addEventListener('abort', onAbort, { once: true });
      void lookup.result.then(resolve, reject).then(() => signal?.removeEventListener('abort', onAbort));
    });
  }

  #start(name: string): Lookup<Result> {
    const cancel = new AbortController();
    const result = this.#lookup(name, cancel.signal).finally(() => this.#end(name, lookup));
    const lookup: Lookup<Result> = { result, cancel, callers: 0, linger: undefined };
    this.#running.set(name, lookup);
    return lookup;
  }

  #end(name: string, lookup: Lookup<Result>): void {
    if (this.#running.get(name) === lookup) this.#running.delete(name);
    lookup.cancel.abort();
  }
}
