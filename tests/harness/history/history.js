/**
 * Records what clients did and which responses they got, in a single order.
 *
 * The start and the end of each call get consecutive numbers. If the end of one call has a lower number than the start
 * of another, then the first call really ended before the second one started.
 */
import { grpcCode } from '../../../dist/wire/grpc/service.js';

/** Errors which guarantee that a write was not and will not be applied. After any other error the result is unknown. */
const certain = new Set(['etcdserver: no leader', 'etcdserver: too many requests', 'not sent']);
/** Codes that a cluster with failed members may return. Any other code is a fault in itself. */
const expected = new Set([
  grpcCode.unavailable,
  grpcCode.deadlineExceeded,
  grpcCode.canceled,
  grpcCode.resourceExhausted,
]);

export class History {
  /** Writes by id. Values begin with this id. */
  writes = new Map();
  reads = [];
  /** Descriptions of responses that no failure explains. */
  strange = [];
  /** The highest revision of an acknowledged write. */
  acknowledgedRevision = 0;
  #now = 0;
  #lastId = 0;
  /** Sorted by the time of acknowledgement. */
  #acknowledged = [];
  #roundBegan = 0;

  beginWrite(keys, member) {
    const write = {
      id: ++this.#lastId,
      keys,
      member,
      begun: ++this.#now,
      ended: Number.POSITIVE_INFINITY,
      beganMs: performance.now(),
      endedMs: Number.POSITIVE_INFINITY,
      outcome: 'unknown',
      revision: 0,
      reason: '',
    };
    this.writes.set(write.id, write);
    return write;
  }

  acknowledged(write, revision) {
    this.#end(write);
    write.outcome = 'acknowledged';
    write.revision = revision;
    this.acknowledgedRevision = Math.max(this.acknowledgedRevision, revision);
    this.#acknowledged.push(write);
  }

  /** Returns the first acknowledged write that started after the given time. */
  firstAcknowledged(sinceMs) {
    let first;
    for (let i = this.#acknowledged.length - 1; i >= 0 && this.#acknowledged[i].endedMs >= sinceMs; i--) {
      if (this.#acknowledged[i].beganMs >= sinceMs) first = this.#acknowledged[i];
    }
    return first;
  }

  /** Counts this round's operations by their outcome. */
  counts() {
    const outcomes = { acknowledged: 0, refused: 0, unknown: 0 };
    for (const { begun, outcome } of this.writes.values()) if (begun > this.#roundBegan) outcomes[outcome]++;
    return { ...outcomes, reads: this.reads.length };
  }

  failed(write, code, text) {
    this.#end(write);
    write.outcome = certain.has(text) ? 'refused' : 'unknown';
    write.reason = text;
    this.#note(code, text);
    // The write may still be applied, at any time.
    if (write.outcome === 'unknown') write.ended = Number.POSITIVE_INFINITY;
  }

  #end(operation) {
    operation.ended = ++this.#now;
    operation.endedMs = performance.now();
  }

  beginRead(key, member) {
    return { key, member, begun: ++this.#now, ended: 0, beganMs: performance.now(), endedMs: 0 };
  }

  /** `found` is { id, modRevision, version }, or undefined if the key did not exist. */
  answered(read, revision, found) {
    this.#end(read);
    this.reads.push({ ...read, revision, found });
  }

  readFailed(code, text) {
    this.#note(code, text);
  }

  #note(code, text) {
    if (!expected.has(code) && !certain.has(text)) this.strange.push(`refused with code ${code}: ${text}`);
  }

  /**
   * Starts the next round. Writes with an unknown result that have not been applied yet may still be applied in a later
   * round. `came` holds those that have been.
   */
  nextRound(came) {
    for (const [id, write] of this.writes) {
      if (write.outcome !== 'unknown' || came.has(id)) this.writes.delete(id);
    }
    this.reads = [];
    this.strange = [];
    this.#acknowledged = [];
    this.#roundBegan = this.#now;
  }
}
