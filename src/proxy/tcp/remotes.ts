/**
 * Decides which endpoint gets the next connection.
 *
 * Endpoints with the lowest priority number come first. Among them, weights are shares of the connections (RFC 2782),
 * and without weights the endpoints take turns. An endpoint that failed is marked inactive, and is used again only once
 * it responds, or if no other is left. (With none left, etcd rejects all connections, even if the cluster has
 * restarted.)
 */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** Endpoints with a lower number are used first. */
  readonly priority: number;
  /** The share of connections among endpoints of the same priority. */
  readonly weight: number;
  /** If true, the server must present a valid certificate for its host or domain before it is used. */
  readonly mustVerify: boolean;
}

export interface Remote {
  readonly endpoint: Endpoint;
  /** For example, `127.0.0.1:2379`. */
  readonly address: string;
  isInactive: boolean;
}

export const addressOf = ({ host, port }: Pick<Endpoint, 'host' | 'port'>): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

const sameEndpoint = (a: Endpoint, b: Endpoint): boolean =>
  addressOf(a) === addressOf(b) && a.priority === b.priority && a.weight === b.weight && a.mustVerify === b.mustVerify;

export class Remotes {
  #all: readonly Remote[] = [];
  #roundRobin = 0;
  readonly #randomBelow: (bound: number) => number;

  /** `randomBelow` returns a random integer in [0, bound). */
  constructor(randomBelow: (bound: number) => number) {
    this.#randomBelow = randomBelow;
  }

  get all(): readonly Remote[] {
    return this.#all;
  }

  /**
   * Replaces the endpoints. Those that stay keep their state. An endpoint that requires verification starts out
   * inactive.
   */
  replace(endpoints: readonly Endpoint[]): void {
    this.#all = endpoints.map((endpoint) => {
      const known = this.#all.find((remote) => sameEndpoint(remote.endpoint, endpoint));
      return known ?? { endpoint, address: addressOf(endpoint), isInactive: endpoint.mustVerify };
    });
  }

  /** Returns the endpoint to try next, or undefined if all have been tried. */
  pick(tried: ReadonlySet<Remote>): Remote | undefined {
    const untried = this.#all.filter((remote) => !tried.has(remote));
    const active = untried.filter(({ isInactive }) => !isInactive);
    const usable = active.length > 0 ? active : untried;
    const priorityMin = Math.min(...usable.map(({ endpoint }) => endpoint.priority));
    return this.#pickOne(usable.filter(({ endpoint }) => endpoint.priority === priorityMin));
  }

  #pickOne(candidates: readonly Remote[]): Remote | undefined {
    const sum = candidates.reduce((total, { endpoint }) => total + endpoint.weight, 0);
    if (sum === 0) return candidates[this.#roundRobin++ % candidates.length];
    // Endpoints with weight 0 come first and are picked only when the random number is 0, so they still get a few
    // connections.
    const weightless = candidates.filter(({ endpoint }) => endpoint.weight === 0);
    let rest = this.#randomBelow(sum + (weightless.length > 0 ? 1 : 0));
    if (weightless.length > 0 && rest-- === 0) return weightless[this.#roundRobin++ % weightless.length];
    return candidates.find(({ endpoint }) => {
      rest -= endpoint.weight;
      return rest < 0;
    });
  }
}
