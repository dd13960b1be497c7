/**
 * The events of one upstream response: whole revisions, in order.
 *
 * Most watchers have the same filter and watch ID. They share one encoded response, which also saves memory in the
 * queues of slow clients.
 */
import type { Bytes } from '../../../base/bytes.js';
import { type Event, EventEventType, type ResponseHeader } from '../../../gen/api.js';
import type { Int64 } from '../../../wire/proto/int64.js';
import { encode } from '../../../wire/proto/table-codec.js';
import type { Span } from '../span.js';
import { WatchAnswer } from './watch-answer.js';

/** Selects the events of a feed that a watcher receives. */
export interface EventFilter {
  readonly id: Int64;
  /** The watcher's range, or undefined if it covers the whole feed. */
  readonly within: Span | undefined;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
}

/** The memory overhead of an event, excluding its keys and values. */
const eventBytes = 300;
const encodedMax = 16;

export class EventBatch {
  readonly first: number;
  readonly last: number;
  readonly sizeBytes: number;
  readonly #events: readonly Event[];
  /** The number of revisions with events. */
  readonly revisions: number;
  readonly header: ResponseHeader | undefined;
  readonly #encoded = new Map<string, readonly Bytes[]>();

  /** `events` must not be empty. */
  constructor(events: readonly Event[], header: ResponseHeader | undefined) {
    this.#events = events;
    this.header = header;
    this.revisions = events.filter((event, at) => revisionOf(event) !== revisionOf(events[at - 1])).length;
    this.first = revisionOf(events[0]);
    this.last = revisionOf(events.at(-1));
    this.sizeBytes = events.reduce((sum, event) => sum + sizeOf(event), 0);
  }

  *keys(): Iterable<Bytes> {
    for (const { kv } of this.#events) if (kv !== undefined) yield kv.key;
  }

  /**
   * Encodes the matching events from revision `from` on. Returns no response if none match, and several if one would
   * exceed `bytesMax`. With `isBare`, they have only their events, so that several batches can follow one head.
   */
  responsesFor(wanted: EventFilter, from: number, bytesMax: number, isBare = false): readonly Bytes[] {
    const { id, within, noPut, noDelete, prevKv } = wanted;
    const since = from > this.first ? from : 0;
    const name = `${isBare ? '' : id} ${since} ${noPut} ${noDelete} ${prevKv} ${bytesMax} ${within?.name ?? ''}`;
    let responses = this.#encoded.get(name);
    if (responses === undefined) {
      responses = this.#encode(wanted, since, bytesMax, isBare);
      if (this.#encoded.size >= encodedMax) this.#encoded.clear();
      this.#encoded.set(name, responses);
    }
    return responses;
  }

  #encode(
    { id: watchId, within, noPut, noDelete, prevKv }: EventFilter,
    from: number,
    bytesMax: number,
    isBare: boolean,
  ): readonly Bytes[] {
    const events: Event[] = [];
    for (const event of this.#events) {
      if (revisionOf(event) < from || (event.type === EventEventType.DELETE ? noDelete : noPut)) continue;
      if (within !== undefined && !within.has(event.kv?.key ?? within.key)) continue;
      events.push(prevKv || event.prevKv === undefined ? event : { type: event.type, kv: event.kv });
    }
    if (isBare) return events.length === 0 ? [] : [encode(WatchAnswer, { events })];
    const { header } = this;
    return fragmentsOf(events, bytesMax).map((part, at, { length }) =>
      encode(WatchAnswer, { header, watchId, fragment: at < length - 1, events: part }),
    );
  }

  /** Drops the cached encodings. */
  forget(): void {
    this.#encoded.clear();
  }
}

/** Splits events into fragments of up to `bytesMax`, each with at least one event. */
function fragmentsOf(events: readonly Event[], bytesMax: number): readonly (readonly Event[])[] {
  const parts: Event[][] = [];
  let roomBytes = 0;
  for (const event of events) {
    const sizeBytes = sizeOf(event);
    if (parts.length === 0 || sizeBytes > roomBytes) {
      parts.push([]);
      roomBytes = bytesMax;
    }
    parts.at(-1)?.push(event);
    roomBytes -= sizeBytes;
  }
  return parts;
}

const revisionOf = (event: Event | undefined): number => event?.kv?.modRevision ?? 0;

const sizeOf = ({ kv, prevKv }: Event): number =>
  eventBytes +
  (kv?.key.length ?? 0) +
  (kv?.value.length ?? 0) +
  (prevKv?.key.length ?? 0) +
  (prevKv?.value.length ?? 0);
