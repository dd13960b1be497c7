/** A listing that takes several turns. It is written piece by piece, as fast as its client reads. */

import type { Bytes } from '../../base/bytes.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { Slices, Task, TaskQueue } from '../../base/tasks/task-queue.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import type { Listing } from '../../v2/listing.js';
import { type Listings, type OpenListing, retainedBytesHigh } from '../../v2/listings.js';
import { transitSizes } from '../../wire/transit/budget.js';
import type { Exchange } from '../exchange.js';

/** A client that reads nothing for this long counts as stalled. */
const stalledMs = 1000;

interface LargeListingDeps {
  readonly listings: Listings;
  readonly usage?: Usage | undefined;
  readonly taskQueue: TaskQueue;
  /** Called once, when the response is complete or aborted. */
  ended(): void;
}

/** Returns the listing's next piece, which is shorter while memory is short. All listings reuse its buffer. */
export function nextPiece({ roomBytes }: Exchange, listing: Listing): Bytes {
  return listing.take(Math.ceil(workSizes.listedNodes * Math.min(1, roomBytes / transitSizes.partBytes)));
}

/** Sends the rest of a listing that started in this turn. The caller wakes the task when the client reads. */
export function sendLargeListing(exchange: Exchange, listing: Listing, deps: LargeListingDeps): Task {
  const { listings, taskQueue, usage } = deps;
  /** Aborts the connection, so that the client can tell that the response is incomplete. */
  const abort = () => {
    if (!exchange.ended) exchange.abort();
  };
  const open: OpenListing = {
    index: listing.index,
    path: listing.path,
    abort() {
      task.cancel();
      abort();
    },
  };
  function* slices(): Slices {
    listings.open(open);
    try {
      yield* writePieces(exchange, listing, deps);
    } finally {
      listings.close(open);
      deps.ended();
    }
    if (listing.isComplete) exchange.end();
    else abort();
  }
  const task = taskQueue.start(slices(), usage);
  return task;
}

/** Ends early if the client has left or lost its permission, or if it has stalled while memory is short. */
function* writePieces(exchange: Exchange, listing: Listing, { listings }: LargeListingDeps): Slices {
  /** When the exchange stopped being writable; undefined while it is writable. */
  let waitingSinceMs: number | undefined;
  while (!listing.isComplete) {
    const nowMs = yield waitingSinceMs === undefined ? 0 : stalledMs;
    if (exchange.ended || !exchange.isAllowed()) return;
    waitingSinceMs = exchange.writable ? undefined : (waitingSinceMs ?? nowMs);
    if (waitingSinceMs === undefined) exchange.write(nextPiece(exchange, listing).slice());
    else if (nowMs - waitingSinceMs >= stalledMs && listings.retainedBytes > retainedBytesHigh) return;
  }
}
