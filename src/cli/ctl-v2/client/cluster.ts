/**
 * Sends v2 requests to a cluster, failing over from one member to the next.
 *
 * Requests that are not idempotent are sent only once.
 */
import { ClusterUnavailable, NoResponse } from './errors.js';
import { type Access, type ApiRequest, exchange, type Limits, type Reply } from './exchange.js';

export interface SendOptions {
  /** Aborts the call, including its retries. */
  readonly signal?: AbortSignal;
  readonly isOnce?: boolean;
  /** Marks a long poll, which has no response timeout. */
  readonly waits?: boolean;
}

const forever = new AbortController().signal;

export class Cluster {
  readonly #access: Access;
  /** The timeout for the response headers, or 0 for none. */
  readonly #timeoutMs: number;
  #endpoints: readonly string[];
  #first = 0;

  constructor(endpoints: readonly string[], access: Access, timeoutMs: number) {
    this.#endpoints = shuffled(endpoints);
    this.#access = access;
    this.#timeoutMs = timeoutMs;
  }

  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  /** Replaces the endpoints for future requests. */
  useEndpoints(endpoints: readonly string[]): void {
    if ([...endpoints].sort().join() === [...this.#endpoints].sort().join()) return;
    this.#endpoints = shuffled(endpoints);
    this.#first = 0;
  }

  /**
   * Sends a request. Rejects with `ClusterUnavailable` if all members fail, or `NoResponse` if it times out or may not
   * be retried.
   */
  async ask(
    apiRequest: ApiRequest,
    { signal = forever, isOnce = false, waits = false }: SendOptions = {},
  ): Promise<Reply> {
    const faults: NoResponse[] = [];
    const count = this.#endpoints.length;
    for (let i = 0; i < count; i++) {
      const at = (this.#first + i) % count;
      const limits = { signal, headMs: waits ? 0 : this.#timeoutMs };
      const reply = await this.#askMember(this.#endpoints[at] as string, apiRequest, limits);
      if (!(reply instanceof NoResponse)) {
        this.#first = at;
        return reply;
      }
      if (isOnce || signal.aborted) throw reply;
      faults.push(reply);
    }
    throw new ClusterUnavailable(faults);
  }

  async #askMember(endpoint: string, apiRequest: ApiRequest, limits: Limits): Promise<Reply | NoResponse> {
    try {
      const reply = await exchange(endpoint, apiRequest, this.#access, limits);
      return reply.status < 500 ? reply : new NoResponse(refusalText(endpoint, reply.status), false);
    } catch (cause) {
      if (cause instanceof NoResponse) return cause;
      throw cause;
    }
  }
}

const serverErrors: Readonly<Record<number, string>> = {
  501: 'Not Implemented',
  502: 'Bad Gateway',
  504: 'Gateway Timeout',
};

function refusalText(endpoint: string, status: number): string {
  if (status === 500 || status === 503) return `client: etcd member ${endpoint} has no leader`;
  return `client: etcd member ${endpoint} returns server error [${serverErrors[status] ?? ''}]`;
}

/** Shuffles the endpoints to spread clients across the members. */
function shuffled(endpoints: readonly string[]): readonly string[] {
  return endpoints
    .map((endpoint) => ({ endpoint, rank: Math.random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ endpoint }) => endpoint);
}
