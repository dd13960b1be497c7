/** Reads the changes that a range has had, through a watch that ends at the present. */
import type { Init } from '../../../base/message-table.js';
import type { Caller } from '../../../client/caller.js';
import type { Event, WatchCreateRequest } from '../../../gen/api.js';
import { cancellationOf, ResponseWatch } from '../watch/response-watch.js';

/** How often to repeat the progress request, which a member ignores until it has sent all past events. */
const progressIntervalMs = 50;

export interface PastSpan {
  readonly afterRevision: number;
  /** The last revision to include. Default: the one at which the watch catches up. */
  readonly untilRevision?: number;
  /** Called if the span begins before the oldest revision that is left. Unless it throws, the events begin there. */
  onCompacted(revision: number): void;
}

export async function* pastEvents(
  caller: Caller,
  request: Init<WatchCreateRequest>,
  { afterRevision, untilRevision, onCompacted }: PastSpan,
): AsyncGenerator<readonly Event[]> {
  const lastRevision = untilRevision ?? Number.POSITIVE_INFINITY;
  // Start at a revision that exists, because a watch that starts in the future reports no progress.
  let startRevision = Math.max(1, afterRevision);
  for (;;) {
    const watch = new ResponseWatch(caller, { ...request, startRevision });
    const progressTimer = setInterval(() => watch.requestProgress(), progressIntervalMs);
    try {
      const response = await watch.next();
      if (response !== undefined && response.compactRevision > 0) {
        startRevision = response.compactRevision;
        onCompacted(startRevision);
        continue;
      }
      for (let next = response; next !== undefined; next = await watch.next()) {
        if (next.canceled) throw cancellationOf(next);
        // A progress notification, which has no events, marks the end of the member's history.
        if (next.events.length === 0 && (next.header?.revision ?? 0) >= (untilRevision ?? 0)) return;
        yield next.events.filter((event) => afterRevision < revisionOf(event) && revisionOf(event) <= lastRevision);
        if (!next.fragment && revisionOf(next.events.at(-1)) >= lastRevision) return;
      }
      return;
    } finally {
      clearInterval(progressTimer);
      watch.close();
    }
  }
}

const revisionOf = (event: Event | undefined): number => event?.kv?.modRevision ?? 0;
