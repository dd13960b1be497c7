/**
 * Finds the endpoints in the SRV records of a domain, and looks again when none of them can be reached any more.
 */
import { faultText } from '../../base/fault.js';
import type { SrvResolver } from '../../net/srv-records.js';
import { type SrvEndpoint, srvEndpoints } from '../srv-endpoints.js';

const restMs = 1_000;

export interface SrvDomain {
  readonly domain: string;
  /** A suffix for the SRV service names. */
  readonly suffix: string;
  readonly dns: SrvResolver | undefined;
}

export class SrvSource {
  /** Why the last lookup found no endpoints. */
  fault = '';
  readonly #domain: SrvDomain;
  readonly #found: (urls: readonly string[]) => void;
  #isLooking = false;
  #restsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(domain: SrvDomain, found: (urls: readonly string[]) => void) {
    this.#domain = domain;
    this.#found = found;
  }

  look(nowMs: number): void {
    if (this.#isLooking || nowMs < this.#restsUntilMs) return;
    this.#isLooking = true;
    const { domain, suffix, dns } = this.#domain;
    srvEndpoints(domain, suffix, dns)
      .then((endpoints) => {
        this.fault = '';
        this.#found(inOrder(endpoints));
      })
      .catch((cause: unknown) => {
        this.fault = faultText(cause);
      })
      .finally(() => {
        this.#isLooking = false;
        this.#restsUntilMs = performance.now() + restMs;
      });
  }
}

/** Sorts endpoints by priority, then randomly by weight (RFC 2782). */
function inOrder(endpoints: readonly SrvEndpoint[]): readonly string[] {
  return endpoints
    .map(({ url, priority, weight }) => ({ url, priority, luck: Math.random() ** (1 / Math.max(weight, 0.1)) }))
    .sort((a, b) => a.priority - b.priority || b.luck - a.luck)
    .map(({ url }) => url);
}
