/** The links to a client's endpoints. `Router` chooses among them. */
import type { Endpoint } from './endpoint.js';
import { type Connect, Link, type LinkEvents } from './link.js';
import type { SrvSource } from './srv-source.js';

export class Links {
  #links: readonly Link[] = [];
  /** Links to endpoints outside the configured list, by URL. */
  readonly #unlisted = new Map<string, Link>();
  #preferred: readonly Endpoint[] = [];
  readonly #connect: Connect;
  readonly #events: LinkEvents;
  /** Discovers endpoints through DNS if none were configured. */
  source: SrvSource | undefined;
  onChange: (links: readonly Link[]) => void = () => {};

  constructor(connect: Connect, events: LinkEvents) {
    this.#connect = connect;
    this.#events = events;
  }

  get all(): readonly Link[] {
    return this.#links;
  }

  /** Sets the preferred endpoints. They are ordered first, and `replace` does not remove them. */
  prefer(endpoints: readonly Endpoint[]): void {
    this.#preferred = endpoints;
    this.replace([]);
    for (const link of this.#links) link.isPreferred = true;
  }

  /** Replaces the endpoints, keeping connections to those that remain. */
  replace(endpoints: readonly Endpoint[]): void {
    const before = new Map(this.#links.map((link) => [link.endpoint.url, link]));
    const others = endpoints.filter(({ url }) => !this.#preferred.some((each) => each.url === url));
    this.#links = [...this.#preferred, ...others].map(
      (endpoint) => before.get(endpoint.url) ?? new Link(endpoint, this.#connect, this.#events),
    );
    this.onChange(this.#links);
    for (const link of before.values()) if (!this.#links.includes(link)) link.drain();
  }

  /** Returns the link to `endpoint`, which need not be in the configured list. */
  at(endpoint: Endpoint): Link {
    const configured = this.#links.find(({ endpoint: { url } }) => url === endpoint.url);
    if (configured !== undefined) return configured;
    const link = this.#unlisted.get(endpoint.url) ?? new Link(endpoint, this.#connect, this.#events);
    this.#unlisted.set(endpoint.url, link);
    return link;
  }

  /** Dials the first of `ranked` that may be dialed, unless another dial has only just started. */
  dialNext(ranked: readonly Link[], nowMs: number): void {
    if (ranked.some((link) => link.isDialRecent(nowMs))) return;
    ranked.find((link) => link.canDial(nowMs))?.dial(nowMs);
    const discovered = this.#links.slice(this.#preferred.length);
    if (discovered.every(({ connection }) => connection === undefined)) this.source?.refresh(nowMs);
  }

  /** Why none of `links` has a connection. */
  errorsOf(links: readonly Link[] = this.#links): string {
    const errors = links.map((link) => `${link.endpoint.url}: ${link.errorText}`);
    if (this.source !== undefined && this.source.error !== '') errors.push(this.source.error);
    return errors.join('; ');
  }

  checkPings(timeoutMs: number, nowMs: number): void {
    for (const link of [...this.#links, ...this.#unlisted.values()]) link.checkPing(timeoutMs, nowMs);
  }
}
