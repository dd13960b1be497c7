/**
 * The watchers of one stream that still need compacted revisions. They read from a view unless the client stalls.
 *
 * etcd copies the events of an up-to-date watcher when they happen, so a compaction cannot drop them. Here, such a
 * watcher may have to read them from the store, because a transaction was large or its stream was full for a moment.
 */
import type { DetachStatus, PinnedReader } from '../pins.js';
import { type Watcher, type WatchStream, wantsPrevKvs } from './watcher.js';

/** How long compaction waits for `prev_kv` watchers, which need the index. Later events lack `prev_kv`, as in etcd. */
export const prevKvWaitMsMax = 1000;

/** etcd buffers this many responses for a stream. A watcher that has missed more is canceled by a compaction. */
export const missedRevisionsMax = 128;
/** A stream counts as stalled only after it has been full for this long, because any write burst fills it briefly. */
const fullMsMin = 1000;

const isStalled = ({ state, group, revisionsAtPark, stream }: Watcher, nowMs: number): boolean =>
  state === 'parked' &&
  group.revisions - revisionsAtPark > missedRevisionsMax &&
  nowMs - stream.fullSinceMs >= fullMsMin;

/** Returns the lagging watchers that block a compaction to `until`, grouped by stream. */
export function laggingStreams(lagging: Iterable<Watcher>, until: number, nowMs: number): PinnedReader[] {
  const streams = new Map<WatchStream, LaggingStream>();
  for (const watcher of lagging) {
    if (isStalled(watcher, nowMs)) watcher.floorRev = Math.max(watcher.floorRev, until);
    if (minRevOf(watcher) >= until) continue;
    const stream = streams.get(watcher.stream) ?? new LaggingStream(watcher.stream, until);
    streams.set(watcher.stream, stream);
    stream.watchers.push(watcher);
  }
  return [...streams.values()];
}

class LaggingStream implements PinnedReader {
  readonly watchers: Watcher[] = [];
  readonly #stream: WatchStream;
  readonly #until: number;
  #progress = 0;
  #lastState = '';

  constructor(stream: WatchStream, until: number) {
    this.#stream = stream;
    this.#until = until;
  }

  get pinnedRevision(): number {
    return this.watchers.reduce((oldest, watcher) => Math.min(oldest, minRevOf(watcher)), Number.POSITIVE_INFINITY);
  }

  /** A writable stream counts as advancing, because it is waiting for the member and not for its client. */
  get progress(): number {
    const { sink, drainCount } = this.#stream;
    const state = `${drainCount} ${sink.queuedBytes}`;
    if (sink.writable || state !== this.#lastState) this.#progress++;
    this.#lastState = state;
    return this.#progress;
  }

  detach(waitedMs: number): DetachStatus {
    const needsIndex = this.watchers.some((watcher) => wantsPrevKvs(watcher) && minRevOf(watcher) < this.#until);
    return needsIndex && waitedMs < prevKvWaitMsMax ? 'waiting' : 'done';
  }

  /** Marks the watchers as compacted. The hub cancels them when they next join a round. */
  invalidate(): void {
    for (const watcher of this.watchers) watcher.floorRev = Math.max(watcher.floorRev, this.#until);
  }
}

function minRevOf(watcher: Watcher): number {
  const { state, next, floorRev } = watcher;
  const isLagging = state === 'behind' || state === 'catching' || state === 'parked';
  if (!isLagging || next < floorRev) return Number.POSITIVE_INFINITY;
  return wantsPrevKvs(watcher) ? Math.max(next - 1, floorRev) : next;
}
