/** The values derived from a request's head. Clients repeat their heads, so this is cached per connection. */
import type { RequestCount } from '../../base/metrics/counters.js';
import { trustedCommonName } from '../dashboard-requests.js';
import type { HttpHead } from '../message.js';
import type { Endpoint } from './endpoint.js';
import { metadataOf, timeoutMsOf } from './metadata.js';

export class GatewayHead {
  readonly timeoutMs: number;
  readonly count: RequestCount;
  /** The user that a certificate names. Only requests of the dashboard have one. */
  readonly commonName: string | undefined;
  /** See `Call.cachedCaller`. */
  client: unknown = undefined;

  constructor(
    readonly endpoint: Endpoint,
    head: HttpHead,
  ) {
    const { headers } = head;
    this.commonName = trustedCommonName(head);
    const version = metadataOf(headers, 'client-api-version') ?? 'unknown';
    const type = endpoint.method.kind === 'unary' ? 'unary' : 'stream';
    this.timeoutMs = timeoutMsOf(headers);
    this.count = endpoint.state.options.traffic.requestsOf(type, version);
  }
}
