/**
 * One client watch. It tracks its position, so it gets each event once and in order, even across upstream watches.
 *
 *     live       it has been given all events of its feed
 *     behind     its feed has cached events for it, which it gets when its client reads
 *     replaying  it needs older events, and has an upstream watch of its own while its client reads
 *     waiting    a quota has rejected its upstream watch, and capacity is about to be freed
 *     ended
 *
 *     live ◄──► behind ──► replaying ◄──► waiting
 *                  ▲───────────┘
 */
import type { Glob } from '../../../base/keys/glob.js';
import { idOf } from '../../../client/kv/keys.js';
import { WatchCreateRequestFilterType } from '../../../gen/api.js';
import type { Int64 } from '../../../wire/proto/int64.js';
import type { Span } from '../span.js';
import type { ClientWatches } from './client-watches.js';
import type { Feed } from './feed.js';

/** Which events a watch gets. Watchers share a feed only if they agree in all of this. */
export interface WatchSelector {
  readonly span: Span;
  readonly glob?: Glob | undefined;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
}

export interface WatchSpec extends WatchSelector {
  readonly id: Int64;
  /** 0 for a watch from now on. */
  readonly startRevision: number;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
}

/** A position in a watch's event stream: start at revision `next`, and skip `events` events. */
export interface Position {
  readonly next: number;
  /** Nonzero only between the fragments of a response. */
  readonly events: number;
}

export class ClientWatcher {
  state: 'live' | 'behind' | 'replaying' | 'waiting' | 'ended' = 'waiting';
  /** The feed that serves it, or that its replay is about to join. */
  feed: Feed | undefined = undefined;
  /** The end of what has been queued for the client. While it is live, its feed may have advanced further. */
  position: Position;
  /** The revision at which its client would resume after a disconnect, judging only by the events that it was sent. */
  resumeRevision: number;
  /** True right after joining a feed. Cached events are then batched into few responses, as a member would do. */
  isResuming = false;
  /** Whether a member has accepted an upstream watch for it. */
  wasServed = false;
  /** When a quota first rejected it, since it was last served. */
  rejectedMs: number | undefined = undefined;
  /** A lower bound on the time at which its latest upstream watch was requested. */
  requestedMs: number;

  constructor(
    readonly client: ClientWatches,
    readonly spec: WatchSpec,
    next: number,
  ) {
    this.position = { next, events: 0 };
    // A watch "from now" that is created at revision 12 starts at 13. If it has had no event, Go's client resumes it at
    // 12, and gets a change from before the watch. Record 12, so that `sendPositions` corrects the client.
    this.resumeRevision = spec.startRevision === 0 ? next - 1 : next;
    this.requestedMs = client.group.scheduler.deps.nowMs();
  }

  /** The first revision that it still needs. */
  get next(): number {
    return Math.max(this.position.next, this.state === 'live' ? (this.feed?.next ?? 0) : 0);
  }

  /** Advances the position. The caller must know that the watcher needs no events before this revision. */
  skipTo(next: number): void {
    if (next > this.position.next) this.position = { next, events: 0 };
  }

  markServed(): void {
    this.wasServed = true;
    this.rejectedMs = undefined;
  }
}

export const selectorKeyOf = ({ span, glob, noPut, noDelete, prevKv }: WatchSelector): string =>
  `${Number(noPut)}${Number(noDelete)}${Number(prevKv)}${globKeyOf(glob)} ${span.name}`;

const globKeyOf = (glob: Glob | undefined) => (glob === undefined ? '' : `*${glob.source.length} ${idOf(glob.source)}`);

export const filtersOf = ({ noPut, noDelete }: Pick<WatchSelector, 'noPut' | 'noDelete'>) => [
  ...(noPut ? [WatchCreateRequestFilterType.NOPUT] : []),
  ...(noDelete ? [WatchCreateRequestFilterType.NODELETE] : []),
];

export function createRequestOf(selector: WatchSelector) {
  const { key, rangeEnd } = selector.span;
  return { key, rangeEnd, glob: selector.glob?.source, prevKv: selector.prevKv, filters: filtersOf(selector) };
}
