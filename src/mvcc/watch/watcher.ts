/**
 * Watchers and what they watch. A `Watcher` is one watch of one stream. A `WatcherGroup` is a watched range of keys, shared by
 * all watchers of exactly that range and pattern.
 *
 * A watcher is always in one place only. Moving it takes constant time, however many watchers there are.
 *
 *     synced     has been sent everything; is in its group and is sent each change as it happens
 *     behind     has history to catch up with; waits in the queue for a round
 *     catching   catches up in the current round; is in its group
 *     parked     its stream is full; is on the stream and holds no events
 *     compacted  the next revision that it needs was dropped; its id stays in use until the client cancels it
 *     ended      canceled, or its stream is closed
 */

import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { Glob } from '../../base/keys/glob.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { ResumePoint } from '../../wire/last-progress.js';
import type { Int64 } from '../../wire/proto/int64.js';
import type { EventBatch } from './event-batch.js';

export type WatcherState = 'synced' | 'behind' | 'catching' | 'parked' | 'compacted' | 'ended';

/** Watchers of the same variant in the same group are sent the same bytes. */
export const variantBit = { noPut: 1, noDelete: 2, prevKv: 4 } as const;

export const wantsPrevKvs = ({ variant }: Watcher): boolean => (variant & variantBit.prevKv) !== 0;

export class Watcher implements ResumePoint {
  state: WatcherState = 'ended';
  /** The list that the watcher is in, and its neighbours there. */
  list: WatcherList | undefined = undefined;
  before: Watcher | undefined = undefined;
  after: Watcher | undefined = undefined;
  /**
   * The first revision that may still have to be sent. Not updated while the watcher is synced, because then it is
   * always the next revision.
   */
  next: number;
  /** The compacted revision when the watcher was created. Raised if the watcher stalls or its view is evicted. */
  floorRev = -1;
  /** True from its creation at a past revision until it has caught up. */
  isResuming = false;
  /** `group.revisions` when it was parked. */
  revisionsAtPark = 0;
  /** False when the watcher was sent events since the stream's last progress tick. */
  isIdle = true;
  resumeRevision = 0;
  resumesTooEarly = false;

  constructor(
    readonly stream: WatchStream,
    readonly id: Int64,
    readonly group: WatcherGroup,
    /** The revision that the client asked for. 0 means "from now on". */
    readonly startRevision: number,
    /** Bits of `variantBit`. */
    readonly variant: number,
    readonly progressNotify: boolean,
    readonly fragment: boolean,
  ) {
    this.next = startRevision;
  }
}

/** A doubly linked list of watchers. Adding and removing one takes constant time. */
export class WatcherList {
  first: Watcher | undefined = undefined;

  add(watcher: Watcher): void {
    check(watcher.list === undefined, 'a watcher is in one place only');
    watcher.list = this;
    watcher.after = this.first;
    if (this.first !== undefined) this.first.before = watcher;
    this.first = watcher;
  }

  remove(watcher: Watcher): void {
    check(watcher.list === this, 'a watcher is removed from where it is');
    if (watcher.before === undefined) this.first = watcher.after;
    else watcher.before.after = watcher.after;
    if (watcher.after !== undefined) watcher.after.before = watcher.before;
    watcher.list = watcher.before = watcher.after = undefined;
  }
}

/** A range that contains only one key, or all keys with a prefix, or any other range, or one with a pattern. */
export type RangeKind = 'key' | 'prefix' | 'other';

export class WatcherGroup {
  readonly synced = new WatcherList();
  readonly catching = new WatcherList();
  /** Number of watchers of this range, wherever they are. The group is removed with the last one. */
  watchers = 0;
  /** Index among the groups with events in the current transaction or slice, or -1. */
  collectorIndex = -1;
  /** The number of revisions that have changed the range since the group began, and the last of them. */
  revisions = 0;
  lastRevision = 0;

  constructor(
    readonly kind: RangeKind,
    readonly key: Bytes,
    /** Exclusive. Undefined means "no end", or that it follows from the key: see `endOfGroup` in `ranges.ts`. */
    readonly end: Bytes | undefined,
    /** The slot of this group in `Ranges`. */
    readonly slot: number,
    /** The group gets only the keys of its range that match. */
    readonly glob: Glob | undefined = undefined,
  ) {}
}

/** Receives a stream's events. */
export interface WatchSink {
  /** The client of the stream. It must not change. */
  readonly usage?: Usage | undefined;
  /** Tracks the number of the stream's live watchers. */
  readonly count?: { add(change: number): void } | undefined;
  /** False while the stream has too much data queued. */
  readonly writable: boolean;
  /** Bytes queued for the client. Shows progress while the client reads one large response. */
  readonly queuedBytes?: number;
  /** Sends the batch's encoded events to the watcher. The bytes are valid only during the call. */
  events(watcher: Watcher, batch: EventBatch): void;
  /** The watcher has ended, because the next revision that it needs is older than the compacted one. */
  compacted(watcher: Watcher, compactedRevision: number, reason?: string): void;
}

/** All watchers of one client stream. */
export class WatchStream {
  readonly watchers = new Map<Int64, Watcher>();
  readonly parked = new WatcherList();
  /** The next candidate for an automatically assigned watch ID. */
  nextId = 0;
  /** How many times the stream has drained. */
  drainCount = 0;
  /** When the first of the parked watchers found the stream full. */
  fullSinceMs = 0;
  /** The number of the last batch of history for which the stream was writable. */
  batch = -1;

  constructor(readonly sink: WatchSink) {}
}
