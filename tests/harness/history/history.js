// @ts-check
/** Records what clients asked, which responses they got, and when. No two puts may carry the same value. */

/** @import { Request, Response } from './messages.js' */

/**
 * @typedef {object} Call
 * @property {number} id
 * @property {string} via The member or the client, for messages.
 * @property {Request} request
 * @property {number} beganMs
 * @property {number} endedMs
 * @property {'acknowledged' | 'refused' | 'unknown'} outcome An unknown write may still be applied, at any time.
 * @property {Response} [response]
 * @property {string} [reason] The error.
 */

export class History {
  /** @type {Map<number, Call>} All calls but ranges, by id. */
  writes = new Map();
  /** @type {Call[]} The ranges that were answered. */
  reads = [];
  /** @type {Set<string>} What the clients have found themselves, such as errors that no failure explains. */
  problems = new Set();
  /** @type {Map<number, number>} When a watcher first saw each revision. */
  seenMs = new Map();
  /** @type {Map<string, { aliveUntilMs: number, revokedFromMs?: number }>} The earliest end of each lease, by id. */
  leases = new Map();
  /** The highest revision of an acknowledged write. */
  acknowledgedRevision = 0;
  #lastId = 0;
  #lastMs = 0;
  /** @type {Call[]} */
  #acknowledged = [];
  #firstIdOfRound = 1;

  /**
   * Times are those of `performance.now()`, unless the calls were recorded elsewhere.
   *
   * @param {Request} request
   * @param {string} via
   */
  begin(request, via, beganMs = this.#now()) {
    /** @type {Call} */
    const call = { id: ++this.#lastId, via, request, beganMs, endedMs: Number.POSITIVE_INFINITY, outcome: 'unknown' };
    if (request.requestRange === undefined) this.writes.set(call.id, call);
    return call;
  }

  /**
   * @param {Call} call
   * @param {Response} response
   */
  answered(call, response, endedMs = this.#now()) {
    Object.assign(call, { outcome: 'acknowledged', response, endedMs });
    if (call.request.requestRange !== undefined) return void this.reads.push(call);
    this.acknowledgedRevision = Math.max(this.acknowledgedRevision, response.header.revision);
    this.#acknowledged.push(call);
  }

  /**
   * @param {Call} call
   * @param {string} reason
   * @param {{ isRefused: boolean }} error `isRefused` if it guarantees that the request was not and will not be applied.
   */
  failed(call, reason, { isRefused }) {
    Object.assign(call, { outcome: isRefused ? 'refused' : 'unknown', reason });
  }

  /**
   * Notes that a watcher has received a revision.
   *
   * @param {number} revision
   */
  saw(revision, atMs = this.#now()) {
    this.seenMs.set(revision, Math.min(atMs, this.seenMs.get(revision) ?? atMs));
  }

  /** The longest time between two acknowledged writes. */
  get longestGapMs() {
    const times = this.#acknowledged.map(({ endedMs }) => endedMs).sort((a, b) => a - b);
    return times.reduce((longest, ms, i) => Math.max(longest, ms - (times[i - 1] ?? ms)), 0);
  }

  /** Counts this round's operations by their outcome. */
  counts() {
    const outcomes = { acknowledged: 0, refused: 0, unknown: 0 };
    for (const { id, outcome } of this.writes.values()) if (id >= this.#firstIdOfRound) outcomes[outcome]++;
    return { ...outcomes, reads: this.reads.length };
  }

  /**
   * Starts the next round. Unknown writes that have not been applied yet are kept.
   *
   * @param {ReadonlyMap<Call, unknown>} applied
   */
  nextRound(applied) {
    for (const [id, write] of this.writes)
      if (write.outcome !== 'unknown' || applied.has(write)) this.writes.delete(id);
    this.reads = [];
    this.problems.clear();
    this.seenMs.clear();
    this.#acknowledged = [];
    this.#firstIdOfRound = this.#lastId + 1;
  }

  /** Never returns a time twice, so that times keep the order of what happened. */
  #now() {
    this.#lastMs = Math.max(performance.now(), this.#lastMs + 1e-6);
    return this.#lastMs;
  }
}
