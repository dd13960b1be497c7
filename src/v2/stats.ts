/** How often each kind of request has succeeded and failed on this member since its start. */
import type { JsonOut } from '../base/text/json.js';

const kinds = ['gets', 'sets', 'delete', 'update', 'create', 'compareAndSwap', 'compareAndDelete'] as const;
export type RequestKind = (typeof kinds)[number];

type Counts = Readonly<Record<RequestKind, { successes: number; failures: number }>>;

export class StoreStats {
  readonly #counts = Object.fromEntries(kinds.map((kind) => [kind, { successes: 0, failures: 0 }])) as Counts;
  expired = 0;
  /** How many of the reads asked for everything below a directory. */
  recursiveReads = 0;
  /** Clients that have asked for changes, whether they had to wait or not. */
  watchRequests = 0;

  /** Counts the result, and returns it. */
  count<Result extends object>(kind: RequestKind, result: Result): Result {
    if ('error' in result) this.#counts[kind].failures++;
    else this.#counts[kind].successes++;
    return result;
  }

  total(kind: RequestKind): number {
    return this.#counts[kind].successes + this.#counts[kind].failures;
  }

  /** In the form of `/v2/stats/store`. */
  json(watchers: number): JsonOut {
    const counts = kinds.flatMap((kind) => [
      [`${kind}Success`, this.#counts[kind].successes] as const,
      [`${kind}Fail`, this.#counts[kind].failures] as const,
    ]);
    return { ...Object.fromEntries(counts), expireCount: this.expired, watchers };
  }
}
