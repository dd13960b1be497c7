/**
 * Moves a proxy away from a member that cannot serve, although its connection works.
 *
 * Forwarded calls need not require a leader, so a member that is cut off lets them time out. So does every member during
 * an election. Calls therefore move only if their member fails a linearizable request and another one then answers it.
 */
import { EtcdError } from '../errors.js';
import type { Link } from './link.js';
import type { Links } from './links.js';
import { isTokenMissing, isTokenRefused } from './retry-policy.js';

const pauseMs = 500;

/** Makes a linearizable request on a link. */
type Confirm = (link: Link) => Promise<unknown>;

export class FailoverSearch {
  readonly #links: Links;
  readonly #nextMs = new WeakMap<Link, number>();

  constructor(links: Links) {
    this.#links = links;
  }

  /** Called when a call has got no response from `suspect`. */
  async run(suspect: Link, confirm: Confirm): Promise<void> {
    if (this.#links.all.length < 2 || performance.now() < (this.#nextMs.get(suspect) ?? 0)) return;
    this.#nextMs.set(suspect, Number.POSITIVE_INFINITY);
    const others = this.#links.all.filter((link) => link !== suspect);
    const serving = (await firstServing([suspect], confirm)) ?? (await firstServing(others, confirm));
    if (serving !== undefined && serving !== suspect) this.#links.failOver(suspect, serving);
    this.#nextMs.set(suspect, performance.now() + pauseMs);
  }
}

function firstServing(links: readonly Link[], confirm: Confirm): Promise<Link | undefined> {
  const tries = links.map(async (link) => {
    await confirm(link).catch((cause: unknown) => {
      // A member checks that it has a leader before it looks at the token.
      if (!(cause instanceof EtcdError && (isTokenMissing(cause.text) || isTokenRefused(cause.text)))) throw cause;
    });
    return link;
  });
  return Promise.any(tries).catch(() => undefined);
}
