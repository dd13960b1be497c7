/**
 * Moves a proxy away from a member that cannot serve, although its connection works.
 *
 * Forwarded calls need not require a leader, so a member that is cut off lets them time out. So does every member during
 * an election. Calls therefore move only if their member fails a linearizable read and another one then answers it.
 */
import { EtcdError } from '../errors.js';
import type { Link } from './link.js';
import type { Links } from './links.js';

const pauseMs = 500;

export class FailoverSearch {
  readonly #links: Links;
  readonly #read: (link: Link) => Promise<unknown>;
  readonly #nextMs = new WeakMap<Link, number>();

  /** `read` must send a `Range`, because a member confirms that with the leader before it checks permissions. */
  constructor(links: Links, read: (link: Link) => Promise<unknown>) {
    this.#links = links;
    this.#read = read;
  }

  /** Called when a call has got no response from `suspect`. */
  async run(suspect: Link): Promise<void> {
    if (this.#links.all.length < 2 || performance.now() < (this.#nextMs.get(suspect) ?? 0)) return;
    this.#nextMs.set(suspect, Number.POSITIVE_INFINITY);
    const others = this.#links.all.filter((link) => link !== suspect);
    const serving = (await this.#firstServing([suspect])) ?? (await this.#firstServing(others));
    if (serving !== undefined && serving !== suspect) this.#links.failOver(suspect, serving);
    this.#nextMs.set(suspect, performance.now() + pauseMs);
  }

  #firstServing(links: readonly Link[]): Promise<Link | undefined> {
    const tries = links.map(async (link) => {
      await this.#read(link).catch((cause: unknown) => {
        if (!(cause instanceof EtcdError && cause.is('userEmpty', 'permissionDenied'))) throw cause;
      });
      return link;
    });
    return Promise.any(tries).catch(() => undefined);
  }
}
