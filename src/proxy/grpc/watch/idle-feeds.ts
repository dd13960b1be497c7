/**
 * The feeds without watchers, of all tokens. They wait for a client that may reconnect, or for the watcher that they were
 * opened for.
 *
 * They count against their user's quota, whatever their token. So they give way to any watcher that a quota refuses, and
 * from then on none is kept for a reconnect.
 */
import type { Feed } from './feed.js';

const keptMs = 30_000;
/** How long a new feed has to get its watcher, when feeds are not kept or are too many. */
const unclaimedMs = 1_000;
const keptMax = 1_000;
const givingWayMs = 250;

export class IdleFeeds {
  areKept = true;
  #gaveWayMs = Number.NEGATIVE_INFINITY;
  /** Longest idle first. */
  readonly #feeds = new Map<Feed, { readonly sinceMs: number; readonly close: () => void }>();

  /** Whether a watch that is created now may be refused because of idle feeds. */
  get mayFillQuota(): boolean {
    return this.areKept || this.#feeds.size > 0;
  }

  /** Whether a refused watcher may be about to try again, so that a new idle feed would take its room. */
  get isGivingWay(): boolean {
    return performance.now() - this.#gaveWayMs < givingWayMs;
  }

  /** `close` must delete the feed from here. */
  add(feed: Feed, close: () => void): void {
    this.#feeds.set(feed, { sinceMs: performance.now(), close });
  }

  delete(feed: Feed): void {
    this.#feeds.delete(feed);
  }

  giveWay(): void {
    this.areKept = false;
    this.#gaveWayMs = performance.now();
    for (const { close } of this.#feeds.values()) close();
  }

  tick(nowMs: number): void {
    for (const { sinceMs, close } of this.#feeds.values()) {
      if (nowMs - sinceMs < (this.areKept && this.#feeds.size <= keptMax ? keptMs : unclaimedMs)) return;
      close();
    }
  }
}
