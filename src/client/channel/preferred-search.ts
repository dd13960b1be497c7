/**
 * Brings a client back to a preferred endpoint after it has fallen back to another one.
 *
 * A connection proves nothing, because a replica that is cut off still accepts them. A linearizable request proves that
 * it has a leader and has caught up.
 */
import { EtcdError } from '../errors.js';
import type { Link } from './link.js';
import type { Links } from './links.js';

const pauseMs = 2_000;
/** An endpoint may refuse every token, and logins are costly for the cluster. */
const loginPauseMs = 30_000;

export class PreferredSearch {
  readonly #links: Links;
  readonly #confirm: (link: Link) => Promise<unknown>;
  #nextMs = 0;
  #nextLoginMs = 0;

  /** `confirm` makes a linearizable request on a link. */
  constructor(links: Links, confirm: (link: Link) => Promise<unknown>) {
    this.#links = links;
    this.#confirm = confirm;
  }

  /** Called for each call. */
  beginIfNeeded(): void {
    if (!this.#links.isAway || performance.now() < this.#nextMs) return;
    this.#nextMs = Number.POSITIVE_INFINITY;
    void Promise.all(this.#links.preferred.map((link) => this.#try(link))).then(() => {
      this.#nextMs = performance.now() + pauseMs;
    });
  }

  /** Whether the client should log in again, now that a preferred endpoint has refused its token. */
  mayLogIn(): boolean {
    if (performance.now() < this.#nextLoginMs) return false;
    this.#nextLoginMs = performance.now() + loginPauseMs;
    return true;
  }

  async #try(link: Link): Promise<void> {
    const isServing = await this.#confirm(link).then(
      () => true,
      (cause: unknown) => cause instanceof EtcdError && cause.is('permissionDenied'),
    );
    if (isServing && !link.isShunned) this.#links.returnTo(link);
  }
}
