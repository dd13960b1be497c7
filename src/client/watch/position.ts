/**
 * Tracks a watch's position, so that a new stream resumes at the first event not yet received.
 *
 * A revision can have many events, and a server splits large responses into fragments. If the connection is lost
 * between two fragments, the watch resumes at the same revision, and skips the events that it has already received.
 *
 * Only events that match the watch's pattern are counted, because the next server may filter although the last did not.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Glob } from '../../base/keys/glob.js';
import type { Event, WatchResponse } from '../../gen/api.js';
import { parseGlob } from '../kv/keys.js';

export class Position {
  /** The first revision that is not complete yet. */
  #next: number;
  /** The number of events received for revision `#next`. */
  #received = 0;
  /** The number of events of revision `#next` that the current stream will resend. */
  #duplicates = 0;
  readonly #glob: Glob | undefined;

  constructor(next: number, glob?: Bytes) {
    this.#glob = glob && parseGlob(glob);
    this.#next = next;
  }

  get next(): number {
    return this.#next;
  }

  /** Called when a new stream starts at revision `next`. */
  restart(): void {
    this.#duplicates = this.#received;
  }

  /** Advances the position, and returns the response's events that match and are no duplicates. */
  take({ events, fragment, header }: WatchResponse): readonly Event[] {
    const fresh = events.filter(
      ({ kv }) => this.#glob?.matches(kv?.key ?? noBytes) !== false && this.#isNew(kv?.modRevision ?? 0),
    );
    // Without events, the server reports progress: all events up to the revision in the header have been sent.
    if (events.length === 0) this.#markComplete(header?.revision ?? 0);
    else if (!fragment) this.#markComplete(events.at(-1)?.kv?.modRevision ?? 0);
    return fresh;
  }

  #isNew(revision: number): boolean {
    if (revision < this.#next) return false;
    if (revision > this.#next) this.#markComplete(revision - 1);
    if (this.#duplicates > 0) {
      this.#duplicates--;
      return false;
    }
    this.#received++;
    return true;
  }

  #markComplete(revision: number): void {
    if (revision < this.#next) return;
    this.#next = revision + 1;
    this.#received = 0;
    this.#duplicates = 0;
  }
}
