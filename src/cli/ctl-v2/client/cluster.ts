/**
 * Sends v2 requests to a cluster, failing over from one member to the next.
 *
 * Requests that are not idempotent are sent only once.
 */
import { ClusterUnavailable, NoResponse } from './errors.js';
import { type ApiRequest, type ConnectOptions, exchange, type Reply, type Timeouts } from './exchange.js';

export interface SendOptions {
  /** Aborts the call, including its retries. */
  readonly signal?: AbortSignal;
  readonly noRetry?: boolean;
  /** Marks a long poll, which has no response timeout. */
  readonly isLongPoll?: boolean;
}

const neverAborted = new AbortController().signal;

export class Cluster {
  readonly #connectOptions: ConnectOptions;
  /** The timeout for the response headers, or 0 for none. */
  readonly #timeoutMs: number;
  #endpoints: readonly string[];
  #pinnedIndex = 0;

  constructor(endpoints: readonly string[], connectOptions: ConnectOptions, timeoutMs: number) {
    this.#endpoints = shuffled(endpoints);
    this.#connectOptions = connectOptions;
    this.#timeoutMs = timeoutMs;
  }

  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  useEndpoints(endpoints: readonly string[]): void {
    if ([...endpoints].sort().join() === [...this.#endpoints].sort().join()) return;
    this.#endpoints = shuffled(endpoints);
    this.#pinnedIndex = 0;
  }

  /** Rejects with `ClusterUnavailable` if all members fail, or `NoResponse` on a timeout or with `noRetry`. */
  async send(
    apiRequest: ApiRequest,
    { signal = neverAborted, noRetry = false, isLongPoll = false }: SendOptions = {},
  ): Promise<Reply> {
    const errors: NoResponse[] = [];
    const count = this.#endpoints.length;
    for (let i = 0; i < count; i++) {
      const at = (this.#pinnedIndex + i) % count;
      const timeouts = { signal, headerTimeoutMs: isLongPoll ? 0 : this.#timeoutMs };
      const reply = await this.#sendTo(this.#endpoints[at] as string, apiRequest, timeouts);
      if (!(reply instanceof NoResponse)) {
        this.#pinnedIndex = at;
        return reply;
      }
      if (noRetry || signal.aborted) throw reply;
      errors.push(reply);
    }
    throw new ClusterUnavailable(errors);
  }

  async #sendTo(endpoint: string, apiRequest: ApiRequest, timeouts: Timeouts): Promise<Reply | NoResponse> {
    try {
      const reply = await exchange(endpoint, apiRequest, this.#connectOptions, timeouts);
      return reply.status < 500 ? reply : new NoResponse(serverErrorText(endpoint, reply.status), false);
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

function serverErrorText(endpoint: string, status: number): string {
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
