/** A listing that takes several turns. It is written piece by piece, as fast as its client reads. */

import type { BackgroundTask, TaskQueue } from '../../base/task-queue.js';
import type { Usage } from '../../base/usage.js';
import type { Listing } from '../../v2/listing.js';
import { keptBytesHigh, type Listings, type OpenListing } from '../../v2/listings.js';
import type { Exchange } from '../exchange.js';

/** Writing this many nodes takes about 2 ms. */
export const nodesPerSlice = 1000;
/** A client that takes nothing for this long has stopped reading. */
const stalledMs = 1000;

interface LargeListingParts {
  readonly listings: Listings;
  readonly usage?: Usage | undefined;
  readonly taskQueue: TaskQueue;
  /** Whether the client still has the permission. */
  isAllowed(): boolean;
  /** Called once, when the response is complete or cut off. */
  ended(): void;
}

export class LargeListing implements BackgroundTask, OpenListing {
  readonly usage: Usage | undefined;
  readonly index: number;
  readonly path: string;
  readonly #exchange: Exchange;
  readonly #listing: Listing;
  readonly #parts: LargeListingParts;
  /** Since when the client has had no room; undefined while it has some. */
  #waitingSinceMs: number | undefined;
  #hasEnded = false;

  /** Sends the rest of a listing that has begun in this turn. */
  constructor(exchange: Exchange, listing: Listing, parts: LargeListingParts) {
    this.index = listing.index;
    this.path = listing.path;
    this.#exchange = exchange;
    this.#listing = listing;
    this.#parts = parts;
    this.usage = parts.usage;
    parts.listings.open(this);
    this.wake();
  }

  /** The client has read something. */
  wake(): void {
    if (!this.#hasEnded) this.#parts.taskQueue.wake(this);
  }

  step(nowMs: number): number {
    const exchange = this.#exchange;
    if (exchange.ended) this.#end();
    else if (!this.#parts.isAllowed()) this.cutOff();
    else if (exchange.writable) this.#write();
    else {
      this.#waitingSinceMs ??= nowMs;
      const isStalled = nowMs - this.#waitingSinceMs >= stalledMs;
      if (!isStalled || this.#parts.listings.keptBytes <= keptBytesHigh) return stalledMs;
      this.cutOff();
    }
    return this.#hasEnded ? Number.POSITIVE_INFINITY : 0;
  }

  /** The client sees that the response is incomplete. */
  cutOff(): void {
    this.#end();
    if (!this.#exchange.ended) this.#exchange.abort();
  }

  #write(): void {
    this.#waitingSinceMs = undefined;
    this.#exchange.write(this.#listing.take(nodesPerSlice).slice());
    if (!this.#listing.isWhole) return;
    this.#end();
    this.#exchange.end();
  }

  #end(): void {
    this.#hasEnded = true;
    this.#parts.taskQueue.remove(this);
    this.#parts.listings.close(this);
    this.#parts.ended();
  }
}
