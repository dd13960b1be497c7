/** Resolves a cluster's endpoints from DNS SRV records, and refreshes them periodically. */

import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { timerDelayMs } from '../../base/timers/timer-limit.js';
import { srvEndpoints } from '../../client/srv-endpoints.js';
import { addressOfUrl } from '../../net/address.js';
import type { SrvResolver } from '../../net/srv-records.js';
import type { Endpoint } from './remotes.js';

export interface SrvEndpointsOptions {
  readonly domain: string;
  /** A suffix for the SRV service names. */
  readonly srvName: string;
  /** Accepts plaintext endpoints, and skips certificate verification. */
  readonly isInsecure: boolean;
  readonly log: Logger;
  readonly dns?: SrvResolver;
}

export class SrvEndpoints {
  readonly #options: SrvEndpointsOptions;
  #fingerprint = '';

  constructor(options: SrvEndpointsOptions) {
    this.#options = options;
  }

  /** Resolves to undefined if the records are the same as before. Rejects if there are none. */
  async lookUp(): Promise<readonly Endpoint[] | undefined> {
    const { domain, srvName, isInsecure, log, dns } = this.#options;
    const found = await srvEndpoints(domain, srvName, dns);
    const endpoints = found.map(({ url }) => url);
    // Sort the records, because a name server may return them in any order.
    const fingerprint = found
      .map((each) => Object.values(each).join())
      .sort()
      .join(' ');
    if (fingerprint === this.#fingerprint) return undefined;
    this.#fingerprint = fingerprint;
    log.info('discovered cluster from SRV', { 'srv-server': domain, endpoints });
    const usable = isInsecure ? found : found.filter(({ url }) => url.startsWith('https:'));
    const insecure = endpoints.filter((url) => !usable.some((each) => each.url === url));
    if (insecure.length > 0) {
      const error = insecure.map((url) => `"${url}" is insecure`).join();
      log.warn('failed to validate discovered endpoints', { 'srv-server': domain, error });
    }
    return usable.map(({ url, priority, weight }) => {
      const { host, port } = addressOfUrl(url);
      return { host, port, priority, weight, mustVerify: !isInsecure };
    });
  }

  /** Calls `onChange` whenever the records have changed. The previous endpoints stay in use while a lookup fails. */
  poll(intervalMs: number, onChange: (endpoints: readonly Endpoint[]) => void): NodeJS.Timeout {
    const refresh = async () => {
      try {
        const endpoints = await this.lookUp();
        if (endpoints !== undefined && endpoints.length > 0) onChange(endpoints);
      } catch (cause) {
        const { domain, log } = this.#options;
        log.warn('failed to look up SRV records', { 'srv-server': domain, error: errorText(cause) });
      }
    };
    return setInterval(() => void refresh(), timerDelayMs(intervalMs));
  }
}
