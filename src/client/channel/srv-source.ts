/** Resolves endpoints from a domain's SRV records, and resolves them again when none can be reached. */
import { errorText } from '../../base/error-text.js';
import type { SrvResolver } from '../../net/srv-records.js';
import { type SrvEndpoint, srvEndpoints } from '../srv-endpoints.js';

const lookupIntervalMs = 1_000;

export interface SrvDomain {
  readonly domain: string;
  /** A suffix for the SRV service names. */
  readonly suffix: string;
  readonly dns: SrvResolver | undefined;
}

export class SrvSource {
  /** Why the last lookup found no endpoints. */
  error = '';
  readonly #domain: SrvDomain;
  readonly #onResolved: (urls: readonly string[]) => void;
  #isResolving = false;
  #nextLookupMs = Number.NEGATIVE_INFINITY;

  constructor(domain: SrvDomain, onResolved: (urls: readonly string[]) => void) {
    this.#domain = domain;
    this.#onResolved = onResolved;
  }

  refresh(nowMs: number): void {
    if (this.#isResolving || nowMs < this.#nextLookupMs) return;
    this.#isResolving = true;
    const { domain, suffix, dns } = this.#domain;
    srvEndpoints(domain, suffix, dns)
      .then((endpoints) => {
        this.error = '';
        this.#onResolved(sortedUrls(endpoints));
      })
      .catch((cause: unknown) => {
        this.error = errorText(cause);
      })
      .finally(() => {
        this.#isResolving = false;
        this.#nextLookupMs = performance.now() + lookupIntervalMs;
      });
  }
}

/** Sorts endpoints by priority, then randomly by weight (RFC 2782). */
function sortedUrls(endpoints: readonly SrvEndpoint[]): readonly string[] {
  return endpoints
    .map(({ url, priority, weight }) => ({ url, priority, rank: Math.random() ** (1 / Math.max(weight, 0.1)) }))
    .sort((a, b) => a.priority - b.priority || b.rank - a.rank)
    .map(({ url }) => url);
}
