/**
 * Times the progress notifications of watchers that get only some of their feed's events.
 *
 * A member notifies only quiet watches, at an interval that the proxy does not know, and such a watcher can be quiet while
 * its feed is busy. So one more upstream watch, which filters out all events, reports each of the member's intervals.
 */
import { noBytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { WatchCreateRequest } from '../../../gen/api.js';
import { type ClientWatcher, filtersOf } from './client-watcher.js';

export class ProgressTimer implements StreamWatch {
  readonly watchers = new Set<ClientWatcher>();
  readonly waitsForRoom = false;
  readonly resumesAt = { key: noBytes, revision: Number.MAX_SAFE_INTEGER };
  /** Whether it is on the stream. */
  isRunning = false;

  request(watchId: number): Init<WatchCreateRequest> {
    // The user may read the key of any of its watchers.
    const [watcher] = this.watchers;
    this.resumesAt.key = watcher?.span.key ?? this.resumesAt.key;
    const filters = filtersOf({ noPut: true, noDelete: true });
    return { key: this.resumesAt.key, filters, progressNotify: true, watchId };
  }

  created(): void {}

  receive(): void {
    for (const watcher of this.watchers) {
      if (watcher.isQuiet) watcher.feed?.notify(watcher);
      watcher.isQuiet = true;
    }
  }
}
