/**
 * Chooses the endpoint for each call.
 *
 * A client stays with one endpoint while that works, its home. Writes go to the leader, once it is known. A member that
 * cannot serve is shunned for a while, but used if there is no other.
 */
import type { Endpoint } from './endpoint.js';
import { type Connect, Link, type LinkEvents } from './link.js';
import type { SrvSource } from './srv-source.js';

export class Links {
  #links: readonly Link[] = [];
  /** By URL. */
  readonly #others = new Map<string, Link>();
  #home = 0;
  leader: Link | undefined;
  readonly #connect: Connect;
  readonly #events: LinkEvents;
  /** Where endpoints come from, if they are not given. */
  source: SrvSource | undefined;

  constructor(connect: Connect, events: LinkEvents) {
    this.#connect = connect;
    this.#events = events;
  }

  get all(): readonly Link[] {
    return this.#links;
  }

  /** Connections to endpoints that remain are kept, and the home too. Otherwise, the first endpoint becomes the home. */
  replace(endpoints: readonly Endpoint[]): void {
    const before = new Map(this.#links.map((link) => [link.endpoint.url, link]));
    const home = this.#links[this.#home];
    this.#links = endpoints.map(
      (endpoint) => before.get(endpoint.url) ?? new Link(endpoint, this.#connect, this.#events),
    );
    for (const link of before.values()) if (!this.#links.includes(link)) link.leave();
    this.#home = Math.max(0, home === undefined ? 0 : this.#links.indexOf(home));
    if (this.leader !== undefined && !this.#links.includes(this.leader)) this.leader = undefined;
  }

  /** The link to a certain endpoint, which need not be one of the usual ones. */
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

  /** Connects again, while calls go elsewhere. */
  #reach(link: Link): void {
    const nowMs = performance.now();
    if (link.canDial(nowMs)) link.dial(nowMs);
  }

  #move(): Link | undefined {
    const next = this.fromHome().find(isUsable);
    if (next !== undefined) {
      this.#home = this.#links.indexOf(next);
      return next;
    }
    const nowMs = performance.now();
    if (this.#links.some((link) => !link.isShunned && link.isPromising(nowMs))) return undefined;
    return this.fromHome().find(({ isOpen }) => isOpen);
  }

  /** All links in the order in which they are tried. */
  fromHome(): readonly Link[] {
    return [...this.#links.slice(this.#home), ...this.#links.slice(0, this.#home)];
  }

  /** Calls wait, so the next endpoint is tried, unless another one may answer any moment. */
  seek(nowMs: number): void {
    if (this.#links.some((link) => link.isDialledPromptly(nowMs))) return;
    this.fromHome()
      .find((link) => link.canDial(nowMs))
      ?.dial(nowMs);
    if (this.#links.every(({ connection }) => connection === undefined)) this.source?.look(nowMs);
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
