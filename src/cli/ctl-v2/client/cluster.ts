/**
 * The members of a cluster as one server: a request goes to one of them, and to the next one if that fails.
 *
 * Requests that could have another outcome when repeated are sent only once.
 */
import { ClusterUnavailable, NoResponse } from './errors.js';
import { type Access, type ApiRequest, exchange, type Limits, type Reply } from './exchange.js';

export interface SendOptions {
  /** Ends the whole call. */
  readonly signal?: AbortSignal;
  readonly isOnce?: boolean;
  /** The member responds only when something has happened. */
  readonly waits?: boolean;
}

const forever = new AbortController().signal;

export class Cluster {
  readonly #access: Access;
  /** How long a member may take until it begins to respond. 0 for no limit. */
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

  /** Talks to these members from now on. */
  useEndpoints(endpoints: readonly string[]): void {
    if ([...endpoints].sort().join() === [...this.#endpoints].sort().join()) return;
    this.#endpoints = shuffled(endpoints);
    this.#first = 0;
  }

  /** Rejects with `ClusterUnavailable`, or with `NoResponse` if only one member was to be asked, or time is up. */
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

/** Spreads the requests of many programs over the members. */
function shuffled(endpoints: readonly string[]): readonly string[] {
  return endpoints
    .map((endpoint) => ({ endpoint, rank: Math.random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ endpoint }) => endpoint);
}
