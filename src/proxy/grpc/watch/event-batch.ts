/**
 * Consecutive events of one upstream response, as the member has encoded them.
 *
 * They are never fully decoded, because objects take twenty times the memory of small events. All watchers are sent the
 * same bytes.
 */
import { type Bytes, concatBytes, noBytes } from '../../../base/bytes.js';
import type { Glob } from '../../../base/keys/glob.js';
import { WatchResponse } from '../../../gen/api.js';
import { decodeFailure } from '../../../wire/proto/failure.js';
import { Reader } from '../../../wire/proto/reader.js';
import { decode, encode, Undecodable } from '../../../wire/proto/table-codec.js';
import { varintSize, Writer } from '../../../wire/proto/writer.js';
import type { Namespace } from '../namespace.js';

const tags = { header: 0x0a, events: 0x5a, kv: 0x12, prevKv: 0x1a, key: 0x0a, modRevision: 0x18 };
/** The fields that lead to a key, for each level of nesting. */
const pathToKeys = [[tags.events], [tags.kv, tags.prevKv], [tags.key]];

/** The size of a member's fragments, by default. */
export const fragmentBytes = 2 << 20;

/**
 * Minimum average event size for requesting fragments. etcd's time per fragment is quadratic in the number of events:
 * seconds for small events, milliseconds at this size.
 */
export const largeEventBytes = 2048;

/** An upstream response. `events` has only the first event, and `batch` has all. */
export interface UpstreamResponse extends WatchResponse {
  readonly batch?: EventBatch;
}

export class EventBatch {
  readonly count: number = 0;
  /** The number of revisions with events. */
  readonly revisions: number = 0;
  readonly first: number = 0;
  readonly last: number = 0;

  /** `bytes` are `events` fields of a `WatchResponse`. Throws `Undecodable`. */
  constructor(
    readonly bytes: Bytes,
    /** The response's `header` field, as it was encoded. */
    readonly header: Bytes,
  ) {
    for (const event = new EventCursor(bytes); event.next(); this.count++) {
      if (event.revision !== this.last) this.revisions++;
      this.first ||= event.revision;
      this.last = event.revision;
    }
  }

  get hasLargeEvents(): boolean {
    return this.bytes.length > largeEventBytes * this.count;
  }

  *keys(): Iterable<Bytes> {
    for (const event = new EventCursor(this.bytes); event.next();) yield event.key;
  }

  /** The events whose keys match. */
  matching(glob: Glob): EventBatch {
    const kept: Bytes[] = [];
    for (const event = new EventCursor(this.bytes); event.next();)
      if (glob.matches(event.key)) kept.push(this.bytes.subarray(event.start, event.end));
    return kept.length === this.count ? this : new EventBatch(concatBytes(kept), this.header);
  }

  /** The events from this revision on. */
  since(revision: number): EventBatch {
    return revision <= this.first ? this : this.#splitAt((event) => event.revision >= revision)[1];
  }

  /** The events before this revision. */
  before(revision: number): EventBatch {
    return this.#splitAt((event) => event.revision >= revision)[0];
  }

  /** Returns the leading revisions that fit entirely in `bytesMax`, but at least one. */
  revisionsWithin(bytesMax: number): EventBatch {
    const firstBeyond = this.#splitAt((event) => event.end > bytesMax)[1].first || this.last + 1;
    return this.before(Math.max(firstBeyond, this.first + 1));
  }

  /** Copies the bytes, so that the batch no longer pins the entire response in memory. */
  copy(): EventBatch {
    return new EventBatch(new Uint8Array(this.bytes), new Uint8Array(this.header));
  }

  /** The first `count` events, and the others. */
  split(count: number): readonly [EventBatch, EventBatch] {
    let index = 0;
    return this.#splitAt(() => index++ === count);
  }

  #splitAt(isSplitPoint: (event: EventCursor) => boolean): readonly [EventBatch, EventBatch] {
    const event = new EventCursor(this.bytes);
    while (event.next() && !isSplitPoint(event));
    return [this.#slice(0, event.start), this.#slice(event.start, this.bytes.length)];
  }

  /** Splits it into parts of up to `bytesMax`, each with at least one event. */
  fragments(bytesMax: number): readonly EventBatch[] {
    if (this.bytes.length <= bytesMax) return [this];
    const starts = [0];
    for (const event = new EventCursor(this.bytes); event.next();)
      if (event.start > 0 && event.end - (starts.at(-1) ?? 0) > bytesMax) starts.push(event.start);
    return starts.map((start, at) => this.#slice(start, starts[at + 1] ?? this.bytes.length));
  }

  #slice(start: number, end: number): EventBatch {
    return new EventBatch(this.bytes.subarray(start, end), this.header);
  }
}

/** Steps through encoded events. After the last one, `start` is the end of the bytes. */
class EventCursor {
  start = 0;
  end = 0;
  revision = 0;
  #keyStart = 0;
  #keyEnd = 0;
  readonly #reader = new Reader();

  constructor(bytes: Bytes) {
    this.#reader.open(bytes, 0, bytes.length);
  }

  get key(): Bytes {
    return this.#reader.bytes.subarray(this.#keyStart, this.#keyEnd);
  }

  next(): boolean {
    const reader = this.#reader;
    this.start = this.end;
    if (this.start === reader.bytes.length) return false;
    if (reader.tag() === tags.events) this.#readMessage(false);
    else reader.fail(decodeFailure.malformed);
    if (reader.failure !== decodeFailure.none) throw new Undecodable('mvccpb.Event: malformed');
    this.end = reader.at;
    return true;
  }

  #readMessage(isKv: boolean): void {
    const reader = this.#reader;
    const outer = reader.enter();
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (!isKv && tag === tags.kv) this.#readMessage(true);
      else if (isKv && tag === tags.modRevision) this.revision = reader.int64();
      else if (isKv && tag === tags.key) {
        this.#keyEnd = reader.bytesField();
        this.#keyStart = reader.fieldStart;
      } else reader.skip(tag);
    }
    reader.leave(outer);
  }
}

/** Decodes a response. Its events alias `bytes`, and lose their namespace in place. Throws `Undecodable`. */
export function decodeUpstream(bytes: Bytes, namespace?: Namespace): UpstreamResponse {
  const reader = new Reader();
  reader.open(bytes, 0, bytes.length);
  let [start, firstEnd, header] = [0, 0, noBytes];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    reader.skip(tag);
    if (tag === tags.header) header = bytes.subarray(start, reader.at);
    if (tag === tags.events) firstEnd ||= reader.at;
    else if (firstEnd === 0) start = reader.at;
    // Protobuf allows any order of fields, and our encoder puts the events last.
    else return decodeUpstream(encode(WatchResponse, decode(WatchResponse, bytes)).slice(), namespace);
  }
  if (firstEnd === 0 || reader.failure !== decodeFailure.none) return decode(WatchResponse, bytes);
  // After a reconnect, the channel detects a restore by reading the key of a recent event from the cluster. It needs
  // the full key for that, so decode the first event from a copy that keeps its namespace prefix.
  const response = decode(WatchResponse, namespace ? new Uint8Array(bytes.subarray(0, firstEnd)) : bytes, 0, firstEnd);
  const events = bytes.subarray(start);
  return { ...response, batch: new EventBatch(namespace ? stripPrefixInPlace(events, namespace) : events, header) };
}

/**
 * Strips the namespace prefix from all keys, in place. Decoding and encoding each event would leave several times the
 * response's size as garbage within one turn, which is enough to get a small proxy killed.
 */
function stripPrefixInPlace(events: Bytes, namespace: Namespace): Bytes {
  const [reader, writer] = [new Reader(), new Writer(0)];
  reader.open(events, 0, events.length);
  writer.bytes = events;
  const keep = (start: number) => {
    events.copyWithin(writer.at, start, reader.at);
    writer.at += reader.at - start;
  };
  const rewrite = (depth: number) => {
    for (let start = reader.at, tag = reader.tag(); tag !== 0; start = reader.at, tag = reader.tag()) {
      if (!pathToKeys[depth]?.includes(tag)) {
        reader.skip(tag);
        if (reader.failure === decodeFailure.none) keep(start);
        continue;
      }
      const outer = reader.enter();
      writer.byte(tag);
      const [lengthAt, contentAt] = [writer.at, writer.at + varintSize(reader.end - reader.at)];
      writer.at = contentAt;
      if (tag === tags.key) {
        const keyAt = reader.at + namespace.prefixBytesOf(events.subarray(reader.at, reader.end));
        reader.at = reader.end;
        keep(keyAt);
      } else rewrite(depth + 1);
      reader.leave(outer);
      const length = writer.at - contentAt;
      writer.at = lengthAt;
      writer.varint(length);
      if (writer.at < contentAt) events.copyWithin(writer.at, contentAt, contentAt + length);
      writer.at += length;
    }
  };
  rewrite(0);
  if (reader.failure !== decodeFailure.none) throw new Undecodable('mvccpb.Event: malformed');
  return events.subarray(0, writer.at);
}
