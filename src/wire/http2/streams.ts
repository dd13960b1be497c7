/**
 * The streams of one connection: those that are open, and the state of all other ids.
 *
 * A client numbers its streams 1, 3, 5 and so on, and may skip ids. The server opens none, because push is disabled.
 *
 * Rule: an id is used once. Opening a stream closes all lower ids that were skipped (RFC 9113, 5.1.1).
 */
import { SerialMap } from '../../base/collections/serial-map.js';
import { streamIdMax } from './protocol.js';
import type { Stream } from './stream.js';

export class Streams<S extends Stream> {
  readonly #live = new SerialMap<S>();
  /** The highest id used so far; -1 or 0 before the first. */
  #newestId = -1;

  get size(): number {
    return this.#live.size;
  }

  /** The last stream that the client has opened, or 0. */
  get newestId(): number {
    return Math.max(0, this.#newestId);
  }

  get(id: number): S | undefined {
    return this.#live.get(id);
  }

  all(): Iterable<S> {
    return this.#live.values();
  }

  /** Whether the id has never been used. Even-numbered ids are always idle. */
  isIdle(id: number): boolean {
    return (id & 1) === 0 || id > this.#newestId;
  }

  /** Marks an id chosen by the peer as used. Returns false when it was used or skipped before. */
  markUsed(id: number): boolean {
    if (id <= this.#newestId) return false;
    this.#newestId = id;
    return true;
  }

  /** Allocates the next client stream id. Returns 0 when the ids are exhausted. */
  nextId(): number {
    if (this.#newestId + 2 > streamIdMax) return 0;
    this.#newestId += 2;
    return this.#newestId;
  }

  add(stream: S): void {
    this.#live.add(stream.id, stream);
  }

  remove(stream: S): void {
    this.#live.take(stream.id);
  }
}
