/**
 * Callers that want the same name at the same time share one lookup. A peer whose name gets no DNS response is dialled
 * again and again, and would otherwise pile up queries.
 *
 * A lookup is cancelled soon after its last caller has left, so that it does not keep the process running.
 */

/** How long a lookup outlives its callers. It exceeds the redial delay, so a slow lookup survives dial timeouts. */
const lingerMs = 250;

interface Lookup<Found> {
  readonly result: Promise<Found>;
  readonly cancel: AbortController;
  callers: number;
  linger: NodeJS.Timeout | undefined;
}

export class SharedLookups<Found> {
  readonly #running = new Map<string, Lookup<Found>>();
  readonly #lookup: (name: string, signal: AbortSignal) => Promise<Found>;

  constructor(lookup: (name: string, signal: AbortSignal) => Promise<Found>) {
    this.#lookup = lookup;
  }

  /** Rejects with the reason of `signal` as soon as that is aborted. */
  get(name: string, signal?: AbortSignal): Promise<Found> {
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

  #start(name: string): Lookup<Found> {
    const cancel = new AbortController();
    const result = this.#lookup(name, cancel.signal).finally(() => this.#end(name, lookup));
    const lookup: Lookup<Found> = { result, cancel, callers: 0, linger: undefined };
    this.#running.set(name, lookup);
    return lookup;
  }

  #end(name: string, lookup: Lookup<Found>): void {
    if (this.#running.get(name) === lookup) this.#running.delete(name);
    lookup.cancel.abort();
  }
}
