/**
 * Makes the responses of one upstream watch with a pattern look like those of a member that filters.
 *
 * etcd and older members ignore the pattern. A watcher's position counts events, so it must get the same ones from every
 * member that its watch moves to.
 */
import { concatBytes } from '../../../base/bytes.js';
import type { Glob } from '../../../base/keys/glob.js';
import { EventBatch, type UpstreamResponse } from './event-batch.js';

export class UpstreamFilter {
  readonly #glob: Glob;
  /** The last match of a fragment. The later fragments may have none, and only a response with events can end them. */
  #held: EventBatch | undefined;

  constructor(glob: Glob) {
    this.#glob = glob;
  }

  /** Returns undefined for a fragment of which nothing can be passed on yet. */
  apply(response: UpstreamResponse): UpstreamResponse | undefined {
    const { batch: received, ...fields } = response;
    if (received === undefined) return response;
    let batch = received.matching(this.#glob);
    if (this.#held !== undefined) batch = new EventBatch(concatBytes([this.#held.bytes, batch.bytes]), batch.header);
    this.#held = undefined;
    if (response.fragment && batch.count > 0) {
      const [passed, last] = batch.split(batch.count - 1);
      [batch, this.#held] = [passed, last.copy()];
    }
    if (batch.count > 0) return { ...fields, batch };
    if (response.fragment) return undefined;
    const header = fields.header && { ...fields.header, revision: received.last };
    return { ...fields, header, events: [], filtered: true };
  }
}
