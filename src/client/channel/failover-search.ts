/**
 * Moves a client away from a member that cannot serve, although its connection works.
 *
 * A member that is cut off, or whose disk hangs, lets calls time out. So can every member during an election. Calls
 * therefore move only if their member fails a linearizable read or leaves a login unanswered, and another one then
 * answers such a read quickly enough for one of the calls that failed.
 */
import { EtcdError } from '../errors.js';
import type { Link } from './link.js';
import type { Links } from './links.js';

const pauseMs = 500;

export class FailoverSearch {
  readonly #links: Links;
  readonly #read: (link: Link) => Promise<unknown>;
  readonly #nowMs: () => number;
  readonly #nextMs = new WeakMap<Link, number>();
  /** The longest wait of a call since a link's last check began. */
  readonly #waitedMs = new WeakMap<Link, number>();
  #searches = 0;

  /** `read` must send a `Range`, because a member confirms that with the leader before it checks permissions. */
  constructor(links: Links, read: (link: Link) => Promise<unknown>, nowMs: () => number) {
    this.#links = links;
    this.#read = read;
    this.#nowMs = nowMs;
  }

  get isRunning(): boolean {
    return this.#searches > 0;
  }

  /** Called when a call has got no response from `suspect` in `waitedMs`. Resolves with true if calls should leave it. */
  async run(suspect: Link, waitedMs: number, isLogin: boolean): Promise<boolean> {
    // A reply to the check counts as a sign of life, which would keep the reads that still wait there from being hedged.
    if (this.#links.all.length < 2 || !this.#links.isChosen(suspect)) return false;
    const longestMs = Math.max(waitedMs, this.#waitedMs.get(suspect) ?? 0);
    const isDue = this.#nowMs() >= (this.#nextMs.get(suspect) ?? 0);
    this.#waitedMs.set(suspect, isDue ? 0 : longestMs);
    if (!isDue) return false;
    this.#nextMs.set(suspect, Number.POSITIVE_INFINITY);
    this.#searches++;
    // In an idle cluster, a member of etcd can pass this check while its disk holds up all logins.
    const isCleared = !isLogin && (await this.#firstServing([suspect])) !== undefined;
    const others = this.#links.all.filter((link) => link !== suspect);
    const next = isCleared ? undefined : await this.#firstServing(others, longestMs);
    if (next !== undefined) this.#links.failOver(suspect, next);
    this.#searches--;
    this.#nextMs.set(suspect, this.#nowMs() + pauseMs);
    return next !== undefined;
  }

  async #firstServing(links: readonly Link[], withinMs = Number.POSITIVE_INFINITY): Promise<Link | undefined> {
    const deadlineMs = this.#nowMs() + withinMs;
    const tries = links.map(async (link) => {
      await this.#read(link).catch((cause: unknown) => {
        if (!(cause instanceof EtcdError && cause.is('userEmpty', 'permissionDenied'))) throw cause;
      });
      return link;
    });
    const first = await Promise.any(tries).catch(() => undefined);
    return this.#nowMs() <= deadlineMs ? first : undefined;
  }
}
