/**
 * Chooses the endpoint for each call.
 *
 * A client sticks to one endpoint, called its home, for as long as that endpoint works. Writes go to the leader once it
 * is known. A member that cannot serve is avoided for a while, unless no other is available.
 *
 * Preferred endpoints are tried before all others. `PreferredSearch` brings the client back to one of them.
 */
import type { Endpoint } from './endpoint.js';
import { type Connect, Link, type LinkEvents } from './link.js';
import type { SrvSource } from './srv-source.js';

/** How long a member is remembered for a stream that it left unanswered. This covers several attempts at a renewal. */
const rememberedMs = 20_000;

export class Links {
  #links: readonly Link[] = [];
  /** Links to endpoints outside the configured list, by URL. */
  readonly #others = new Map<string, Link>();
  #preferred: readonly Endpoint[] = [];
  #home = 0;
  /** The last links that left a stream unanswered, newest first. */
  #unanswered: readonly { readonly link: Link; readonly atMs: number }[] = [];
  leader: Link | undefined;
  readonly #connect: Connect;
  readonly #events: LinkEvents;
  /** Discovers endpoints through DNS if none were configured. */
  source: SrvSource | undefined;

  constructor(connect: Connect, events: LinkEvents) {
    this.#connect = connect;
    this.#events = events;
  }

  get all(): readonly Link[] {
    return this.#links;
  }

  /** Adds endpoints that come first, and that `replace` keeps. */
  prefer(endpoints: readonly Endpoint[]): void {
    this.#preferred = endpoints;
    this.replace([]);
  }

  get preferred(): readonly Link[] {
    return this.#links.slice(0, this.#preferred.length);
  }

  /** Whether the client has fallen back from its preferred endpoints. */
  get isAway(): boolean {
    return this.#preferred.length > 0 && this.#home >= this.#preferred.length;
  }

  returnTo(link: Link): void {
    if (this.isAway) this.#home = this.#links.indexOf(link);
  }

  /** Whether new calls go to `link`. */
  isChosen(link: Link): boolean {
    return link === this.leader || link === this.#links[this.#home];
  }

  /** If `failed` is still the home, `serving` takes its place. */
  failOver(failed: Link, serving: Link): void {
    if (this.#links[this.#home] === failed) this.#home = Math.max(0, this.#links.indexOf(serving));
  }

  /**
   * Avoids a member that has left a stream unanswered, and those that did so just before it. Otherwise retries could
   * alternate between two of them. At most half of the endpoints are avoided, because none answers during an election.
   */
  avoid(link: Link, nowMs: number): void {
    link.silent(nowMs);
    const earlier = this.#unanswered.filter((each) => each.link !== link && nowMs - each.atMs < rememberedMs);
    this.#unanswered = [{ link, atMs: nowMs }, ...earlier].slice(0, Math.floor(this.#links.length / 2));
    for (const each of this.#unanswered) each.link.shun(each.link.fault, nowMs);
  }

  /**
   * Replaces the endpoints, keeping connections to those that remain. If the home endpoint is removed, the first one
   * takes its place.
   */
  replace(endpoints: readonly Endpoint[]): void {
    const before = new Map(this.#links.map((link) => [link.endpoint.url, link]));
    const home = this.#links[this.#home];
    const others = endpoints.filter(({ url }) => !this.#preferred.some((each) => each.url === url));
    this.#links = [...this.#preferred, ...others].map(
      (endpoint) => before.get(endpoint.url) ?? new Link(endpoint, this.#connect, this.#events),
    );
    for (const link of before.values()) if (!this.#links.includes(link)) link.leave();
    this.#home = Math.max(0, home === undefined ? 0 : this.#links.indexOf(home));
    if (this.leader !== undefined && !this.#links.includes(this.leader)) this.leader = undefined;
  }

  /** Returns the link to `endpoint`, which need not be in the configured list. */
  at(endpoint: Endpoint): Link {
    const usual = this.#links.find(({ endpoint: { url } }) => url === endpoint.url);
    if (usual !== undefined) return usual;
    const link = this.#others.get(endpoint.url) ?? new Link(endpoint, this.#connect, this.#events);
    this.#others.set(endpoint.url, link);
    return link;
  }

  /** Returns a link with a connection, or undefined if the call should wait for one. */
  choose(isWrite: boolean): Link | undefined {
    if (isWrite && this.leader !== undefined) {
      if (isUsable(this.leader)) return this.leader;
      this.#reach(this.leader);
    }
    const home = this.#links[this.#home];
    return home !== undefined && isUsable(home) ? home : this.#move();
  }

  /** Reconnects a link in the background. */
  #reach(link: Link): void {
    const nowMs = performance.now();
    if (link.canDial(nowMs)) link.dial(nowMs);
  }

  #move(): Link | undefined {
    const nowMs = performance.now();
    const mayServeSoon = (link: Link) => !link.isShunned && link.isPromising(nowMs);
    // Searches leave connections open. One of them must not move the client between the preferred endpoints and the
    // others while an endpoint on its present side has yet to be tried.
    const side = this.isAway ? this.#links.slice(this.#preferred.length) : this.preferred;
    const stays = side.some(mayServeSoon);
    const next = this.fromHome().find((link) => isUsable(link) && (!stays || side.includes(link)));
    if (next !== undefined) {
      this.#home = this.#links.indexOf(next);
      return next;
    }
    if (this.#links.some(mayServeSoon)) return undefined;
    return this.fromHome().find(({ isOpen }) => isOpen);
  }

  /** All links in the order in which they are tried. */
  fromHome(): readonly Link[] {
    const { length } = this.#preferred;
    const from = (links: readonly Link[], at: number) => [...links.slice(at), ...links.slice(0, at)];
    const [preferred, others] = [this.preferred, this.#links.slice(length)];
    // A preferred endpoint that has failed is tried last, until it is known to have caught up.
    return this.#home >= length
      ? [...from(others, this.#home - length), ...preferred]
      : [...from(preferred, this.#home), ...others];
  }

  /** Dials the next endpoint on behalf of waiting calls, unless another dial has only just started. */
  seek(nowMs: number): void {
    if (this.#links.some((link) => link.isDialledPromptly(nowMs))) return;
    this.fromHome()
      .find((link) => link.canDial(nowMs))
      ?.dial(nowMs);
    const discovered = this.#links.slice(this.#preferred.length);
    if (discovered.every(({ connection }) => connection === undefined)) this.source?.look(nowMs);
  }

  /** Why none of `links` has a connection. */
  faultsOf(links: readonly Link[] = this.#links): string {
    const faults = links.map((link) => `${link.endpoint.url}: ${link.faultText}`);
    if (this.source !== undefined && this.source.fault !== '') faults.push(this.source.fault);
    return faults.join('; ');
  }

  tick(nowMs: number): void {
    for (const link of this.#links) link.tick(nowMs);
  }
}

const isUsable = ({ isOpen, isShunned }: Link): boolean => isOpen && !isShunned;
